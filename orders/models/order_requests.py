"""A buyer's requests to cancel an order, to return its items or to change its address."""

from __future__ import annotations

from typing import Any

import uuid6
from django.db import models
from django.db.models import Q
from django.db.models.functions import Now
from django_fsm import ConcurrentTransitionMixin, FSMField, transition

from orders.models.merchants import merchant_foreign_key
from orders.models.orders import Order


def new_order_request_id() -> str:
    """Return an id that sorts by creation time."""
    return f"orq_{uuid6.uuid7().hex}"


class OrderRequest(ConcurrentTransitionMixin, models.Model):
    """A request and the merchant's decision. The request itself moves no money.

    `line_items` is a list of `ItemQuantity`, empty to cancel all unshipped units. Each also has the
    line's counts by then: `returned_before`, and `exchanged_before` or `removed_before`.
    `reasons` is the buyer's text, and `message` is the merchant's reply.
    `orders.core.rules.request_rules` says when a request is closed.

    A return stays pending from `approved_at` until its items arrive. `received_items` has the units
    that were accepted, if the merchant named them. `confirmed_at` is null until the buyer has
    approved the requested `shipping_address`.

    A cancellation or return with a `withdrawal` is the buyer's withdrawal from the contract. It
    always has `line_items`, shipped or not, each with the number of units that are `kept`.
    `orders.order_requests.receive_withdrawal` writes its keys.
    """

    class Type(models.TextChoices):
        CANCEL = "cancel"
        RETURN = "return"
        ADDRESS = "address"

    class Status(models.TextChoices):
        """pending → accepted or declined."""

        PENDING = "pending"
        ACCEPTED = "accepted"
        DECLINED = "declined"

    id = models.CharField(primary_key=True, max_length=40)
    merchant = merchant_foreign_key("order_requests")
    order = models.ForeignKey(
        Order, on_delete=models.PROTECT, related_name="requests", db_index=False
    )
    type = models.CharField(max_length=10, choices=Type)
    status = FSMField(max_length=10, choices=Status, default=Status.PENDING)
    line_items = models.JSONField(default=list)
    reason = models.CharField(max_length=500, blank=True, default="")
    long_reason = models.TextField(blank=True, default="", db_default="")
    requested_by = models.CharField(max_length=255)
    created_at = models.DateTimeField(db_default=Now())
    decided_by = models.CharField(max_length=255, blank=True, default="")
    decided_at = models.DateTimeField(null=True)
    message = models.CharField(max_length=500, blank=True, default="")
    approved_at = models.DateTimeField(null=True)
    received_items = models.JSONField(null=True)
    shipping_address = models.JSONField(null=True)
    confirmed_at = models.DateTimeField(null=True)
    withdrawal = models.JSONField(null=True)

    class Meta:
        constraints = [
            models.UniqueConstraint(
                fields=["order", "type"],
                condition=Q(status="pending", withdrawal__isnull=True),
                name="one_pending_ordinary_request_per_type",
            ),
        ]
        indexes = [
            models.Index(fields=["order", "created_at"], name="requests_of_an_order"),
            models.Index(
                fields=["merchant", "created_at"],
                condition=Q(status="pending"),
                name="pending_order_requests",
            ),
        ]

    def __str__(self) -> str:
        return self.id

    @property
    def statement(self) -> dict[str, Any]:
        """The `withdrawal`, which is empty for an ordinary request."""
        return self.withdrawal or {}

    @property
    def reasons(self) -> str:
        """The text of all its complaints. `reason` has only the start of a long one."""
        return self.long_reason or self.reason

    @reasons.setter
    def reasons(self, text: str) -> None:
        self.reason, self.long_reason = text[:500], text if text[500:] else ""

    @transition(field=status, source=Status.PENDING, target=Status.ACCEPTED)
    def accept(self) -> None:
        """Record the acceptance. Its refund or void is accepted in the same transaction."""

    @transition(field=status, source=Status.PENDING, target=Status.DECLINED)
    def decline(self) -> None:
        """Record that the merchant declines."""
