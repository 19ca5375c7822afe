"""Queue outbox events for immediate redelivery."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from datetime import datetime

from django.db import transaction
from django.db.models import QuerySet

from audit.record import record
from idempotency.claims import ClaimedKey
from idempotency.delivery import redeliver
from idempotency.models import OutboxEvent
from idempotency.relay import relays
from idempotency.responses import ActionResponse, Claim
from idempotency.wake_ups import wake_senders, wake_workers
from orders.core import audit_entries
from orders.core.responses import success_response
from orders.errors import NotFound
from orders.payments.retries import keys
from orders.payments.retries.keys import Change
from orders.webhooks.send_webhook import redeliver_event as redeliver_webhooks

BATCH_SIZE = 500  # events in one transaction


def redeliver_event(*, event_id: str, claim: Claim, now: datetime) -> ActionResponse:
    """Queue a delivered, dead-lettered or pending event, once per key; 200 with its id.

    Raises:
        NotFound, KeyReused, RequestInProgress
    """

    def make_due(key: ClaimedKey | None) -> Change:
        _make_due(event_id)
        transaction.on_commit(wake_workers)
        facts = {"event_id": event_id}
        entry = audit_entries.decided(claim, "redeliver_event", facts=facts, now=now)
        return Change(rows=[entry], response=success_response(facts), result_id=event_id)

    return keys.change_once(claim, make_due, now=now)


@transaction.atomic(durable=True)
def redeliver_events(*, event_ids: Sequence[str], actor: str, now: datetime) -> None:
    """Queue events in any status for redelivery, in one transaction.

    Raises:
        NotFound: one of the ids is unknown.
    """
    events = OutboxEvent.objects.filter(event_id__in=event_ids)
    merchants = dict(events.values_list("event_id", "merchant"))
    for event_id in event_ids:
        _make_due(event_id)
    record(
        audit_entries.change_entry(
            "redeliver_event",
            actor=actor,
            now=now,
            facts={"event_id": event_id},
            merchant_id=merchants.get(event_id, ""),
        )
        for event_id in event_ids
    )
    transaction.on_commit(wake_workers)


def redeliver_dead_lettered(*, topic: str = "", actor: str, now: datetime) -> Iterator[int]:
    """Queue dead-lettered events, optionally of one topic. Yield the size of each batch.

    If interrupted, the remaining events stay dead-lettered.
    """
    event_ids = list(dead_lettered_events(topic).values_list("event_id", flat=True))
    for begin in range(0, len(event_ids), BATCH_SIZE):
        batch = event_ids[begin : begin + BATCH_SIZE]
        redeliver_events(event_ids=batch, actor=actor, now=now)
        yield len(batch)


def dead_lettered_events(topic: str = "") -> QuerySet[OutboxEvent]:
    """Return the dead-lettered events, oldest first."""
    events = OutboxEvent.objects.filter(parked_at__isnull=False).order_by("parked_at", "id")
    return events.filter(topic=topic) if topic else events


def _make_due(event_id: str) -> None:
    relayed = [redeliver(relay.event_id) for relay in relays().filter(subject=event_id)]
    if not (redeliver(event_id) or redeliver_webhooks(event_id) or relayed):
        raise NotFound(f"Event {event_id} does not exist.")
    wake_senders()
