"""Delete logged requests, delivered events, keys and responses after their retention period."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime

from django.db.models import Exists, OuterRef, Q, QuerySet
from django.db.models.functions import Now

from idempotency.models import Arrival, IdempotencyRecord, OutboxEvent
from idempotency.relay import relays

BATCH_SIZE = 5000  # rows per statement, to keep statements short and locks few


@dataclass(slots=True)
class DeletedCounts:
    """Counts of deleted logged requests, events, keys and bodies (`responses`)."""

    logged_requests: int = 0
    events: int = 0
    keys: int = 0
    responses: int = 0


def prune_idempotency(*, before: datetime, needed: Q) -> DeletedCounts:
    """Delete rows that finished before the cutoff. Unfinished rows are kept at any age.

    `needed` selects the records that other rows refer to. These are kept, and lose only the body of
    a successful response, which can be rebuilt. An error's body cannot be rebuilt, so it is kept.
    """
    expired = IdempotencyRecord.objects.filter(state="answered", expires_at__lt=before)
    counts = DeletedCounts()
    counts.logged_requests = _delete(Arrival.objects.filter(arrived_at__lt=before))
    is_awaited = Exists(relays().filter(subject=OuterRef("event_id"), delivered_at=None))
    counts.events = _delete(OutboxEvent.objects.filter(~is_awaited, delivered_at__lt=before))
    counts.keys = _delete(expired.exclude(needed))
    # Check the database clock too: PostgreSQL rejects clearing a body within its replay window.
    successes = expired.filter(expires_at__lt=Now(), answer_status__lt=400)
    counts.responses = _clear_bodies(successes.exclude(answer_body=None))
    return counts


def _delete(rows: QuerySet[Arrival] | QuerySet[OutboxEvent] | QuerySet[IdempotencyRecord]) -> int:
    deleted = 0
    while ids := list(rows.order_by("id").values_list("id", flat=True)[:BATCH_SIZE]):
        deleted += rows.filter(id__in=ids).delete()[0]
    return deleted


def _clear_bodies(records: QuerySet[IdempotencyRecord]) -> int:
    cleared = 0
    while ids := list(records.order_by("id").values_list("id", flat=True)[:BATCH_SIZE]):
        cleared += IdempotencyRecord.objects.filter(id__in=ids).update(answer_body=None)
    return cleared
