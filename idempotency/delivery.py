"""Deliver outbox events to their subscribers, at least once.

A worker leases one event at a time, just before delivering it, in a separate commit that counts the
attempt. The attempt number is a fencing token: a worker whose lease has expired and passed to
another worker can no longer update the row.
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
from idempotency.backoff import next_delay
from idempotency.fair_share import FairShare
from idempotency.models import URGENT, OutboxEvent
from idempotency.relay import for_subscribers, has_relayed_topics
from idempotency.traces import span

log = structlog.get_logger(__name__)

Subscriber = Callable[[OutboxEvent], None]
_random = SystemRandom()
_fair_share = FairShare(slow=1.0)

# Not `*`, because a worker's prepared statements must survive a migration that adds a column.
COLUMNS = ", ".join(str(field.column) for field in OutboxEvent._meta.concrete_fields)

IS_DUE = "delivered_at IS NULL AND parked_at IS NULL AND due_at <= statement_timestamp()"
IS_URGENT = f"payload ? '{URGENT}'"
_NEXT = f"""
SELECT id FROM idempotency_outboxevent
WHERE {IS_DUE} AND {{}} AND topic NOT LIKE 'sync.%%'
    AND (%(for_senders)s::boolean IS NULL
        OR (topic = ANY(%(topics)s::text[])) = %(for_senders)s::boolean)
ORDER BY due_at, id
LIMIT 1
FOR UPDATE SKIP LOCKED
"""  # noqa: S608 (only constants are interpolated)
# `due_at` moves to the end of the lease, so that leased rows leave the head of the queue.
_CLAIM = f"""
UPDATE idempotency_outboxevent
SET attempts = attempts + 1,
    lease_until = statement_timestamp() + %(lease)s, due_at = statement_timestamp() + %(lease)s
WHERE id = COALESCE(
    ({_NEXT.format(IS_URGENT)}), ({_NEXT.format("merchant <> ALL(%(excluded)s::text[])")})
)
RETURNING {COLUMNS}
"""  # noqa: S608 (only column names are interpolated)
_WHERE_LEASED = (
    " WHERE id = %(id)s AND attempts = %(token)s AND delivered_at IS NULL AND parked_at IS NULL"
)


@dataclass(frozen=True, slots=True, kw_only=True)
class DeliveryCounts:
    """The event counts of one `deliver_due` call."""

    delivered: int
    failed: int


def deliver_due(*, time_limit: timedelta, for_senders: bool | None = None) -> DeliveryCounts:
    """Deliver due events, most overdue first, until none is left or `time_limit` has passed.

    `for_senders=True` selects only the topics in `OUTBOX_APART`, and `for_senders=False` only the
    others. A failing subscriber delays only its own event. Merchants with slow deliveries are
    served last. `OUTBOX_SWEEP` first clears the events that need no work, many at a time.
    """
    deadline = time.monotonic() + time_limit.total_seconds()
    delivered = failed = 0
    if not for_senders and has_relayed_topics():
        import_string(settings.OUTBOX_PUBLISH)()
    is_sweeping = bool(settings.OUTBOX_SWEEP) and not for_senders
    while time.monotonic() < deadline:
        if is_sweeping:
            swept = import_string(settings.OUTBOX_SWEEP)()
            delivered, is_sweeping = delivered + swept, swept > 0
        slow_merchants = _fair_share.slow_merchants()
        event = claim_one(excluded=slow_merchants, for_senders=for_senders)
        if event is None and slow_merchants:
            event = claim_one(for_senders=for_senders)
        if event is None:
            break
        with _fair_share.track(event.merchant):
            is_delivered = deliver_leased(event)
        if is_delivered:
            delivered += 1
        else:
            failed += 1
    return DeliveryCounts(delivered=delivered, failed=failed)


def claim_one(
    *, excluded: Sequence[str] = (), for_senders: bool | None = None
) -> OutboxEvent | None:
    """Lease the most overdue event and count the attempt. Return None if no event is due.

    An `URGENT` event goes first, whatever its merchant.
    Skips the `excluded` merchants, and all merchant events (`sync.*`), which
    `orders.webhooks.publish` numbers in order for each merchant.

    Leases and due times use the database clock, so clock skew between workers does not matter.
    """
    parameters = {
        "lease": settings.SARVEX_OUTBOX_LEASE,
        "excluded": list(excluded),
        "for_senders": for_senders,
        "topics": settings.OUTBOX_APART,
    }
    events = list(OutboxEvent.objects.raw(_CLAIM, parameters))
    return events[0] if events else None


def redeliver(event_id: str) -> bool:
    """Make an event due again, even a delivered or dead-lettered one. Return whether it exists.

    Merchant events (`sync.*`) are excluded, because they must not be numbered twice. An event that
    was dead-lettered for its age gets one attempt, and is dead-lettered again if that fails.
    """
    return _update_event(
        "SET due_at = statement_timestamp(), delivered_at = NULL, parked_at = NULL,"
        " lease_until = NULL WHERE event_id = %(event_id)s AND topic NOT LIKE 'sync.%%'",
        event_id=event_id,
    )


def deliver_leased(event: OutboxEvent) -> bool:
    """Call the subscribers and record the result. Return whether the event was delivered."""
    content = for_subscribers(event)
    for path in settings.OUTBOX_SUBSCRIBERS.get(content.topic, []):
        subscriber: Subscriber = import_string(path)
        try:
            with span(
                f"deliver {content.topic}", SpanKind.CONSUMER, traceparent=content.traceparent
            ):
                subscriber(content)
        except Exception as error:
            # A failure of any kind delays only this event, and the queue continues.
            log.exception("delivery_failed", topic=event.topic, event_id=event.event_id)
            record_failure(event, error)
            return False
    held_lease = _update_event(
        "SET delivered_at = statement_timestamp(), lease_until = NULL, last_error = ''"
        + _WHERE_LEASED,
        id=event.id,
        token=event.attempts,
    )
    if not held_lease:
        log.warning("delivery_lease_lost", topic=event.topic, event_id=event.event_id)
    return held_lease


def record_failure(event: OutboxEvent, error: Exception) -> None:
    """End the lease, and schedule a retry or dead-letter the event."""
    claimed_at = event.due_at - settings.SARVEX_OUTBOX_LEASE
    delay = next_delay(attempts=event.attempts, age=claimed_at - event.created_at, random=_random)
    if delay is None:
        log.error("delivery_parked", topic=event.topic, event_id=event.event_id)
    _update_event(
        "SET due_at = statement_timestamp() + COALESCE(%(delay)s, interval '0'),"
        " parked_at = CASE WHEN %(delay)s::interval IS NULL THEN statement_timestamp() END,"
        " lease_until = NULL, last_error = %(error)s" + _WHERE_LEASED,
        delay=delay,
        error=error_line(error)[:500],
        id=event.id,
        token=event.attempts,
    )


def _update_event(clauses: str, **parameters: object) -> bool:
    with connection.cursor() as cursor:
        cursor.execute(f"UPDATE idempotency_outboxevent {clauses}", parameters)  # type: ignore[arg-type]
        return cursor.rowcount == 1
