"""Virtual cards that a provider issues under a mandate."""

from __future__ import annotations

import uuid6
from django.db import models

from orders.models.mandates import Mandate
from orders.models.merchants import Merchant


def new_card_id() -> str:
    """Return an id that sorts by creation time."""
    return f"crd_{uuid6.uuid7().hex}"


class Card(models.Model):
    """The local copy of an issued card. Its number and security code are never stored."""

    class Status(models.TextChoices):
        PENDING = "pending"
        ACTIVE = "active"
        FROZEN = "frozen"
        CLOSED = "closed"
        EXPIRED = "expired"
        FAILED = "failed"
        FREEZE_PENDING = "freeze_pending"
        UNFREEZE_PENDING = "unfreeze_pending"
        CLOSE_PENDING = "close_pending"
        INDETERMINATE = "indeterminate"

    id = models.CharField(primary_key=True, max_length=40)
    merchant = models.ForeignKey(
        Merchant, on_delete=models.PROTECT, related_name="cards", db_index=False
    )
    mandate = models.ForeignKey(Mandate, on_delete=models.PROTECT, related_name="cards")
    handler = models.CharField(max_length=40)
    cardholder = models.CharField(max_length=255)
    currency = models.CharField(max_length=3)
    status = models.CharField(max_length=20, choices=Status, default=Status.PENDING)
    reference = models.CharField(max_length=255, blank=True, default="")
    brand = models.CharField(max_length=40, blank=True, default="")
    last4 = models.CharField(max_length=4, blank=True, default="")
    exp_month = models.PositiveSmallIntegerField(null=True)
    exp_year = models.PositiveSmallIntegerField(null=True)
    created_by = models.CharField(max_length=255)
    created_at = models.DateTimeField()
    updated_at = models.DateTimeField()
    event_sequence = models.PositiveIntegerField(default=0)

    class Meta:
        permissions = [("freeze_card", "Can freeze and close cards")]
        indexes = [models.Index(fields=["merchant", "-id"], name="cards_by_time")]

    def __str__(self) -> str:
        return self.id
