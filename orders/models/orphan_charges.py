"""Orphan charges: Sarvex payments at a provider whose operation was lost from the database."""

from __future__ import annotations

from datetime import timedelta

from django.db import models
from django.db.models import Q, QuerySet
from django.db.models.functions import Now

from orders.models.checkouts import CheckoutSession
from orders.models.merchants import Merchant, merchant_foreign_key
from orders.models.operations import Operation
from orders.models.restores import Revocation

# The tolerated clock skew between the provider and the database.
MAX_CLOCK_SKEW = timedelta(hours=1)
# The prefix of internal keys, used when a charge's own key is lost or has a final response.
RECOVERY_KEY_PREFIX = "sarvex:taken-up:"
IS_RECOVERED = Q(operation__idempotency_key__startswith=RECOVERY_KEY_PREFIX)


class OrphanCharge(models.Model):
    """A charge that exists at the provider but has no operation in the database.

    This happens when the database loses its latest commits. The charge blocks new payments for its
    checkout, under any idempotency key, until `after_restore`, a user or a retry of the original
    request recovers its order (`operation`), or a user releases it. It also counts as released once
    that order's authorisation is released and the checkout reopens, so that no retry pays twice.

    `operation_name`, `planned_order_id`, `request_digits` and `checkout_session_id` come from the
    charge's metadata at the provider, and may refer to rows that no longer exist. `amount` is in
    minor units of `currency`. `made_at` uses the provider's clock.
    """

    id = models.BigAutoField(primary_key=True)
    merchant = merchant_foreign_key("orphan_charges")
    handler = models.CharField(max_length=40)
    reference = models.CharField(max_length=255)
    operation_name = models.CharField(max_length=64)
    planned_order_id = models.CharField(max_length=64, blank=True, default="")
    request_digits = models.CharField(max_length=64, blank=True, default="")
    checkout_session_id = models.CharField(max_length=64, blank=True, default="")
    # See `CheckoutSession.merchant_order_digest`. Also empty for charges that predate this field.
    shop_order_digits = models.CharField(max_length=64, blank=True, default="", db_default="")
    amount = models.BigIntegerField()
    currency = models.CharField(max_length=3)
    made_at = models.DateTimeField()
    found_at = models.DateTimeField(db_default=Now())
    # The operation that represents the charge once its order is recovered.
    operation = models.ForeignKey(
        Operation, on_delete=models.PROTECT, related_name="orphan_charges", null=True
    )
    released_at = models.DateTimeField(null=True)
    # Its order may have shipped in the lost period, so it is held until a user has checked it.
    needs_check = models.BooleanField(default=False, db_default=False)
    # For the merchant: where its order came from and what is unknown, or why it has no order.
    note = models.TextField(blank=True, default="", db_default="")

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
        """Return the charges with no recovered order, including released ones."""
        return cls.objects.filter(operation=None)

    @classmethod
    def held(cls) -> QuerySet[OrphanCharge]:
        """Return the charges that block their checkouts."""
        return cls.without_order().filter(released_at=None)

    @classmethod
    def without_request(cls) -> QuerySet[OrphanCharge]:
        """Return the charges that no retry has restored: held, released or `recovered`."""
        return cls.objects.filter(Q(operation=None) | IS_RECOVERED)

    @classmethod
    def recovered(cls) -> QuerySet[OrphanCharge]:
        """Return the charges that were recovered without their request, under an internal key."""
        return cls.objects.filter(IS_RECOVERED)

    @classmethod
    def named(cls, merchant_id: str, names: set[str]) -> QuerySet[OrphanCharge]:
        """Return the charges whose lost checkout, order or operation id is in `names`."""
        names = names - {""}
        matches = Q(checkout_session_id__in=names) | Q(planned_order_id__in=names)
        matches |= Q(operation_name__in=names)
        return cls.objects.filter(matches, merchant_id=merchant_id)

    @classmethod
    def holds(cls, checkout: CheckoutSession) -> bool:
        """Whether an orphan charge for this checkout blocks other payments for it."""
        orphans = cls.held().filter(merchant_id=checkout.merchant_id)
        return orphans.filter(checkout_session_id=checkout.id).exists()

    @classmethod
    def held_for(cls, checkout: CheckoutSession) -> QuerySet[OrphanCharge]:
        """Return the charges that may have paid for a checkout, and have no order in it.

        Older charges carry no checkout id, so they match any checkout of the same amount that
        existed at the time. A charge whose checkout was also lost is matched by its merchant order,
        even once it has an order of its own, if that lacks the merchant's id.
        """
        matches = Q(checkout_session_id=checkout.id) | Q(
            checkout_session_id="",
            amount=checkout.amount_total,
            currency=checkout.currency,
            made_at__gte=checkout.created_at - MAX_CLOCK_SKEW,
        )
        allows_one_payment = checkout.merchant.order_payments == Merchant.OrderPayments.ONE
        is_held = Q(operation=None, released_at=None)
        matches &= is_held
        if allows_one_payment and checkout.merchant_order_digest:
            lacks_id = Q(operation__checkout__pays_merchant_order=None) & IS_RECOVERED
            lacks_id &= ~Q(checkout_session_id=checkout.id)
            lacks_id &= ~Q(operation__order__payment_status__in=["refunded", "voided"])
            matches |= Q(shop_order_digits=checkout.merchant_order_digest) & (is_held | lacks_id)
        return cls.objects.filter(matches, merchant_id=checkout.merchant_id)

    @property
    def is_held(self) -> bool:
        """Whether the charge is neither recovered nor released."""
        return self.operation_id is None and self.released_at is None

    def is_buyer_erased(self) -> bool:
        """Whether the revocation log has an erasure that covers the charge's checkout."""
        ids = [self.checkout_session_id]
        names = Q(details__contains={"own": ids}) | Q(details__contains={"shared": ids})
        entries = Revocation.objects.filter(kind="erase_buyer", merchant_id=self.merchant_id)
        return entries.filter(names).exists()
