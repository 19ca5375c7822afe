"""Refunds and disputes that originate outside Sarvex."""

from __future__ import annotations

from datetime import datetime

from django.db import models
from django.db.models import Q, QuerySet
from django.db.models.functions import Now

from orders.models.merchants import Merchant
from orders.models.operations import Operation
from orders.models.orders import Order


class ExternalMovement(models.Model):
    """A dashboard refund or a dispute, as the provider last reported it.

    It reduces the refundable amount and never causes Sarvex to send money.

    - `amount` is in minor units of `currency`. It is stored as reported, even if zero or negative.
    - `overlaps` flags the row for review: a Sarvex refund already covered the same money, or the
      row cannot be counted in the order's amounts.
    - `operation` is set if this turns out to be a Sarvex refund. The amount then counts on that
      operation instead.
    - `operation_name` and `request_digits` are the metadata of a Sarvex refund whose operation was
      lost from the database.
    - `trace_reference` lets the buyer's bank trace a refund.
    - `answer_due_at` is the deadline of a dispute that awaits a response.
    """

    class Kind(models.TextChoices):
        REFUND = "refund"  # made by the merchant outside Sarvex
        DISPUTE = "dispute"  # opened by the buyer's bank

    class Status(models.TextChoices):
        """The state at the provider."""

        PENDING = "pending"
        SUCCEEDED = "succeeded"
        FAILED = "failed"
        INQUIRY = "inquiry"
        OPEN = "open"
        WON = "won"  # the merchant won and has the funds again
        LOST = "lost"

    COUNTED = (Status.PENDING, Status.SUCCEEDED, Status.OPEN, Status.LOST)

    id = models.BigAutoField(primary_key=True)
    merchant = models.ForeignKey(
        Merchant, on_delete=models.PROTECT, related_name="external_movements"
    )
    order = models.ForeignKey(
        Order, on_delete=models.PROTECT, related_name="external_movements", db_index=False
    )
    operation = models.ForeignKey(
        Operation, on_delete=models.PROTECT, related_name="external_movements", null=True
    )
    kind = models.CharField(max_length=10, choices=Kind)
    handler = models.CharField(max_length=40)
    reference = models.CharField(max_length=255)
    amount = models.BigIntegerField()
    currency = models.CharField(max_length=3)
    status = models.CharField(max_length=10, choices=Status)
    reason = models.CharField(max_length=100, blank=True, default="")
    overlaps = models.BooleanField(default=False)
    operation_name = models.CharField(max_length=64, blank=True, default="", db_default="")
    request_digits = models.CharField(max_length=64, blank=True, default="", db_default="")
    trace_reference = models.CharField(max_length=100, blank=True, default="", db_default="")
    pending_reason = models.CharField(max_length=64, blank=True, default="", db_default="")
    answer_due_at = models.DateTimeField(null=True)
    # When it was made or opened, by the provider's clock; `created_at` is when Sarvex learnt of it.
    made_at = models.DateTimeField(null=True)
    # When Sarvex first saw that a dispute had withdrawn the funds.
    withdrawn_at = models.DateTimeField(null=True)
    # The provider's code or text for a failed refund.
    failure_reason = models.CharField(max_length=100, blank=True, default="", db_default="")
    # True if an undecided dispute needs no response from the merchant.
    is_under_review = models.BooleanField(default=False, db_default=False)
    created_at = models.DateTimeField(db_default=Now())
    updated_at = models.DateTimeField(db_default=Now())

    class Meta:
        constraints = [
            models.UniqueConstraint(
                fields=["order", "kind", "handler", "reference"],
                name="one_row_per_movement_of_an_order",
            ),
            models.CheckConstraint(
                condition=Q(kind="refund", status__in=["pending", "succeeded", "failed"])
                | Q(kind="dispute", status__in=["inquiry", "open", "won", "lost"]),
                name="external_movements_end_as_their_kind_does",
            ),
        ]
        indexes = [
            models.Index(
                fields=["merchant"], condition=Q(overlaps=True), name="overlapping_movements"
            ),
            models.Index(fields=["reference"], name="movements_by_reference"),
            models.Index(fields=["amount", "merchant"], name="movements_by_amount"),
            models.Index(
                fields=["trace_reference"],
                condition=~Q(trace_reference=""),
                name="movements_by_bank_reference",
            ),
            models.Index(
                fields=["request_digits"],
                condition=~Q(request_digits=""),
                name="movements_by_request",
            ),
            models.Index(
                fields=["merchant", "status"],
                condition=Q(status__in=["open", "inquiry", "failed", "pending"]),
                name="movements_to_act_on",
            ),
        ]

    def __str__(self) -> str:
        return f"{self.reference} ({self.kind} {self.status})"

    @classmethod
    def made_instead_of(cls, refund: Operation) -> QuerySet[ExternalMovement]:
        """Return external refunds of the same amount, recorded since `refund` was first requested.

        Both timestamps come from the database's clock.
        """
        refunds = cls.objects.filter(order=refund.order_id, kind=cls.Kind.REFUND, operation=None)
        return refunds.exclude(status=cls.Status.FAILED).filter(
            amount=refund.amount, created_at__gte=refund.record.first_seen_at
        )

    @classmethod
    def lost_refunds(cls, order: Order) -> QuerySet[ExternalMovement]:
        """Return Sarvex refunds whose operation was lost from the database and not recovered."""
        refunds = cls.objects.filter(order=order, kind=cls.Kind.REFUND, operation=None)
        return refunds.exclude(operation_name="").exclude(status=cls.Status.FAILED)

    @classmethod
    def pending_refunds(cls, order: Order) -> QuerySet[ExternalMovement]:
        """Return external refunds that the bank has not confirmed, and that can still fail."""
        return cls.objects.filter(order=order, operation=None, status=cls.Status.PENDING)

    @property
    def is_undecided(self) -> bool:
        """Whether it is an open inquiry or dispute."""
        return self.status in (self.Status.INQUIRY, self.Status.OPEN)

    @property
    def response_due_at(self) -> datetime | None:
        """The deadline of a dispute that still needs a response."""
        return self.answer_due_at if self.is_undecided and not self.is_under_review else None

    @property
    def counts(self) -> bool:
        """Whether the funds are withdrawn or held, and no operation accounts for them."""
        return self.operation_id is None and self.status in self.COUNTED

    def counts_in(self, currency: str) -> bool:
        """Whether the row counts towards the amounts of an order in this currency.

        A row in another currency, or with a zero or negative amount, is flagged for review instead.
        """
        return self.counts and self.currency == currency and self.amount > 0
