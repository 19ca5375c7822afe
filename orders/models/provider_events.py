"""Incoming provider webhooks, stored with their evidence before they are applied."""

from __future__ import annotations

from django.db import models

from orders.models.merchants import merchant_foreign_key


class ProviderEvent(models.Model):
    """A provider's event for one merchant's account. Each event is applied once.

    `evidence` holds only allow-listed fields, and `body_sha256` proves which bytes were signed.
    Until the event is applied, `pending` holds the data needed to apply it, and a worker processes
    it at `due_at`.
    """

    id = models.BigAutoField(primary_key=True)
    merchant = merchant_foreign_key("events")
    handler = models.CharField(max_length=40)
    event_id = models.CharField(max_length=255)
    type = models.CharField(max_length=100)
    reference = models.CharField(max_length=255, blank=True, default="")
    payment = models.CharField(max_length=255, blank=True, default="", db_default="")
    operation_id = models.CharField(max_length=40, blank=True, default="")
    evidence = models.JSONField(default=dict)
    body_sha256 = models.CharField(max_length=64)
    received_at = models.DateTimeField()
    processed_at = models.DateTimeField(null=True)
    effect = models.CharField(max_length=100, blank=True, default="")
    due_at = models.DateTimeField(null=True)
    pending = models.JSONField(null=True)

    class Meta:
        verbose_name = "provider event"
        constraints = [
            models.UniqueConstraint(
                fields=["merchant", "handler", "event_id"], name="one_row_per_provider_event"
            ),
        ]
        indexes = [
            models.Index(fields=["reference"], name="provider_events_by_reference"),
            models.Index(fields=["payment"], name="provider_events_by_payment"),
            models.Index(fields=["operation_id"], name="provider_events_by_operation"),
            models.Index(
                fields=["merchant", "type", "received_at"], name="provider_events_by_type"
            ),
            models.Index(
                fields=["due_at"],
                condition=models.Q(processed_at=None),
                name="provider_events_due",
            ),
        ]

    def __str__(self) -> str:
        return f"{self.type} {self.event_id}"
