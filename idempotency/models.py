"""Models for idempotency keys, the request log and the transactional outbox."""

from __future__ import annotations

import uuid6
from django.db import models
from django.db.models import Case, ExpressionWrapper, F, Q, When
from django.db.models.functions import Now
from django.db.models.lookups import Exact

from audit.quick_init import QuickInit


def new_event_id() -> str:
    """Return a new event id. An event keeps its id across deliveries."""
    return f"evt_{uuid6.uuid7().hex}"


class IdempotencyRecord(QuickInit):
    """One use of an idempotency key at one merchant, with its stored response (`answer_*`).

    The transaction that accepts the request inserts the row, and the transaction that settles it
    stores the response. `generation` counts reuses of the key after its replay window. Each reuse
    must be for something new: no two generations have the same `bound_to`.
    """

    class State(models.TextChoices):
        """The progress of the key's request."""

        OPEN = "open"  # the request is in progress
        UNRESOLVED = "unresolved"  # no longer running, and the outcome needs a look-up
        RELEASED = "released"  # the request had no effect, so a retry may run it again
        ANSWERED = "answered"  # final: retries get the stored response

    id = models.BigAutoField(primary_key=True)
    merchant = models.CharField(max_length=64)
    key = models.CharField(max_length=255)
    generation = models.PositiveIntegerField()
    fingerprint = models.CharField(max_length=64)
    actor = models.CharField(max_length=255)
    route = models.CharField(max_length=100)
    subject = models.CharField(max_length=64)
    # Null in rows that predate the column, because two of those may have the same subject.
    bound_to = models.CharField(max_length=64, null=True)  # noqa: DJ001
    request_id = models.CharField(max_length=128)
    traceparent = models.CharField(max_length=128, blank=True, default="")
    state = models.CharField(max_length=10, choices=State)
    operation_id = models.CharField(max_length=64, blank=True, default="")
    result_id = models.CharField(max_length=64, blank=True, default="")
    first_seen_at = models.DateTimeField()
    answered_at = models.DateTimeField(null=True)
    expires_at = models.DateTimeField(null=True)
    answer_status = models.PositiveSmallIntegerField(null=True)
    answer_headers = models.JSONField(default=dict)
    answer_body = models.BinaryField(null=True)
    # See `Claim` for these three fields.
    sent_key = models.CharField(max_length=255, blank=True, default="", db_default="")
    platform = models.CharField(max_length=600, blank=True, default="", db_default="")
    min_window = models.DurationField(null=True)

    class Meta:
        verbose_name = "idempotency record"
        constraints = [
            models.UniqueConstraint(
                fields=["merchant", "key", "generation"], name="one_record_per_key_and_generation"
            ),
            models.UniqueConstraint(
                fields=["merchant", "key", "bound_to"], name="one_record_per_key_and_subject"
            ),
            models.UniqueConstraint(
                fields=["merchant", "key"],
                condition=~Q(state="answered"),
                name="one_unfinished_record_per_key",
            ),
            models.CheckConstraint(
                condition=Case(
                    When(
                        state="answered",
                        then=~(Q(answer_status=None) | Q(answered_at=None) | Q(expires_at=None)),
                    ),
                    default=Q(answer_status=None, expires_at=None),
                    output_field=models.BooleanField(),
                ),
                name="only_answered_records_have_an_answer",
            ),
            models.CheckConstraint(
                condition=Q(answer_status__lt=500) & ~Q(Exact(F("answer_status"), 202)),
                name="no_stored_answer_is_a_guess",
            ),
        ]
        indexes = [
            models.Index(fields=["merchant", "subject"], name="records_about_a_subject"),
            models.Index(fields=["expires_at"], name="records_by_expiry"),
            models.Index(
                fields=["sent_key"], condition=~Q(sent_key=""), name="records_by_sent_key"
            ),
        ]

    def __str__(self) -> str:
        return f"{self.key} ({self.state})"


class Arrival(models.Model):
    """A logged request whose key or subject was already in use.

    A key's first request is stored in its `IdempotencyRecord`, so it is never lost.
    `idempotency.request_log` writes these rows shortly after the response is sent.
    """

    id = models.BigAutoField(primary_key=True)
    merchant = models.CharField(max_length=64)
    key = models.CharField(max_length=255)
    route = models.CharField(max_length=100, blank=True, default="", db_default="")
    subject = models.CharField(max_length=64)
    actor = models.CharField(max_length=255)
    request_id = models.CharField(max_length=128)
    traceparent = models.CharField(max_length=128, blank=True, default="")
    fingerprint = models.CharField(max_length=64, blank=True, default="")
    outcome = models.CharField(max_length=40)
    arrived_at = models.DateTimeField()
    sent_key = models.CharField(max_length=255, blank=True, default="", db_default="")
    platform = models.CharField(max_length=600, blank=True, default="", db_default="")

    class Meta:
        indexes = [
            models.Index(fields=["merchant", "key", "arrived_at"], name="arrivals_for_a_key"),
            models.Index(fields=["merchant", "subject"], name="arrivals_about_a_subject"),
            models.Index(fields=["arrived_at"], name="arrivals_by_time"),
            models.Index(fields=["request_id"], name="arrivals_of_a_request"),
            models.Index(
                fields=["sent_key"], condition=~Q(sent_key=""), name="arrivals_by_sent_key"
            ),
        ]

    def __str__(self) -> str:
        return f"{self.key} {self.outcome}"


# A payload with this key is delivered first. A topic of its own would be dropped by older workers.
URGENT = "urgent"


class OutboxEvent(QuickInit):
    """An event to deliver, written in the same transaction as the change that it reports.

    `event_id` is stable across deliveries. `sequence` numbers the events of one subject, so that a
    receiver can order them. A worker leases the row until `lease_until`. `attempts` is incremented
    in the same commit, and is that worker's fencing token. `parked_at` marks a dead-lettered event.
    """

    id = models.BigAutoField(primary_key=True)
    event_id = models.CharField(max_length=40)
    topic = models.CharField(max_length=64)
    merchant = models.CharField(max_length=64)
    subject = models.CharField(max_length=64)
    sequence = models.PositiveIntegerField()
    payload = models.JSONField()
    traceparent = models.CharField(max_length=128, blank=True, default="")
    created_at = models.DateTimeField(db_default=Now())
    due_at = models.DateTimeField()
    attempts = models.PositiveIntegerField(default=0)
    lease_until = models.DateTimeField(null=True)
    delivered_at = models.DateTimeField(null=True)
    parked_at = models.DateTimeField(null=True)
    last_error = models.TextField(blank=True, default="")

    class Meta:
        verbose_name = "outbox event"
        constraints = [
            models.UniqueConstraint(fields=["event_id"], name="one_row_per_event"),
            models.UniqueConstraint(
                fields=["subject", "sequence"], name="one_event_per_subject_and_sequence"
            ),
            models.CheckConstraint(
                condition=Q(delivered_at__isnull=True) | Q(parked_at__isnull=True),
                name="delivered_or_parked_not_both",
            ),
            models.CheckConstraint(
                condition=Q(lease_until__isnull=True) | Q(attempts__gt=0),
                name="a_lease_counts_as_an_attempt",
            ),
        ]
        indexes = [
            # Keeps merchant events (`sync.*`) separate, so that workers do not scan them.
            models.Index(
                ExpressionWrapper(~Q(topic__startswith="sync."), models.BooleanField()),
                F("due_at"),
                F("id"),
                name="events_to_claim",
                condition=Q(delivered_at__isnull=True, parked_at__isnull=True),
            ),
            models.Index(
                fields=["due_at", "id"],
                name="urgent_events_to_claim",
                condition=Q(
                    delivered_at__isnull=True, parked_at__isnull=True, payload__has_key=URGENT
                ),
            ),
            models.Index(
                fields=["parked_at"],
                name="events_parked",
                condition=Q(parked_at__isnull=False),
            ),
            # Merchant events are read in order, not leased individually.
            models.Index(
                fields=["merchant", "id"],
                condition=Q(topic__startswith="sync.", delivered_at__isnull=True),
                name="events_to_number",
            ),
        ]

    def __str__(self) -> str:
        return f"{self.topic} {self.event_id}"
