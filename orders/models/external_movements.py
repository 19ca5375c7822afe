"""External movements: money that went back without our having sent it."""

from __future__ import annotations

from datetime import datetime

from django.db import models
from django.db.models import Q, QuerySet
from django.db.models.functions import Now

from orders.models.merchants import Merchant
from orders.models.operations import Operation
from orders.models.orders import Order


class ExternalMovement(models.Model):
    """A refund made at the provider's own desk, or a dispute, as the provider tells it now.

    It counts against what may still be refunded, and never sends money. `amount` is in minor
    units of `currency`, and whatever the provider tells, nothing and less included. `overlaps`
    says that a person should look: a refund of ours was there for the same money when it came, or
    it has no place in the order's figures. `operation` names a refund of ours that it turned out
    to be, and then it counts there instead. `operation_name` and `request_digits` are what a refund
    of ours was sent with whose operation this database has lost. `trace_reference` is by what the
    buyer's bank finds a refund, and `answer_due_at` until when a dispute can be answered, while it
    waits for an answer.
    """

    class Kind(models.TextChoices):
        """Who took the money back."""

        REFUND = "refund"  # somebody at the merchant, elsewhere
        DISPUTE = "dispute"  # the buyer's bank

    class Status(models.TextChoices):
        """The movement's state at the provider."""

        PENDING = "pending"
        SUCCEEDED = "succeeded"
        FAILED = "failed"
        INQUIRY = "inquiry"
        OPEN = "open"
        WON = "won"  # by the merchant: the money is there again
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
    # When a refund was made, by the provider's clock; `created_at` is when Sarvex learnt of it.
    made_at = models.DateTimeField(null=True)
    # When Sarvex first saw that a dispute had taken the money.
    withdrawn_at = models.DateTimeField(null=True)
    # The provider's code or text for a failed refund.
    failure_reason = models.CharField(max_length=100, blank=True, default="", db_default="")
    # An undecided dispute awaits no response from the merchant.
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
        """Return the refunds of its amount that came from elsewhere since it was first asked for.

        Both times are the database's.
        """
        refunds = cls.objects.filter(order=refund.order_id, kind=cls.Kind.REFUND, operation=None)
        return refunds.exclude(status=cls.Status.FAILED).filter(
            amount=refund.amount, created_at__gte=refund.record.first_seen_at
        )

    @classmethod
    def lost_refunds(cls, order: Order) -> QuerySet[ExternalMovement]:
        """Return the refunds of ours whose operation the database has lost, and nobody took up."""
        refunds = cls.objects.filter(order=order, kind=cls.Kind.REFUND, operation=None)
        return refunds.exclude(operation_name="").exclude(status=cls.Status.FAILED)

    @classmethod
    def on_their_way(cls, order: Order) -> QuerySet[ExternalMovement]:
        """Return the refunds from elsewhere that the bank has not confirmed: they may come back."""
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
        """Whether the money is gone, or held."""
        return self.operation_id is None and self.status in self.COUNTED

    def counts_in(self, currency: str) -> bool:
        """Whether it has a place in the figures of an order in this currency.

        What is told in another currency, or to have moved nothing or less, has none; it stands out
        for a person instead.
        """
        return self.counts and self.currency == currency and self.amount > 0
