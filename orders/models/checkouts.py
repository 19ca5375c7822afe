"""Checkout sessions: priced baskets that are completed once, or not at all."""

from __future__ import annotations

from datetime import datetime
from hashlib import sha256

import orjson
import uuid6
from django.contrib.postgres.indexes import GinIndex
from django.contrib.postgres.search import SearchVectorField
from django.db import models
from django.db.models import F, Field, Func, Q, QuerySet
from django.db.models.functions import Now
from django.db.models.lookups import Exact, IsNull
from django_fsm import ConcurrentTransitionMixin, FSMField, transition

from orders.currencies import MAX_AMOUNT
from orders.models.buyers import BuyerEmail
from orders.models.merchants import Merchant


class MerchantOrderId(Func):
    """The merchant's own id of the purchase, out of `metadata`; NULL where there is none."""

    template = "(%(expressions)s ->> 'merchant_order_id')"
    output_field: Field = models.TextField()  # type: ignore[type-arg]


def new_checkout_id() -> str:
    """Name a checkout; names sort by the time at which they were made."""
    return f"cs_{uuid6.uuid7().hex}"


# It names no other column: a change of status must remain an update that touches no index.
AWAITS_INDEXING = Q(
    Func(F("search"), template="%(expressions)s = ''::tsvector", output_field=models.BooleanField())
)


class CheckoutSession(ConcurrentTransitionMixin, models.Model):
    """A priced basket, and how far its purchase has come.

    The price changes only if the store sets it, and only while the session is open. Amounts are
    integers in minor units of `currency`. `expired` follows from the clock as long as nobody
    completes the session; a session that is being completed does not expire.
    """

    class Status(models.TextChoices):
        """open → completing → completed; back to open when nothing is charged, or no longer."""

        OPEN = "open"
        COMPLETING = "completing"
        COMPLETED = "completed"
        CANCELED = "canceled"
        EXPIRED = "expired"

    class Capture(models.TextChoices):
        """Whether completing takes the money or only reserves it."""

        AUTOMATIC = "automatic"
        MANUAL = "manual"

    # What changes when it begins or opens again.
    MOVING = ("status", "pays_merchant_order")

    id = models.CharField(primary_key=True, max_length=40)
    merchant = models.ForeignKey(
        Merchant, on_delete=models.PROTECT, related_name="checkouts", db_index=False
    )
    status = FSMField(max_length=10, choices=Status, default=Status.OPEN)
    currency = models.CharField(max_length=3)
    capture = models.CharField(max_length=10, choices=Capture, default=Capture.AUTOMATIC)
    line_items = models.JSONField()
    amount_subtotal = models.BigIntegerField()
    shipping_amount = models.BigIntegerField(default=0)
    tax_amount = models.BigIntegerField(default=0)
    discount_amount = models.BigIntegerField(default=0)
    amount_total = models.BigIntegerField()
    buyer = models.JSONField(default=dict)
    shipping_address = models.JSONField(null=True)
    metadata = models.JSONField(default=dict)
    # The buyer's customer id at each handler's provider, for saved payment methods.
    provider_customers = models.JSONField(default=dict, db_default={})
    # Set if the store prices it: the cart and its last quote (`orders.checkouts.pricing`).
    pricing = models.JSONField(null=True)
    # Request fields that Sarvex does not use, kept so that responses can repeat them.
    client_data = models.JSONField(null=True)
    # Counts the changes to a store-priced checkout.
    version = models.IntegerField(default=0, db_default=0)
    # How many of its charges were declined, and when the last was
    # (`orders.core.rules.decline_limits`).
    declines = models.IntegerField(default=0, db_default=0)
    declined_at = models.DateTimeField(null=True)
    # The search vector (`orders.search.searchable_fields`), kept until there is an order.
    # It is empty while the checkout awaits indexing.
    search = SearchVectorField(null=True)
    # The merchant's own order that money of this checkout is, or may be, there for; empty where
    # there is none, and for merchants that take many payments for one order.
    pays_merchant_order = models.CharField(max_length=500, null=True)  # noqa: DJ001 (null is none)
    expires_at = models.DateTimeField()
    created_at = models.DateTimeField(db_default=Now())

    class Meta:
        constraints = [
            models.UniqueConstraint(
                fields=["merchant", "pays_merchant_order"],
                condition=Q(pays_merchant_order__isnull=False),
                name="one_paid_checkout_per_merchant_order",
            ),
            models.CheckConstraint(
                condition=Q(amount_total__gte=0, amount_total__lte=MAX_AMOUNT),
                name="checkout_total_is_chargeable",
            ),
            models.CheckConstraint(
                condition=Q(
                    amount_total=F("amount_subtotal")
                    + F("shipping_amount")
                    + F("tax_amount")
                    - F("discount_amount")
                ),
                name="checkout_total_is_the_sum_of_its_parts",
            ),
            models.CheckConstraint(
                condition=Q(
                    amount_subtotal__gte=0,
                    shipping_amount__gte=0,
                    tax_amount__gte=0,
                    discount_amount__gte=0,
                ),
                name="checkout_parts_are_not_negative",
            ),
            models.CheckConstraint(
                condition=Q(capture__in=["automatic", "manual"]), name="checkout_capture_is_known"
            ),
        ]
        indexes = [
            models.Index(fields=["merchant", "-created_at", "-id"], name="checkouts_by_time"),
            models.Index(
                F("merchant"),
                BuyerEmail("buyer"),
                F("created_at").desc(),
                name="checkouts_by_email",
            ),
            models.Index(
                F("merchant"),
                MerchantOrderId("metadata"),
                condition=Q(IsNull(MerchantOrderId("metadata"), False)),
                name="checkouts_by_merchants_own_id",
            ),
            GinIndex(
                fields=["search"], condition=Q(search__isnull=False), name="checkouts_by_words"
            ),
            models.Index(
                fields=["-created_at"], condition=AWAITS_INDEXING, name="checkouts_without_words"
            ),
        ]

    def __str__(self) -> str:
        return self.id

    @classmethod
    def being_paid_for(cls, merchant_id: str, merchant_order_id: str) -> QuerySet[CheckoutSession]:
        """Return the checkouts that are being paid for, with this order id of the shop's own.

        In no order, and to be read whole: to find the first one, PostgreSQL may walk through all.
        """
        condition = Exact(MerchantOrderId("metadata"), merchant_order_id)
        return cls.objects.filter(condition, merchant_id=merchant_id, status=cls.Status.COMPLETING)

    def status_at(self, now: datetime) -> str:
        """Return the status as the clock has it: an open session past its time is expired."""
        if self.status == self.Status.OPEN and now >= self.expires_at:
            return self.Status.EXPIRED
        return str(self.status)

    def queue_for_indexing(self) -> None:
        """Drop the search terms. The indexer rebuilds them from the checkout and its charges."""
        self.search = ""

    @property
    def merchant_order_id(self) -> str | None:
        """The merchant's own name for what is bought, if it gave one."""
        return self.metadata.get("merchant_order_id") or None

    @property
    def exclusive_order_id(self) -> str | None:
        """The merchant's own order that no other checkout may pay for beside this one, if any."""
        takes_many = self.merchant.order_payments == Merchant.OrderPayments.MANY
        return None if takes_many else self.merchant_order_id

    @property
    def shop_order_digits(self) -> str:
        """A digest that a payment carries of the merchant's own order, or else of its cart.

        After a restore it shows what a payment was for. Empty if there is neither.
        """
        if self.merchant_order_id is not None:
            name = f"{self.merchant_id}:{self.merchant_order_id}".encode()  # ids have no colon
        elif self.pricing is not None:
            option = self.pricing["quote"]["shipping_option"]
            cart = [self.id, self.line_items, self.buyer, self.shipping_address, option]
            name = orjson.dumps(cart, option=orjson.OPT_SORT_KEYS)
        else:
            return ""
        return sha256(name).hexdigest()[:16]

    def has_other_cart_than(self, shop_order_digits: str) -> bool:
        """Whether a payment was for this checkout after a change that the database has lost."""
        return self.pricing is not None and shop_order_digits not in ("", self.shop_order_digits)

    @property
    def pricing_store_id(self) -> int | None:
        """The remote store that priced it; None if the catalogue or the merchant did."""
        return self.pricing["store_id"] if self.pricing else None

    @property
    def is_merchants_own(self) -> bool:
        """Whether it is for the merchant's own order or customer, so no agent may change it."""
        return bool(self.merchant_order_id or self.provider_customers)

    def belongs_to_other_agent_than(self, actor: str) -> bool:
        """Whether `actor` is an agent, and another one has created or changed the cart."""
        agent = self.pricing["agent"] if self.pricing else ""
        return actor.startswith("agent:") and agent not in ("", actor)

    @property
    def skus(self) -> list[str]:
        """Each line item's SKU; empty for an item without one."""
        return [item.get("sku", "") for item in self.line_items]

    def provider_metadata(self, request_digits: str) -> dict[str, str]:
        """Return what a provider keeps with a movement of the checkout's money, besides its names.

        By it the movement is recognised where the database has lost its rows.
        """
        shop_order = self.shop_order_digits
        return {
            "sarvex_checkout": self.id,
            "sarvex_request": request_digits,
            **({"sarvex_shop_order": shop_order} if shop_order else {}),
        }

    @transition(field=status, source=Status.OPEN, target=Status.COMPLETING)
    def begin(self) -> None:
        """A charge for the session is about to be sent."""

    @transition(field=status, source=Status.COMPLETING, target=Status.COMPLETED)
    def complete(self) -> None:
        """The charge is made, and its order stands."""
        self.search = None  # the order has its own

    @transition(field=status, source=[Status.COMPLETING, Status.COMPLETED], target=Status.OPEN)
    def reopen(self) -> None:
        """The charge is known not to have been made, or was given up by the provider."""
        self.pays_merchant_order = None

    @transition(field=status, source=Status.OPEN, target=Status.CANCELED)
    def cancel(self) -> None:
        """Nobody will buy this."""
