"""Deliver what the outbox promises: at least once each, one lease at a time.

A row is claimed just before it is worked on, in a commit of its own that counts the attempt. The
attempt's number is a fencing token: a worker that was away longer than its lease finds that the
row is no longer its own, and leaves the bookkeeping to whoever has it now.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from datetime import timedelta
from random import SystemRandom

import structlog
from django.conf import settings
from django.db import connection
from django.utils.module_loading import import_string
from opentelemetry.trace import SpanKind

from audit.masking import error_line
from idempotency.backoff import next_pause
from idempotency.fair_share import Turns
from idempotency.models import OutboxEvent
from idempotency.traces import span

log = structlog.get_logger(__name__)

Subscriber = Callable[[OutboxEvent], None]
_random = SystemRandom()
_turns = Turns(slow=1.0)

# Named, as a worker keeps its prepared statements while a migration may add a column.
COLUMNS = ", ".join(str(field.column) for field in OutboxEvent._meta.concrete_fields)

# The lease is put into `due_at` too, so that rows under way do not stand at the queue's head.
_CLAIM = f"""
UPDATE idempotency_outboxevent
SET attempts = attempts + 1,
    lease_until = statement_timestamp() + %(lease)s, due_at = statement_timestamp() + %(lease)s
WHERE id = (
    SELECT id FROM idempotency_outboxevent
    WHERE delivered_at IS NULL AND parked_at IS NULL AND due_at <= statement_timestamp()
        AND merchant <> ALL(%(excluded)s::text[]) AND topic NOT LIKE 'sync.%%'
        AND (%(apart)s::boolean IS NULL OR (topic = ANY(%(topics)s::text[])) = %(apart)s::boolean)
    ORDER BY due_at, id
    LIMIT 1
    FOR UPDATE SKIP LOCKED
)
RETURNING {COLUMNS}
"""  # noqa: S608 (only our own column names are put in)
_MINE = " WHERE id = %(id)s AND attempts = %(token)s AND delivered_at IS NULL AND parked_at IS NULL"


@dataclass(frozen=True, slots=True, kw_only=True)
class Delivered:
    """What one call of `deliver_due` did."""

    delivered: int
    failed: int


def deliver_due(
    *, at_most: timedelta, only_one: bool = False, apart: bool | None = None, one: bool = False
) -> Delivered:
    """Deliver due events, the longest due first, until none is left or the time is up.

    `apart` says whether to deliver only those of the topics in `OUTBOX_APART`, or only the others.
    `only_one` stops after the first. A subscriber that fails costs its own event a pause, and holds
    up no other. Merchants whose events take long come after the others.
    `one` is the 0.1.0 name of `only_one`.
    """
    deadline = time.monotonic() + at_most.total_seconds()
    delivered = failed = 0
    while time.monotonic() < deadline:
        last = _turns.last()
        event = claim_one(excluded=last, apart=apart)
        if event is None and last:
            event = claim_one(apart=apart)
        if event is None:
            break
        with _turns.of(event.merchant):
            is_delivered = _deliver(event)
        if is_delivered:
            delivered += 1
        else:
            failed += 1
        if only_one or one:
            break
    return Delivered(delivered=delivered, failed=failed)


def claim_one(*, excluded: Sequence[str] = (), apart: bool | None = None) -> OutboxEvent | None:
    """Take the lease of the event that is due longest, counting the attempt; None if none is.

    Events of the `excluded` merchants are left alone, and so is what merchants are told (`sync.…`):
    that is numbered, each merchant's in order (`orders.webhooks.publish`).

    Leases and due times are the database's, so workers whose clocks differ agree on them.
    """
    parameters = {
        "lease": settings.SARVEX_OUTBOX_LEASE,
        "excluded": list(excluded),
        "apart": apart,
        "topics": settings.OUTBOX_APART,
    }
    events = list(OutboxEvent.objects.raw(_CLAIM, parameters))
    return events[0] if events else None


def redeliver(event_id: str) -> bool:
    """Make an event due again, delivered or parked as it may be; whether there is such an event.

    None that merchants are told: it has its number, and is not numbered again.
    One that was parked for its age gets one more try, and is parked again if that fails.
    """
    return _change(
        "SET due_at = statement_timestamp(), delivered_at = NULL, parked_at = NULL,"
        " lease_until = NULL WHERE event_id = %(event_id)s AND topic NOT LIKE 'sync.%%'",
        event_id=event_id,
    )


def _deliver(event: OutboxEvent) -> bool:
    for path in settings.OUTBOX_SUBSCRIBERS.get(event.topic, []):
        subscriber: Subscriber = import_string(path)
        try:
            with span(f"deliver {event.topic}", SpanKind.CONSUMER, traceparent=event.traceparent):
                subscriber(event)
        except Exception as error:
            # Whatever went wrong is this event's own: it waits, and the queue goes on.
            log.exception("delivery_failed", topic=event.topic, event_id=event.event_id)
            _put_off(event, error)
            return False
    mine = _change(
        "SET delivered_at = statement_timestamp(), lease_until = NULL, last_error = ''" + _MINE,
        id=event.id,
        token=event.attempts,
    )
    if not mine:
        log.warning("delivery_lease_lost", topic=event.topic, event_id=event.event_id)
    return mine


def _put_off(event: OutboxEvent, error: Exception) -> None:
    claimed_at = event.due_at - settings.SARVEX_OUTBOX_LEASE
    pause = next_pause(attempts=event.attempts, age=claimed_at - event.created_at, random=_random)
    if pause is None:
        log.error("delivery_parked", topic=event.topic, event_id=event.event_id)
    _change(
        "SET due_at = statement_timestamp() + COALESCE(%(pause)s, interval '0'),"
        " parked_at = CASE WHEN %(pause)s::interval IS NULL THEN statement_timestamp() END,"
        " lease_until = NULL, last_error = %(why)s" + _MINE,
        pause=pause,
        why=error_line(error)[:500],
        id=event.id,
        token=event.attempts,
    )


def _change(change: str, **parameters: object) -> bool:
    with connection.cursor() as cursor:
        cursor.execute(f"UPDATE idempotency_outboxevent {change}", parameters)  # type: ignore[arg-type]
        return cursor.rowcount == 1
