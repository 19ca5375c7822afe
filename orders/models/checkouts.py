"""Checkout sessions: priced carts that can be paid for at most once."""

from __future__ import annotations

from datetime import datetime
from hashlib import sha256

import orjson
import uuid6
from django.contrib.postgres.indexes import GinIndex
from django.contrib.postgres.search import SearchVectorField
from django.db import models
from django.db.models import F, Field, Func, Q, QuerySet
from django.db.models.functions import Least, Now
from django.db.models.lookups import Exact, GreaterThanOrEqual, IsNull
from django_fsm import FSMField, transition

from audit.quick_init import QuickInit, QuickTransitions
from orders.currencies import MAX_AMOUNT
from orders.models.buyers import BuyerEmail
from orders.models.conditions import one_of
from orders.models.merchants import Merchant, merchant_foreign_key


class MerchantOrderId(Func):
    """Extract `merchant_order_id` from `metadata`; NULL if it is absent."""

    template = "(%(expressions)s ->> 'merchant_order_id')"
    output_field: Field = models.TextField()


def new_checkout_id() -> str:
    """Generate a checkout id. Ids sort by creation time."""
    return f"cs_{uuid6.uuid7().hex}"


# This index condition uses no other column, so that a status change touches no index.
AWAITS_INDEXING = Q(
    Func(F("search"), template="%(expressions)s = ''::tsvector", output_field=models.BooleanField())
)


class CheckoutSession(QuickTransitions, QuickInit):
    """A priced cart and the status of its purchase.

    The price changes only if the store sets it, and only while the session is open. Amounts are
    integers in minor units of `currency`. `expired` is derived from the current time for open
    sessions; a session that is being completed does not expire.
    """

    class Status(models.TextChoices):
        """open → completing → completed; back to open if the charge fails or is released."""

        OPEN = "open"
        COMPLETING = "completing"
        COMPLETED = "completed"
        CANCELED = "canceled"
        EXPIRED = "expired"

    class Capture(models.TextChoices):
        """Whether completion captures the payment or only authorises it."""

        AUTOMATIC = "automatic"
        MANUAL = "manual"

    id = models.CharField(primary_key=True, max_length=40)
    merchant = merchant_foreign_key("checkouts")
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
    # The buyer's words to the shop. Its orders have no copy.
    note = models.TextField(blank=True, default="", db_default="")
    # The buyer's customer id at each handler's provider, for saved payment methods.
    provider_customers = models.JSONField(default=dict, db_default={})
    # Set if the store prices it: the cart and its last quote (`orders.checkouts.pricing`).
    pricing = models.JSONField(null=True)
    # Request fields that Sarvex does not use, kept so that responses can repeat them.
    client_data = models.JSONField(null=True)
    # The buyer's language tag, such as `de-AT`; "" if it is not known.
    locale = models.CharField(max_length=35, blank=True, default="", db_default="")
    # Where the buyer's page sends the buyer after paying (`orders.api.buyer.success_urls`).
    success_url = models.TextField(blank=True, default="", db_default="")
    # Buyer links with a lower version no longer work (`orders.core.buyers.buyer_links`).
    link_version = models.IntegerField(default=0, db_default=0)
    # Counts the changes to a store-priced checkout.
    version = models.IntegerField(default=0, db_default=0)
    # The number of declined charges and the time of the latest
    # (`orders.core.rules.decline_limits`).
    declines = models.IntegerField(default=0, db_default=0)
    declined_at = models.DateTimeField(null=True)
    # The mandate of each actor's last attempt to pay, or "" if unclear (`orders.checkouts.terms`).
    last_mandates = models.JSONField(null=True)
    # The checkout that its last payment was confirmed to repeat (`orders.checkouts.repeats`).
    repeat_of = models.CharField(max_length=40, blank=True, default="", db_default="")
    # The name of its order that had parcels when the authorisation lapsed. It holds later orders.
    shipped_order = models.TextField(blank=True, default="", db_default="")
    # The search vector (`orders.search.searchable_fields`), kept until there is an order.
    # It is empty while the checkout awaits indexing.
    search = SearchVectorField(null=True)
    # The merchant order that this checkout has paid or may have paid. NULL if there is none, or if
    # the merchant accepts several payments per order.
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
                condition=GreaterThanOrEqual(
                    Least("amount_subtotal", "shipping_amount", "tax_amount", "discount_amount"), 0
                ),
                name="checkout_parts_are_not_negative",
            ),
            models.CheckConstraint(
                condition=one_of("capture", "automatic", "manual"), name="checkout_capture_is_known"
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
            models.Index(
                fields=["merchant", "expires_at"],
                condition=Q(pricing__has_key="moved"),
                name="moved_checkouts",
            ),
        ]

    def __str__(self) -> str:
        return self.id

    @classmethod
    def completing_for(cls, merchant_id: str, merchant_order_id: str) -> QuerySet[CheckoutSession]:
        """Return the checkouts for a merchant order that are being completed.

        The result is unordered. Fetch all of it: with `first()`, PostgreSQL may scan every
        checkout.
        """
        condition = Exact(MerchantOrderId("metadata"), merchant_order_id)
        return cls.objects.filter(condition, merchant_id=merchant_id, status=cls.Status.COMPLETING)

    def status_at(self, now: datetime) -> str:
        """Return the effective status at `now`: an open session past `expires_at` is expired."""
        if self.status == self.Status.OPEN and now >= self.expires_at:
            return self.Status.EXPIRED
        return str(self.status)

    def set_mandate(self, actor: str, mandate_id: str) -> None:
        """Set the mandate of the actor's last attempt. The checkout must be locked."""
        if mandate_id:
            self.last_mandates = (self.last_mandates or {}) | {actor: mandate_id}

    def queue_for_indexing(self) -> None:
        """Drop the search terms. The indexer rebuilds them from the checkout and its charges."""
        self.search = ""

    @property
    def merchant_order_id(self) -> str | None:
        """The order's id in the merchant's system, if the merchant supplied one."""
        return self.metadata.get("merchant_order_id") or None

    @property
    def exclusive_order_id(self) -> str | None:
        """The merchant order id, if the merchant allows only one checkout to pay for it."""
        allows_many = self.merchant.order_payments == Merchant.OrderPayments.MANY
        return None if allows_many else self.merchant_order_id

    @property
    def merchant_order_digest(self) -> str:
        """A digest of the merchant order id, or else of the store-priced cart; empty if neither.

        The provider stores it with the payment, so it identifies the purchase after a restore.
        """
        if self.merchant_order_id is not None:
            identity = f"{self.merchant_id}:{self.merchant_order_id}".encode()  # ids have no colon
        elif self.pricing is not None:
            option = self.pricing["quote"]["shipping_option"]
            cart = [self.id, self.line_items, self.buyer, self.shipping_address, option]
            identity = orjson.dumps(cart, option=orjson.OPT_SORT_KEYS)
        else:
            return ""
        return sha256(identity).hexdigest()[:16]

    def has_other_cart_than(self, merchant_order_digest: str) -> bool:
        """Whether a payment was for this checkout after a change that the database has lost."""
        return self.pricing is not None and merchant_order_digest not in (
            "",
            self.merchant_order_digest,
        )

    @property
    def pricing_store_id(self) -> int | None:
        """The remote store that priced it; None if the catalogue or the merchant did."""
        return self.pricing["store_id"] if self.pricing else None

    @property
    def is_rebuilt(self) -> bool:
        """Whether it was rebuilt from its payment after a restore. Such a one was never open."""
        return self.expires_at == self.created_at

    @property
    def is_merchant_owned(self) -> bool:
        """Whether it is for the merchant's own order or customer, so no agent may change it."""
        return bool(self.merchant_order_id or self.provider_customers or self.link_creator)

    @property
    def link_creator(self) -> str:
        """The manager in whose name a payment link is paid; empty for any other checkout."""
        return str((self.pricing or {}).get("link_creator", ""))

    @property
    def is_agents_cart(self) -> bool:
        """Whether an agent began it, and not the merchant's server or staff."""
        pricing = self.pricing or {}
        return bool(
            pricing.get("by_agent") or (pricing.get("agent") and not pricing.get("is_shared"))
        )

    def belongs_to_other_agent(self, actor: str) -> bool:
        """Whether `actor` is an agent, and another one has created or changed the cart."""
        agent = self.pricing["agent"] if self.pricing else ""
        return actor.startswith("agent:") and agent not in ("", actor)

    @property
    def skus(self) -> list[str]:
        """Each line item's SKU; empty for an item without one."""
        return [item.get("sku", "") for item in self.line_items]

    def provider_metadata(self, request_digest: str) -> dict[str, str]:
        """Return the metadata that the provider stores with each of the checkout's operations.

        It is sent along with the operation's own identifiers, and lets Sarvex recognise the
        operation if the database has lost its rows.
        """
        shop_order = self.merchant_order_digest
        return {
            "sarvex_checkout": self.id,
            "sarvex_request": request_digest,
            **({"sarvex_shop_order": shop_order} if shop_order else {}),
        }

    @transition(field=status, source=Status.OPEN, target=Status.COMPLETING)
    def begin(self) -> None:
        """Mark the session as completing, before its charge is submitted."""

    @transition(field=status, source=Status.COMPLETING, target=Status.COMPLETED)
    def complete(self) -> None:
        """Record that the charge succeeded and the order exists."""
        self.search = None  # the order has its own search vector

    @transition(field=status, source=[Status.COMPLETING, Status.COMPLETED], target=Status.OPEN)
    def reopen(self) -> None:
        """Reopen after the charge definitely failed or the provider released it."""
        self.pays_merchant_order = None

    @transition(field=status, source=Status.OPEN, target=Status.CANCELED)
    def cancel(self) -> None:
        """Close an open session so that it cannot be paid."""
