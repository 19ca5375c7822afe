"""Merchants' balance transactions, as reported by their providers."""

from __future__ import annotations

from datetime import timedelta

from django.db import models
from django.db.models import Q
from django.db.models.functions import Now

from orders.models.merchants import merchant_foreign_key


class BalanceTransaction(models.Model):
    """One change to a merchant's balance, copied from the provider's report.

    Amounts are in minor units of `currency`, which can differ from the sale's currency. `gross` is
    positive if the merchant receives money, and `net` is `gross` less `fee`.

    Rows are immutable except for `payout`, the provider's id of the payout that included the
    transaction, which is set once it is known. A payout's own rows refer to that payout until a
    later one includes them. An unknown `livemode` or fee can also be set once. A payout that
    Sarvex calculated changes with its fees.
    """

    class Kind(models.TextChoices):
        CHARGE = "charge"
        REFUND = "refund"
        DISPUTE = "dispute"
        FEE = "fee"
        PAYOUT = "payout"
        OTHER = "other"

    id = models.BigAutoField(primary_key=True)
    merchant = merchant_foreign_key("balance_transactions")
    handler = models.CharField(max_length=40)
    reference = models.CharField(max_length=255)
    kind = models.CharField(max_length=10, choices=Kind)
    category = models.CharField(max_length=64)  # the provider's own category name
    gross = models.BigIntegerField()
    fee = models.BigIntegerField()
    fee_tax = models.BigIntegerField()
    is_fee_known = models.BooleanField(default=True, db_default=True)
    net = models.BigIntegerField()
    currency = models.CharField(max_length=3)
    source = models.CharField(max_length=255, blank=True)
    payment = models.CharField(max_length=255, blank=True)
    payout = models.CharField(max_length=255, blank=True, default="")
    # The mode of the account that reported it; null if unknown.
    livemode = models.BooleanField(null=True)
    made_at = models.DateTimeField()
    available_at = models.DateTimeField()
    read_at = models.DateTimeField(db_default=Now())

    class Meta:
        constraints = [
            models.UniqueConstraint(
                fields=["merchant", "handler", "reference"], name="one_row_per_balance_transaction"
            ),
        ]
        indexes = [
            models.Index(fields=["merchant", "made_at", "id"], name="balance_by_time"),
            models.Index(fields=["payment"], condition=~Q(payment=""), name="balance_by_payment"),
            models.Index(
                fields=["merchant", "made_at"],
                condition=Q(kind="payout", payout=""),
                name="payouts_to_read",
            ),
            models.Index(
                fields=["merchant", "made_at"], condition=Q(is_fee_known=False), name="fees_to_read"
            ),
        ]

    def __str__(self) -> str:
        return f"{self.reference} ({self.kind})"


class BalanceReading(models.Model):
    """The progress of importing a merchant's balance transactions from one provider.

    The import is complete from `begins_at` to `read_until`, and the next batch is due at `due_at`.
    `step` is the time span of a batch. `error` is the reason why the last batch failed.

    Days without fees are read again at `fees_due_at`, backwards from `fees_before`. `fee_error`
    is the reason why fees were still missing.
    """

    id = models.BigAutoField(primary_key=True)
    merchant = merchant_foreign_key("balance_readings")
    handler = models.CharField(max_length=40)
    begins_at = models.DateTimeField()
    read_until = models.DateTimeField()
    step = models.DurationField(default=timedelta(days=1))
    due_at = models.DateTimeField()
    error = models.CharField(max_length=500, blank=True, default="")
    fees_due_at = models.DateTimeField(null=True)
    fees_before = models.DateTimeField(null=True)
    fee_error = models.CharField(max_length=500, blank=True, default="", db_default="")

    class Meta:
        constraints = [
            models.UniqueConstraint(
                fields=["merchant", "handler"], name="one_balance_reading_per_merchant_and_provider"
            ),
        ]

    def __str__(self) -> str:
        return f"{self.merchant_id} at {self.handler} until {self.read_until}"
