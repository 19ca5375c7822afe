"""Each merchant's event stream, with gapless sequence numbers."""

from __future__ import annotations

from datetime import timedelta

from django.db import models
from django.db.models import Q
from django.db.models.functions import Now

from audit.quick_init import QuickInit
from orders.models.merchants import Merchant, merchant_foreign_key

# The retention period of events and their delivery history.
EVENT_RETENTION = timedelta(days=30)


class MerchantEventStream(models.Model):
    """A merchant's last event number. Lock this row before numbering new events.

    The database advances `last_sequence` as events are inserted, and rejects inserts that skip or
    repeat a number (`merchant_events_have_no_gap`).
    """

    merchant = models.OneToOneField(
        Merchant, on_delete=models.PROTECT, primary_key=True, related_name="event_stream"
    )
    last_sequence = models.PositiveBigIntegerField(default=0)

    def __str__(self) -> str:
        return f"{self.merchant_id}: {self.last_sequence}"


class MerchantEvent(QuickInit):
    """An event published to a merchant. `body` is the exact payload that is signed and sent.

    `event_id` is the outbox event's id and the `webhook-id` of every delivery. Rows are immutable
    and are kept for 30 days. A test event has no sequence and belongs to no stream.
    """

    id = models.BigAutoField(primary_key=True)
    merchant = merchant_foreign_key("merchant_events")
    sequence = models.PositiveBigIntegerField(null=True)
    event_id = models.CharField(max_length=40)
    type = models.CharField(max_length=64)
    body = models.TextField()
    traceparent = models.CharField(max_length=128, blank=True, default="")
    created_at = models.DateTimeField(db_default=Now())

    class Meta:
        verbose_name = "merchant event"
        constraints = [
            models.UniqueConstraint(fields=["event_id"], name="one_merchant_event_per_event"),
            models.CheckConstraint(
                condition=Q(sequence__isnull=False) | Q(type="webhook.test"),
                name="only_test_events_have_no_sequence",
            ),
        ]
        indexes = [
            models.Index(fields=["merchant", "sequence"], name="merchant_events_in_order"),
            models.Index(fields=["created_at"], name="merchant_events_by_time"),
        ]

    def __str__(self) -> str:
        return f"{self.type} {self.event_id}"
