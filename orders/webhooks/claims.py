"""Lease due webhook deliveries, with concurrency limits so that no endpoint delays the others.

A healthy endpoint can have `MAX_PER_ENDPOINT` deliveries in flight across all processes. A failing
endpoint gets one, with a backoff after each failure, and failing endpoints share a limited number
of threads. Each merchant is limited to two shares, and its agents' platforms to two more.
Simultaneous claims can exceed a share by one claim's size, but never lease the same delivery.
"""

from __future__ import annotations

from collections.abc import Sequence
from datetime import timedelta
from typing import Any

from django.db.models import F, QuerySet
from django.db.models.functions import Now

from idempotency.statements import fetch_all
from idempotency.wake_ups import wake_senders
from orders.base.inline import Inline
from orders.models import WebhookDelivery, WebhookEndpoint

MAX_PER_ENDPOINT = 8
# Longer than any attempt. A crashed sender's deliveries are retried when their leases expire.
LEASE = timedelta(seconds=60)

# Deliveries are claimed in event order, so an order's creation is sent first. A failing endpoint
# gets its oldest due event, regardless of its backlog. An expired lease means that the sender
# crashed, so that attempt is not counted. A platform gets an order's deliveries one at a time.
_CLAIM = """
WITH open AS (
    SELECT id, merchant_id, platform <> '' AS of_platform, (
        SELECT count(*) FROM orders_webhookdelivery
        WHERE endpoint_id = endpoint.id AND lease_until > statement_timestamp()
    ) AS in_hand
    FROM orders_webhookendpoint AS endpoint
    WHERE disabled_at IS NULL AND deleted_at IS NULL
        AND (failing_since IS NOT NULL) = %(failing)s
        AND (rests_until IS NULL OR rests_until <= statement_timestamp())
), served AS (
    SELECT id, merchant_id, of_platform, %(share)s - in_hand AS room,
        2 * %(share)s - sum(in_hand) OVER (PARTITION BY merchant_id, of_platform)
            AS room_of_merchant
    FROM open
    ORDER BY random()
), due AS (
    SELECT next.id, merchant_id, of_platform, room_of_merchant FROM served CROSS JOIN LATERAL (
        SELECT id FROM orders_webhookdelivery AS waiting
        WHERE endpoint_id = served.id AND status = 'pending' AND due_at <= statement_timestamp()
            AND (lease_until IS NULL OR lease_until <= statement_timestamp())
            AND (order_id = '' OR NOT EXISTS (
                SELECT FROM orders_webhookdelivery AS other
                WHERE other.order_id = waiting.order_id AND other.order_id <> ''
                    AND other.endpoint_id = waiting.endpoint_id AND other.status = 'pending'
                    AND (other.event_id < waiting.event_id
                        OR other.lease_until > statement_timestamp())
            ))
        ORDER BY event_id
        LIMIT greatest(served.room, 0)
        FOR UPDATE SKIP LOCKED
    ) AS next
    WHERE room_of_merchant > 0
    LIMIT %(at_most)s
), shared AS (
    SELECT id, room_of_merchant,
        row_number() OVER (PARTITION BY merchant_id, of_platform) AS place
    FROM due
)
UPDATE orders_webhookdelivery AS delivery
SET attempts = attempts + CASE WHEN lease_until IS NULL THEN 1 ELSE 0 END,
    lease_until = statement_timestamp() + %(lease)s
FROM shared WHERE delivery.id = shared.id AND place <= room_of_merchant
RETURNING delivery.id
"""


def claim_due(*, failing: bool, limit: int) -> list[WebhookDelivery]:
    """Lease due deliveries, count the attempt, and return them in event order.

    With `failing`, claim one for each failing endpoint. Otherwise, claim only for healthy
    endpoints.
    """
    if limit <= 0:
        return []
    parameters: dict[str, Any] = {
        "share": 1 if failing else MAX_PER_ENDPOINT,
        "failing": failing,
        "at_most": limit,
        "lease": LEASE,
    }
    ids = [delivery_id for (delivery_id,) in fetch_all(_CLAIM, parameters)]
    # A concurrent redelivery request may have cleared a lease.
    claimed = WebhookDelivery.objects.exclude(lease_until=None).select_related("endpoint", "event")
    return list(claimed.filter(id__in=ids).order_by("event_id")) if ids else []


def release_leases(deliveries: Sequence[WebhookDelivery]) -> None:
    """Expire the leases so that other senders can claim them. The attempt is not counted."""
    leased(deliveries).update(lease_until=Now())


def leased(deliveries: Sequence[WebhookDelivery]) -> QuerySet[WebhookDelivery]:
    """Return the deliveries whose leases the caller still holds."""
    return WebhookDelivery.objects.filter(
        id__in=[delivery.id for delivery in deliveries],
        lease_until__in=[delivery.lease_until for delivery in deliveries],
    )


def release_backlog(endpoint_id: str) -> None:
    """End the backoff of a recovered endpoint's pending deliveries.

    An early attempt does not advance the retry schedule, and a delivery earns one with each
    scheduled retry. An event that the endpoint always rejects therefore keeps its three days,
    and is not resent after every success.
    """
    WebhookDelivery.objects.filter(
        endpoint=endpoint_id,
        status=Inline(WebhookDelivery.Status.PENDING),
        due_at__gt=Now(),
        lease_until=None,
        attempts__gt=2 * F("early_attempts") + 1,
    ).update(due_at=Now(), early_attempts=F("early_attempts") + 1)


def make_due(deliveries: QuerySet[WebhookDelivery]) -> int:
    """Queue deliveries in any status with a fresh retry schedule, and return their count.

    This also clears their endpoints' backoff. A disabled endpoint must still be enabled.
    """
    endpoints = WebhookEndpoint.objects.filter(id__in=deliveries.values("endpoint"))
    endpoints.exclude(rests_until=None).update(rests_until=None)
    count = deliveries.update(
        status=WebhookDelivery.Status.PENDING,
        attempts=0,
        early_attempts=0,
        due_at=Now(),
        lease_until=None,
        delivered_at=None,
    )
    wake_senders()
    return count
