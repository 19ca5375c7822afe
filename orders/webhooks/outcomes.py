"""Record webhook attempts, schedule retries and disable dead endpoints."""

from __future__ import annotations

from datetime import timedelta
from random import SystemRandom
from typing import Any

import structlog
from django.db import DatabaseError, DataError, IntegrityError, transaction
from django.db.models import QuerySet
from django.db.models.functions import Now

from idempotency.rows import write
from orders.clock import database_now
from orders.core.audit_entries import change_entry
from orders.mails.notices import webhook_disabled
from orders.models import WebhookAttempt, WebhookDelivery, WebhookEndpoint
from orders.webhooks.claims import leased, release_backlog
from orders.webhooks.retry_schedule import endpoint_backoff, next_backoff

log = structlog.get_logger(__name__)

ACTOR = "system:webhooks"
GONE = 410
# Just under the last retry interval. An endpoint that fails for this long is considered dead.
DEAD_AFTER = timedelta(hours=22)

Status, Reason = WebhookDelivery.Status, WebhookEndpoint.DisabledReason
_random = SystemRandom()


@transaction.atomic(durable=True)
def record_outcome(attempt: WebhookAttempt, *, retry_after: timedelta = timedelta(0)) -> None:
    """Record an attempt, and mark its delivery as delivered, due for a retry or dead-lettered.

    The delivery is unchanged if its lease was lost or a redelivery was requested. The lock order is
    always endpoint, then delivery.
    """
    delivery = attempt.delivery
    if attempt.is_delivered:
        _endpoint_of(delivery).update(failing_since=None, rests_until=None)
        release_backlog(delivery.endpoint_id)
        changes: dict[str, Any] = {"status": Status.DELIVERED, "delivered_at": Now()}
    else:
        backoff = next_backoff(tries=delivery.attempts - delivery.early_attempts, random=_random)
        changes = (
            {"due_at": Now() + max(backoff, retry_after)} if backoff else {"status": Status.PARKED}
        )
        is_gone = attempt.response_status == GONE
        _record_failure(delivery, is_gone=is_gone, is_last=backoff is None, retry_after=retry_after)
    if not leased([delivery]).update(lease_until=None, **changes):
        log.warning("webhook_lease_lost", deliveries=[delivery.id])
    attempt.save(force_insert=True)


def record_delivered(attempts: list[WebhookAttempt]) -> None:
    """Record successful attempts to healthy endpoints in one transaction.

    A delivery that cannot be recorded is resent when its lease expires. One invalid row does not
    cause the others to be resent.
    """
    try:
        _record_delivered(attempts)
    except DatabaseError as error:
        log.exception(
            "webhooks_not_recorded", deliveries=[attempt.delivery_id for attempt in attempts]
        )
        if len(attempts) > 1 and isinstance(error, DataError | IntegrityError):
            for attempt in attempts:
                record_delivered([attempt])


@transaction.atomic(durable=True)
def _record_delivered(attempts: list[WebhookAttempt]) -> None:
    deliveries = [attempt.delivery for attempt in attempts]
    # Skip locked rows: they are being queued for redelivery.
    locked = leased(deliveries).select_for_update(skip_locked=True)
    ids = set(locked.values_list("id", flat=True))
    if lost := {delivery.id for delivery in deliveries} - ids:
        log.warning("webhook_lease_lost", deliveries=sorted(lost))
    WebhookDelivery.objects.filter(id__in=ids).update(
        status=Status.DELIVERED, delivered_at=Now(), lease_until=None
    )
    WebhookAttempt.objects.bulk_create(attempts)


def _record_failure(
    delivery: WebhookDelivery, *, is_gone: bool, is_last: bool, retry_after: timedelta
) -> None:
    """Back off, or disable the endpoint after a 410 or prolonged failure."""
    endpoint = _endpoint_of(delivery).select_for_update().get()
    now = database_now()
    endpoint.failing_since = endpoint.failing_since or now
    failing_for = now - endpoint.failing_since
    backoff = max(endpoint_backoff(failing_for=failing_for), retry_after)
    # A concurrent request may have received a longer `Retry-After`.
    endpoint.rests_until = max(now + backoff, endpoint.rests_until or now)
    # An event that failed right after a success says nothing about the endpoint.
    is_dead = is_gone or (is_last and failing_for > DEAD_AFTER and not delivery.early_attempts)
    # Enabling the endpoint clears the lease, so an older attempt cannot disable it again.
    if is_dead and endpoint.is_open and leased([delivery]).exists():
        endpoint.disabled_at = now
        endpoint.disabled_reason = Reason.GONE if is_gone else Reason.FAILING
        facts = {"webhook_endpoint_id": endpoint.id, "reason": endpoint.disabled_reason}
        entry = change_entry(
            "disable_webhook_endpoint",
            actor=ACTOR,
            now=now,
            facts=facts,
            merchant_id=endpoint.merchant_id,
        )
        mails = webhook_disabled(endpoint, by=ACTOR) if endpoint.is_set_up_by_merchant else []
        write([entry, *mails])
        log.error("webhook_endpoint_disabled", merchant=endpoint.merchant_id, **facts)
    endpoint.save(update_fields=["failing_since", "rests_until", "disabled_at", "disabled_reason"])


def _endpoint_of(delivery: WebhookDelivery) -> QuerySet[WebhookEndpoint]:
    return WebhookEndpoint.objects.filter(id=delivery.endpoint_id)
