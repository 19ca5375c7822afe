"""Beneficiaries, and the payouts that agents make to them."""

from __future__ import annotations

import uuid6
from django.db import models

from orders.models.mandates import Mandate
from orders.models.merchants import Merchant


def new_beneficiary_id() -> str:
    """Return an id that sorts by creation time."""
    return f"ben_{uuid6.uuid7().hex}"


def new_payout_id() -> str:
    """Return an id that sorts by creation time."""
    return f"pyt_{uuid6.uuid7().hex}"


class Beneficiary(models.Model):
    """A saved recipient of payouts. Its destination never changes once it is set."""

    class Status(models.TextChoices):
        PENDING = "pending"
        ACTIVE = "active"
        FAILED = "failed"
        INDETERMINATE = "indeterminate"

    id = models.CharField(primary_key=True, max_length=40)
    merchant = models.ForeignKey(
        Merchant, on_delete=models.PROTECT, related_name="beneficiaries", db_index=False
    )
    handler = models.CharField(max_length=40)
    name = models.CharField(max_length=200)
    destination = models.CharField(max_length=255, blank=True, default="")
    status = models.CharField(max_length=20, choices=Status, default=Status.PENDING)
    created_by = models.CharField(max_length=255)
    created_at = models.DateTimeField()
    updated_at = models.DateTimeField()
    event_sequence = models.PositiveIntegerField(default=0)

    class Meta:
        verbose_name_plural = "beneficiaries"
        indexes = [models.Index(fields=["merchant", "-id"], name="beneficiaries_by_time")]

    def __str__(self) -> str:
        return self.id

    @property
    def currency(self) -> str:
        """The currency of its operations, which move no money."""
        return self.merchant.currency


class Payout(models.Model):
    """One payment to a beneficiary under a mandate. Each attempt to send it is an operation."""

    class Status(models.TextChoices):
        PENDING = "pending"
        PAID = "paid"
        FAILED = "failed"
        CANCELLED = "cancelled"
        INDETERMINATE = "indeterminate"

    id = models.CharField(primary_key=True, max_length=40)
    merchant = models.ForeignKey(
        Merchant, on_delete=models.PROTECT, related_name="payouts", db_index=False
    )
    mandate = models.ForeignKey(Mandate, on_delete=models.PROTECT, related_name="payouts")
    beneficiary = models.ForeignKey(Beneficiary, on_delete=models.PROTECT, related_name="payouts")
    amount = models.BigIntegerField()
    amount_returned = models.BigIntegerField(default=0)
    currency = models.CharField(max_length=3)
    # The caller's name for what is being paid, such as an invoice number.
    reference = models.CharField(max_length=255)
    status = models.CharField(max_length=20, choices=Status, default=Status.PENDING)
    created_by = models.CharField(max_length=255)
    created_at = models.DateTimeField()
    updated_at = models.DateTimeField()
    event_sequence = models.PositiveIntegerField(default=0)

    class Meta:
        indexes = [models.Index(fields=["merchant", "-id"], name="payouts_by_time")]

    def __str__(self) -> str:
        return self.id
