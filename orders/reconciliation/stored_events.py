"""The queue of provider events. An event stays due until it is applied."""

from __future__ import annotations

from collections.abc import Collection
from datetime import datetime, timedelta

from django.db import transaction
from django.utils import timezone

from idempotency.backoff import delay_by_age
from orders.clock import database_now
from orders.handlers.base import Outcome, ProviderEventData, Result
from orders.models import Merchant, ProviderEvent

MAX_EFFECT_LENGTH = 100
# An event takes effect only once, even if its lease expires and two workers apply it.
LEASE = timedelta(minutes=2)
MIN_BACKOFF, MAX_BACKOFF = timedelta(seconds=5), timedelta(hours=1)
# An allow-list: `action_url` is secret, and workers of the previous release reject new fields.
OUTCOME_FIELDS = ("result", "reference", "amount", "captured_amount", "currency", "response")


@transaction.atomic(durable=True)
def store(
    merchant: Merchant,
    handler: str,
    event_data: ProviderEventData,
    *,
    now: datetime,
    is_leased: bool,
) -> ProviderEvent:
    """Store an event. It is due immediately, or after the caller's lease with `is_leased`."""
    due_at = database_now() + (LEASE if is_leased else timedelta(0))
    outcome = event_data.outcome
    signal = {"fraud_signal": event_data.fraud_signal} if event_data.fraud_signal else {}
    pending = {
        "reverses": event_data.reverses,
        "modifies": event_data.modifies,
        "operation_id": event_data.operation_id,
        "outcome": outcome and {name: getattr(outcome, name) for name in OUTCOME_FIELDS},
        "merchant_id": event_data.merchant_id,
        "resource": event_data.resource,
        "reversal_status": event_data.reversal_status,
    }
    event, _ = ProviderEvent.objects.get_or_create(
        merchant=merchant,
        handler=handler,
        event_id=event_data.event_id,
        defaults={
            "type": event_data.type,
            "reference": event_data.reference,
            "payment": event_data.payment,
            # The id sent to the provider. Applying the event replaces it with the newest attempt's.
            "operation_id": event_data.operation_id,
            "evidence": {**event_data.evidence, **signal},
            "body_sha256": event_data.body_sha256,
            "received_at": now,
            "due_at": due_at,
            "pending": pending,
        },
    )
    if event.processed_at is None and event.pending is None:
        # Stored by an earlier release, which relied on the provider to resend it.
        event.due_at, event.pending = due_at, pending
        event.save(update_fields=["due_at", "pending"])
    return event


@transaction.atomic(durable=True)
def lease_due(*, excluded: Collection[str] = ()) -> ProviderEvent | None:
    """Lease the most overdue event, skipping the `excluded` merchants."""
    now = database_now()
    event = (
        ProviderEvent.objects.select_for_update(skip_locked=True, of=("self",))
        .select_related("merchant")
        .filter(processed_at=None, due_at__lte=now)
        .exclude(merchant__in=excluded)
        .order_by("due_at")
        .first()
    )
    if event is not None:
        event.due_at = now + LEASE
        event.save(update_fields=["due_at"])
    return event


def event_data_of(event: ProviderEvent) -> ProviderEventData:
    """Rebuild the parsed data of a pending event."""
    pending = event.pending or {}
    outcome = pending["outcome"]
    return ProviderEventData(
        event_id=event.event_id,
        type=event.type,
        reference=event.reference,
        payment=event.payment,
        reverses=pending["reverses"],
        modifies=pending.get("modifies", False),
        operation_id=pending["operation_id"],
        merchant_id=pending.get("merchant_id", ""),
        resource=pending.get("resource", ""),
        reversal_status=pending.get("reversal_status", ""),
        outcome=Outcome(**{**outcome, "result": Result(outcome["result"])}) if outcome else None,
        evidence=event.evidence,
        body_sha256=event.body_sha256,
        fraud_signal=event.evidence.get("fraud_signal", ""),
    )


def mark_applied(event: ProviderEvent, *, effect: str) -> None:
    """Mark the event as applied, unless it already is."""
    ProviderEvent.objects.filter(id=event.id, processed_at=None).update(
        processed_at=timezone.now(),
        effect=effect[:MAX_EFFECT_LENGTH],
        operation_id=event.operation_id,
        due_at=None,
        pending=None,
    )


def schedule_retry(event: ProviderEvent, *, why: str) -> None:
    """Schedule a retry, with a backoff that grows with the event's age."""
    now = database_now()
    backoff = delay_by_age(now - event.received_at, min_delay=MIN_BACKOFF, max_delay=MAX_BACKOFF)
    ProviderEvent.objects.filter(id=event.id, processed_at=None).update(
        due_at=now + backoff, effect=f"waits: {why}"[:MAX_EFFECT_LENGTH]
    )
