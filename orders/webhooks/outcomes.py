"""Write down what an endpoint answered, and what follows from it."""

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
from orders.core.audit_lines import noted
from orders.mails.notices import webhook_disabled
from orders.models import WebhookAttempt, WebhookDelivery, WebhookEndpoint
from orders.webhooks.claims import leased, release_backlog
from orders.webhooks.retry_schedule import next_pause, rest_of_endpoint

log = structlog.get_logger(__name__)

ACTOR = "system:webhooks"
GONE = 410
# Between a delivery's last two tries: an endpoint that has taken nothing for so long is dead.
DEAD_AFTER = timedelta(hours=22)

Status, Reason = WebhookDelivery.Status, WebhookEndpoint.DisabledReason
_random = SystemRandom()


@transaction.atomic(durable=True)
def record_outcome(attempt: WebhookAttempt, *, retry_after: timedelta = timedelta(0)) -> None:
    """Log a try of a claimed delivery, and decide when it is tried again, if at all.

    Where the lease was lost, or somebody has asked for it again, the delivery stays as it is.
    The endpoint's row is locked before the delivery's, as everywhere.
    """
    delivery = attempt.delivery
    if attempt.is_delivered:
        _endpoint_of(delivery).update(failing_since=None, rests_until=None)
        release_backlog(delivery.endpoint_id)
        changes: dict[str, Any] = {"status": Status.DELIVERED, "delivered_at": Now()}
    else:
        pause = next_pause(tries=delivery.attempts - delivery.early_attempts, random=_random)
        changes = (
            {"due_at": Now() + max(pause, retry_after)} if pause else {"status": Status.PARKED}
        )
        is_gone = attempt.response_status == GONE
        _note_failure(delivery, is_gone=is_gone, is_last=pause is None, retry_after=retry_after)
    if not leased([delivery]).update(lease_until=None, **changes):
        log.warning("webhook_lease_lost", deliveries=[delivery.id])
    attempt.save(force_insert=True)


def record_delivered(attempts: list[WebhookAttempt]) -> None:
    """Log successful tries, of endpoints that were not failing, in one transaction.

    What cannot be written is sent again once its lease has run out, and has no others sent again.
    """
    try:
        _record_delivered(attempts)
    except DatabaseError as error:
        log.exception("webhooks_not_recorded", deliveries=[one.delivery_id for one in attempts])
        if len(attempts) > 1 and isinstance(error, DataError | IntegrityError):
            for attempt in attempts:
                record_delivered([attempt])


@transaction.atomic(durable=True)
def _record_delivered(attempts: list[WebhookAttempt]) -> None:
    deliveries = [attempt.delivery for attempt in attempts]
    # Whoever has locked one of them wants it sent again.
    locked = leased(deliveries).select_for_update(skip_locked=True)
    ids = set(locked.values_list("id", flat=True))
    if lost := {delivery.id for delivery in deliveries} - ids:
        log.warning("webhook_lease_lost", deliveries=sorted(lost))
    WebhookDelivery.objects.filter(id__in=ids).update(
        status=Status.DELIVERED, delivered_at=Now(), lease_until=None
    )
    WebhookAttempt.objects.bulk_create(attempts)


def _note_failure(
    delivery: WebhookDelivery, *, is_gone: bool, is_last: bool, retry_after: timedelta
) -> None:
    """Let the endpoint rest, or disable it: it is gone, or has taken nothing since the last try."""
    endpoint = _endpoint_of(delivery).select_for_update().get()
    now = database_now()
    endpoint.failing_since = endpoint.failing_since or now
    failing_for = now - endpoint.failing_since
    backoff = max(rest_of_endpoint(failing_for=failing_for), retry_after)
    # A concurrent request may have been told to wait for longer.
    endpoint.rests_until = max(now + backoff, endpoint.rests_until or now)
    # An event that failed right after a success says nothing about the endpoint.
    is_dead = is_gone or (is_last and failing_for > DEAD_AFTER and not delivery.early_attempts)
    # Whoever has enabled it since this was sent has taken the lease away.
    if is_dead and endpoint.is_open and leased([delivery]).exists():
        endpoint.disabled_at = now
        endpoint.disabled_reason = Reason.GONE if is_gone else Reason.FAILING
        facts = {"webhook_endpoint_id": endpoint.id, "reason": endpoint.disabled_reason}
        line = noted(
            "disable_webhook_endpoint",
            actor=ACTOR,
            now=now,
            facts=facts,
            merchant_id=endpoint.merchant_id,
        )
        mails = webhook_disabled(endpoint, by=ACTOR) if endpoint.is_set_up_by_merchant else []
        write([line, *mails])
        log.error("webhook_endpoint_disabled", merchant=endpoint.merchant_id, **facts)
    endpoint.save(update_fields=["failing_since", "rests_until", "disabled_at", "disabled_reason"])


def _endpoint_of(delivery: WebhookDelivery) -> QuerySet[WebhookEndpoint]:
    return WebhookEndpoint.objects.filter(id=delivery.endpoint_id)
