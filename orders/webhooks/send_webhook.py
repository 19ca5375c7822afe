"""Queue test events and webhook redeliveries."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import datetime

import orjson
from django.db import transaction
from django.db.models import Max, QuerySet
from django.db.models.functions import Now

from audit.record import record
from idempotency.models import new_event_id
from orders.base.json_documents import time_text
from orders.core.audit_entries import change_entry
from orders.errors import Invalid, first_or_404
from orders.models import MerchantEvent, WebhookDelivery, WebhookEndpoint
from orders.models.merchant_events import EVENT_RETENTION
from orders.webhooks.claims import make_due
from orders.webhooks.platform_events import events_for_platform
from orders.webhooks.webhook_endpoints import lock_endpoint

TEST = "webhook.test"
BATCH = 1000  # events per transaction


@transaction.atomic
def send_test_event(*, merchant_id: str, endpoint_id: str, now: datetime) -> WebhookDelivery:
    """Queue a test event for one endpoint. It has no sequence number.

    Raises:
        NotFound, Invalid
    """
    endpoint = lock_endpoint(merchant_id, endpoint_id)
    if endpoint.platform:
        raise Invalid("A platform's endpoint accepts only orders. Resend a delivery to test it.")
    facts = {
        "object": "webhook_endpoint",
        "id": endpoint.id,
        "merchant_id": merchant_id,
        "order_sequence": None,
        "sequence": None,
    }
    body = {"type": TEST, "timestamp": time_text(now), "data": facts}
    event = MerchantEvent(
        merchant_id=merchant_id,
        event_id=new_event_id(),
        type=TEST,
        body=orjson.dumps(body).decode(),
    )
    event.save(force_insert=True)
    delivery = WebhookDelivery(merchant_id=merchant_id, endpoint=endpoint, event=event)
    delivery.save(force_insert=True)
    make_due(WebhookDelivery.objects.filter(id=delivery.id))  # clears the endpoint's backoff
    return delivery


@transaction.atomic
def redeliver(*, merchant_id: str, delivery_id: str, actor: str, now: datetime) -> WebhookDelivery:
    """Queue a delivery again, regardless of its status. Raises `NotFound`."""
    deliveries = WebhookDelivery.objects.filter(merchant=merchant_id, id=delivery_id)
    delivery = first_or_404(deliveries, "No such webhook delivery.")
    lock_endpoint(merchant_id, delivery.endpoint_id)
    make_due(deliveries)
    _audit_redelivery(merchant_id, actor=actor, now=now, webhook_delivery_id=delivery_id)
    return deliveries.select_related("endpoint", "event").get()


def redeliver_since(
    *, merchant_id: str, endpoint_id: str, since: datetime, actor: str, now: datetime
) -> int:
    """Queue an endpoint's subscribed events from `since` onwards, and return their count.

    This includes delivered events and those that predate the endpoint, but skips deliveries in
    flight. At most `BATCH` events are in memory. Safe to repeat after an interruption.

    Raises:
        NotFound
    """
    with transaction.atomic(durable=True):
        endpoint = lock_endpoint(merchant_id, endpoint_id)
        facts = {"webhook_endpoint_id": endpoint_id, "since": time_text(since)}
        _audit_redelivery(merchant_id, actor=actor, now=now, **facts)
    events, redelivered = events_since(endpoint, since), 0
    newest = events.aggregate(newest=Max("sequence"))["newest"] or 0
    while batch := list(events.order_by("sequence").filter(sequence__lte=newest)[:BATCH]):
        redelivered += _redeliver_batch(endpoint, batch)
        events = events.filter(sequence__gt=batch[-1].sequence)
    return redelivered


def events_since(endpoint: WebhookEndpoint, since: datetime) -> QuerySet[MerchantEvent]:
    """Return an endpoint's subscribed events from `since` onwards, without their bodies.

    Events older than 30 days are excluded, because they can be pruned at any time.
    """
    events = MerchantEvent.objects.filter(
        merchant=endpoint.merchant_id,
        sequence__isnull=False,
        created_at__gte=since,
        created_at__gt=Now() - EVENT_RETENTION,
    )
    if endpoint.platform:
        events = events_for_platform(events, endpoint)
    elif endpoint.event_types:
        events = events.filter(type__in=endpoint.event_types)
    return events.only("id", "sequence")


@transaction.atomic(durable=True)
def _redeliver_batch(endpoint: WebhookEndpoint, events: Sequence[MerchantEvent]) -> int:
    """Make the deliveries of some events due, and create those that are missing."""
    lock_endpoint(endpoint.merchant_id, endpoint.id)
    deliveries = endpoint.deliveries.filter(event__in=events)
    sent = set(deliveries.values_list("event_id", flat=True))
    missing = [
        WebhookDelivery(
            merchant_id=endpoint.merchant_id,
            endpoint=endpoint,
            event=event,
            order_id=getattr(event, "order_id", ""),
        )
        for event in events
        if event.id not in sent
    ]
    WebhookDelivery.objects.bulk_create(missing, ignore_conflicts=True)
    return make_due(deliveries.exclude(lease_until__gt=Now()))


def redeliver_event(event_id: str) -> bool:
    """Queue an event again for all its endpoints. Return False if it is not a merchant event."""
    event = MerchantEvent.objects.filter(event_id=event_id).first()
    if event is None:
        return False
    make_due(event.deliveries.filter(endpoint__deleted_at=None))
    return True


def _audit_redelivery(merchant_id: str, *, actor: str, now: datetime, **facts: str | None) -> None:
    entry = change_entry(
        "redeliver_webhooks", actor=actor, now=now, facts=facts, merchant_id=merchant_id
    )
    record([entry])
