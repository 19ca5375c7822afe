"""Reap what has been kept long enough: arrivals, delivered events, keys and answers."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime

from django.db.models import Q, QuerySet
from django.db.models.functions import Now

from idempotency.models import Arrival, IdempotencyRecord, OutboxEvent

BATCH = 5000  # rows of one statement, so that none runs long or locks much


@dataclass(slots=True)
class Reaped:
    """How many rows went, and how many answers were forgotten."""

    arrivals: int = 0
    events: int = 0
    keys: int = 0
    answers: int = 0


def reap(*, before: datetime, needed: Q) -> Reaped:
    """Delete what ended before a time. Nothing unfinished is deleted, however old it is.

    `needed` selects records that other rows refer to. They stay; only the body of a success is
    deleted, which can be built again. The body of a refusal cannot, so it stays.
    """
    ended = IdempotencyRecord.objects.filter(state="answered", expires_at__lt=before)
    reaped = Reaped()
    reaped.arrivals = _delete(Arrival.objects.filter(arrived_at__lt=before))
    reaped.events = _delete(OutboxEvent.objects.filter(delivered_at__lt=before))
    reaped.keys = _delete(ended.exclude(needed))
    # By the database's clock too, which holds that no answer is forgotten within its window.
    successes = ended.filter(expires_at__lt=Now(), answer_status__lt=400)
    reaped.answers = _forget(successes.exclude(answer_body=None))
    return reaped


def _delete(rows: QuerySet[Arrival] | QuerySet[OutboxEvent] | QuerySet[IdempotencyRecord]) -> int:
    gone = 0
    while ids := list(rows.order_by("id").values_list("id", flat=True)[:BATCH]):
        gone += rows.filter(id__in=ids).delete()[0]
    return gone


def _forget(records: QuerySet[IdempotencyRecord]) -> int:
    forgotten = 0
    while ids := list(records.order_by("id").values_list("id", flat=True)[:BATCH]):
        forgotten += IdempotencyRecord.objects.filter(id__in=ids).update(answer_body=None)
    return forgotten
