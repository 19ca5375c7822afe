"""Orphan charges: payments of ours at a provider whose operation this database has lost."""

from __future__ import annotations

from datetime import timedelta

from django.db import models
from django.db.models import Q, QuerySet
from django.db.models.functions import Now

from orders.models.checkouts import CheckoutSession
from orders.models.merchants import Merchant
from orders.models.operations import Operation

# What the provider's clock and the database's may differ by.
CLOCK_SLACK = timedelta(hours=1)


class OrphanCharge(models.Model):
    """A charge that the provider has, sent by an operation that is not here.

    That happens when the database has lost its last commits. The charge holds its checkout,
    whatever key comes, until its own request or a person has made its order (`operation`), or a
    person has released it. It counts as released, too, once that order's money was given up and
    the checkout can be bought again: its own request never buys twice. `operation_name`,
    `planned_order_id`, `request_digits` and `checkout_session_id` are what it was sent with, as the
    provider tells it; they may name no row of ours. `amount` is in minor units of `currency`;
    `made_at` is the provider's time.
    """

    id = models.BigAutoField(primary_key=True)
    merchant = models.ForeignKey(
        Merchant, on_delete=models.PROTECT, related_name="orphan_charges", db_index=False
    )
    handler = models.CharField(max_length=40)
    reference = models.CharField(max_length=255)
    operation_name = models.CharField(max_length=64)
    planned_order_id = models.CharField(max_length=64, blank=True, default="")
    request_digits = models.CharField(max_length=64, blank=True, default="")
    checkout_session_id = models.CharField(max_length=64, blank=True, default="")
    # Of the merchant's own order that it was for; empty also for charges of before.
    shop_order_digits = models.CharField(max_length=64, blank=True, default="", db_default="")
    amount = models.BigIntegerField()
    currency = models.CharField(max_length=3)
    made_at = models.DateTimeField()
    found_at = models.DateTimeField(db_default=Now())
    # The operation of ours that stands for the charge since its order was made.
    operation = models.ForeignKey(
        Operation, on_delete=models.PROTECT, related_name="orphan_charges", null=True
    )
    released_at = models.DateTimeField(null=True)

    class Meta:
        constraints = [
            models.UniqueConstraint(
                fields=["merchant", "handler", "reference"], name="one_row_per_orphan_charge"
            ),
            models.CheckConstraint(
                condition=Q(operation__isnull=True) | Q(released_at__isnull=True),
                name="released_orphan_charges_have_no_operation",
            ),
        ]
        indexes = [
            models.Index(
                fields=["merchant", "found_at"],
                condition=Q(operation__isnull=True),
                name="orphan_charges_without_order",
            ),
        ]

    def __str__(self) -> str:
        return self.reference

    @classmethod
    def without_order(cls) -> QuerySet[OrphanCharge]:
        """Return the charges whose order was not made again, and perhaps never will be."""
        return cls.objects.filter(operation=None)

    @classmethod
    def held(cls) -> QuerySet[OrphanCharge]:
        """Return the charges that hold their checkouts."""
        return cls.without_order().filter(released_at=None)

    @classmethod
    def without_request(cls) -> QuerySet[OrphanCharge]:
        """Return the charges that no retry has restored: held, released or recovered by staff."""
        return cls.objects.filter(Q(operation=None) | Q(operation__actor__startswith="staff:"))

    @classmethod
    def named(cls, merchant_id: str, names: set[str]) -> QuerySet[OrphanCharge]:
        """Return the charges whose lost checkout, order or operation had one of the names."""
        names = names - {""}
        is_named = Q(checkout_session_id__in=names) | Q(planned_order_id__in=names)
        is_named |= Q(operation_name__in=names)
        return cls.objects.filter(is_named, merchant_id=merchant_id)

    @classmethod
    def holds(cls, checkout: CheckoutSession) -> bool:
        """Whether a lost charge for the checkout keeps others from paying for it."""
        orphans = cls.held().filter(merchant_id=checkout.merchant_id)
        return orphans.filter(checkout_session_id=checkout.id).exists()

    @classmethod
    def held_for(cls, checkout: CheckoutSession) -> QuerySet[OrphanCharge]:
        """Return the held charges that may have paid for a checkout.

        Charges from before they named their checkout may be for any of their amount that was there.
        One whose checkout was lost, too, is known by the merchant's order that both are for.
        """
        is_for = Q(checkout_session_id=checkout.id) | Q(
            checkout_session_id="",
            amount=checkout.amount_total,
            currency=checkout.currency,
            made_at__gte=checkout.created_at - CLOCK_SLACK,
        )
        takes_one = checkout.merchant.order_payments == Merchant.OrderPayments.ONE
        if takes_one and checkout.shop_order_digits:
            is_for |= Q(shop_order_digits=checkout.shop_order_digits)
        return cls.held().filter(is_for, merchant_id=checkout.merchant_id)

    @property
    def is_held(self) -> bool:
        """Whether it still waits for its order, or for a person."""
        return self.operation_id is None and self.released_at is None
