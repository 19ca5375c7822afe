"""Orders: purchases whose money is taken or reserved, moving forward only."""

from __future__ import annotations

from collections.abc import Callable
from datetime import datetime
from hashlib import sha256
from typing import Any

from django.contrib.postgres.indexes import GinIndex
from django.contrib.postgres.search import SearchVectorField
from django.db import models
from django.db.models import F, Q
from django.db.models.functions import Now
from django.db.models.lookups import IsNull
from django_fsm import ConcurrentTransitionMixin, FSMField, transition

from orders.models.buyers import BuyerEmail, name_key, phone_key
from orders.models.checkouts import CheckoutSession
from orders.models.mandates import Mandate
from orders.models.merchants import Merchant


def derive_order_id(
    *, claimed_at: datetime, merchant: str, key: str, generation: int, salt: int = 0
) -> str:
    """Return the order id that belongs to a claim: the same for every retry of it.

    Eight hex digits of the claim's unix second, then those of its request. `salt` counts up only
    where an id is taken.
    """
    digits = request_digits(merchant=merchant, key=key, generation=generation, salt=salt)
    return f"{int(claimed_at.timestamp()) & 0xFFFFFFFF:08x}{digits}"


def request_digits(*, merchant: str, key: str, generation: int, salt: int = 0) -> str:
    """Return the part of an order's id that hangs on no clock, so that a lost one is recognised.

    The first 64 bits of SHA-256 over the parts, each with its length before it, so that no two
    different claims spell the same text.
    """
    parts = [merchant, key, str(generation), *([str(salt)] if salt else [])]
    spelt = b"".join(b"%d:%s" % (len(part.encode()), part.encode()) for part in parts)
    return sha256(spelt).hexdigest()[:16]


def is_captured(order: Any) -> bool:
    """The payment is captured, or there was nothing to pay."""
    return bool(order.amount_captured > 0 or order.amount_total == 0)


def nothing_is_captured(order: Any) -> bool:
    """No money has been taken."""
    return bool(order.amount_captured == 0)


def is_in_stock(order: Any) -> bool:
    """The merchant has not said that the goods are missing."""
    return bool(order.stock_available)


def all_money_is_back(order: Any) -> bool:
    """Everything that was captured has been refunded, or more by somebody else's hand."""
    return bool(0 < order.amount_captured <= order.amount_refunded)


# How `Order.provider_differs` begins after a failed capture.
CAPTURE_FAILED = "capture failed"


class Order(ConcurrentTransitionMixin, models.Model):
    """One purchase. Amounts are integers in minor units of `currency`.

    A transition sets fields of its own row and nothing else; its conditions read its own row
    only. `orders.core.rules.transitions` says in words why one is refused.
    """

    class Status(models.TextChoices):
        """created → confirmed → shipped; cancelled and refunded end it earlier."""

        CREATED = "created"
        CONFIRMED = "confirmed"
        SHIPPED = "shipped"
        CANCELLED = "cancelled"
        REFUNDED = "refunded"

    class Payment(models.TextChoices):
        """What has happened to the money."""

        AUTHORIZED = "authorized"
        CAPTURED = "captured"
        PARTIALLY_REFUNDED = "partially_refunded"
        REFUNDED = "refunded"
        VOIDED = "voided"

    class FraudWarning(models.TextChoices):
        """Why the provider suspects fraud."""

        REVIEW = "review"
        EARLY_FRAUD_WARNING = "early_fraud_warning"

    UNSHIPPED = (Status.CREATED, Status.CONFIRMED)

    id = models.CharField(primary_key=True, max_length=24, db_column="order_id")
    merchant = models.ForeignKey(
        Merchant, on_delete=models.PROTECT, related_name="orders", db_index=False
    )
    checkout = models.ForeignKey(CheckoutSession, on_delete=models.PROTECT, related_name="orders")
    status = FSMField(max_length=10, choices=Status, default=Status.CREATED)
    currency = models.CharField(max_length=3)
    amount_total = models.BigIntegerField()
    amount_captured = models.BigIntegerField(default=0)
    amount_refunded = models.BigIntegerField(default=0)
    amount_refund_pending = models.BigIntegerField(default=0)
    # Of `amount_refunded`, what went back at the provider without our having sent it.
    amount_refunded_externally = models.BigIntegerField(default=0, db_default=0)
    # The sum of its `OfflineRefund`s. It is not part of `amount_refunded`.
    amount_refunded_offline = models.BigIntegerField(default=0, db_default=0)
    # What buyers' banks have taken back, or hold until a dispute is decided.
    amount_disputed = models.BigIntegerField(default=0, db_default=0)
    # The provider still refunds the part of the payment that is not disputed.
    dispute_allows_refund = models.BooleanField(default=False, db_default=False)
    fraud_warning = models.CharField(
        max_length=20, choices=FraudWarning, blank=True, default="", db_default=""
    )
    # The checkout has a second payment. Stored so that order events carry it without a query.
    charged_twice = models.BooleanField(default=False, db_default=False)
    stock_available = models.BooleanField(default=True)
    idempotency_key = models.CharField(max_length=255)
    generation = models.PositiveIntegerField()
    actor = models.CharField(max_length=255)
    merchant_order_id = models.CharField(max_length=500, null=True)  # noqa: DJ001 (null in the API)
    payment_handler = models.CharField(max_length=40)
    payment_status = models.CharField(max_length=20, choices=Payment)
    payment_reference = models.CharField(max_length=255)
    line_items = models.JSONField()
    buyer = models.JSONField(default=dict)
    shipping_address = models.JSONField(null=True)
    carrier = models.CharField(max_length=100, null=True)  # noqa: DJ001 (null in the API)
    tracking_number = models.CharField(max_length=200, null=True)  # noqa: DJ001 (null in the API)
    metadata = models.JSONField(default=dict)
    # The search vector (`orders.search.searchable_fields`); null until the indexer writes it.
    search = SearchVectorField(null=True)
    event_sequence = models.PositiveIntegerField(default=0)
    # When the provider was last asked about the whole payment, by the database's clock.
    provider_seen_at = models.DateTimeField(null=True)
    # How the provider had the payment then, where that is not what we have and cannot become it.
    provider_differs = models.CharField(max_length=100, blank=True, default="", db_default="")
    # Copied from its charge. A constraint would share the mandate's busy row lock for nothing.
    mandate = models.ForeignKey(
        Mandate,
        on_delete=models.PROTECT,
        related_name="orders",
        null=True,
        db_index=False,
        db_constraint=False,
    )
    # When an authorised payment was captured; null if it was captured at once, or not at all.
    captured_at = models.DateTimeField(null=True)
    created_at = models.DateTimeField(db_default=Now())
    updated_at = models.DateTimeField(db_default=Now())

    class Meta:
        permissions = [
            ("refund_order", "Can refund orders up to the merchant's limit for support"),
            ("refund_order_without_limit", "Can refund orders without a limit"),
            ("capture_order", "Can capture orders"),
            ("void_order", "Can void orders"),
            ("confirm_order", "Can confirm orders"),
            ("ship_order", "Can ship orders"),
        ]
        constraints = [
            models.UniqueConstraint(
                fields=["merchant", "idempotency_key", "generation"],
                name="one_order_per_key_and_generation",
            ),
            models.UniqueConstraint(
                fields=["checkout"],
                condition=~Q(status="cancelled"),
                name="one_live_order_per_checkout",
            ),
            models.UniqueConstraint(
                fields=["merchant", "payment_handler", "payment_reference"],
                condition=Q(amount_total__gt=0),
                name="one_order_per_payment",
            ),
            models.CheckConstraint(
                # No bound above: a provider may have captured more than was agreed.
                condition=Q(
                    amount_total__gte=0,
                    amount_captured__gte=0,
                    amount_refunded__gte=0,
                    amount_refund_pending__gte=0,
                    amount_refunded_externally__gte=0,
                    amount_disputed__gte=0,
                    amount_refunded_externally__lte=F("amount_refunded"),
                ),
                name="order_amounts_are_in_range",
            ),
            models.CheckConstraint(
                # Ours alone: what others send back is a fact, and must find its place.
                condition=Q(
                    amount_captured__gte=F("amount_refunded")
                    - F("amount_refunded_externally")
                    + F("amount_refund_pending")
                ),
                name="refunds_never_exceed_what_was_captured",
            ),
            models.CheckConstraint(
                condition=Q(payment_status="authorized", amount_captured__lte=0)
                | Q(payment_status="voided", amount_captured=0)
                | Q(payment_status="captured", amount_captured__gt=0, amount_refunded__lte=0)
                | Q(payment_status="captured", amount_total=0, amount_captured=0)
                | Q(
                    payment_status="partially_refunded",
                    amount_refunded__gt=0,
                    amount_refunded__lt=F("amount_captured"),
                )
                | Q(
                    payment_status="refunded",
                    amount_captured__gt=0,
                    amount_refunded__gte=F("amount_captured"),
                ),
                name="payment_status_says_what_the_amounts_say",
            ),
            models.CheckConstraint(
                condition=~Q(status="cancelled") | Q(payment_status="voided"),
                name="cancelled_orders_are_voided",
            ),
            models.CheckConstraint(
                condition=~Q(status__in=["confirmed", "shipped"])
                | Q(amount_captured__gt=0)
                | Q(amount_total=0),
                name="confirmed_orders_are_captured",
            ),
        ]
        indexes = [
            models.Index(fields=["merchant", "-created_at", "-id"], name="orders_by_time"),
            models.Index(
                fields=["merchant", "status", "-created_at", "-id"], name="orders_by_status"
            ),
            models.Index(fields=["payment_reference"], name="orders_by_payment_reference"),
            # Indexes for the queries in `orders.search`.
            models.Index(fields=["-created_at", "-id"], name="orders_by_time_everywhere"),
            # Without the merchant: PostgreSQL would prefer so small an index for other queries too.
            models.Index(fields=["currency"], name="orders_by_currency"),
            models.Index(
                fields=["merchant", "amount_total", "-created_at"], name="orders_by_amount"
            ),
            # Most orders are captured: who lists those finds enough by their time.
            models.Index(
                fields=["merchant", "payment_status", "-created_at", "-id"],
                condition=~Q(payment_status="captured"),
                name="orders_by_payment_status",
            ),
            models.Index(
                F("merchant"),
                BuyerEmail("buyer"),
                F("created_at").desc(),
                name="orders_by_email",
            ),
            # For likely duplicates: `orders.anomalies.same_buyer`.
            *(
                models.Index(
                    F("merchant"), key, F("created_at"), condition=Q(IsNull(key, False)), name=name
                )
                for name, key in (
                    ("orders_by_buyer_name", name_key("buyer", "shipping_address")),
                    ("orders_by_buyer_phone", phone_key("buyer", "shipping_address")),
                )
            ),
            # Partial, so that a purchase neither adds to it nor has to merge its pending list.
            GinIndex(fields=["search"], condition=Q(search__isnull=False), name="orders_by_terms"),
            models.Index(
                fields=["-created_at"],
                condition=Q(search__isnull=True),
                name="orders_without_words",
            ),
            models.Index(
                fields=["merchant", "merchant_order_id"],
                condition=Q(merchant_order_id__isnull=False),
                name="orders_by_merchants_own_id",
            ),
            models.Index(
                fields=["merchant", "idempotency_key"],
                condition=Q(generation__gt=0),
                name="orders_of_recycled_keys",
            ),
            models.Index(
                fields=["merchant", "-created_at", "-id"],
                condition=Q(amount_disputed__gt=0),
                name="disputed_orders",
            ),
            models.Index(
                fields=["merchant"],
                condition=~Q(provider_differs=""),
                name="orders_the_provider_has_else",
            ),
            models.Index(
                # The refund of such an order has come back, so this index stays next to empty.
                fields=["merchant"],
                condition=Q(
                    status="refunded",
                    amount_captured__gt=F("amount_refunded") + F("amount_refund_pending"),
                ),
                name="orders_with_refunds_back",
            ),
            models.Index(
                fields=["merchant"],
                condition=Q(status="created", amount_captured__gt=0),
                name="orders_to_confirm",
            ),
            models.Index(
                fields=["merchant"],
                condition=Q(status="created", amount_total=0),
                name="free_orders_to_confirm",
            ),
            models.Index(
                fields=["merchant"],
                condition=~Q(fraud_warning="") & Q(status__in=["created", "confirmed"]),
                name="orders_with_fraud_warnings",
            ),
            # For `orders.reports.ledger`. A payment that is captured at once is in neither.
            models.Index(
                fields=["merchant", "captured_at"],
                condition=Q(captured_at__isnull=False),
                name="orders_by_capture_time",
            ),
            models.Index(
                fields=["merchant", "created_at"],
                include=["currency", "payment_handler", "amount_total"],
                condition=Q(payment_status="authorized"),
                name="authorised_amounts",
            ),
            # Oldest first, at all merchants.
            models.Index(
                fields=["created_at", "id"], condition=Q(status="confirmed"), name="orders_to_ship"
            ),
            models.Index(
                fields=["created_at", "id"],
                condition=Q(payment_status="authorized"),
                name="orders_to_capture",
            ),
            models.Index(
                # By time: PostgreSQL takes the condition for common, and prefers what is in order.
                fields=["-created_at", "-id"],
                condition=Q(amount_captured__gt=F("amount_total") + F("amount_refunded")),
                name="orders_captured_beyond_total",
            ),
        ]

    def __str__(self) -> str:
        return self.id

    @property
    def is_free(self) -> bool:
        """Whether the total is zero. Such an order has no operation, handler or payment id."""
        return self.amount_total == 0

    @property
    def amount_refundable(self) -> int:
        """What may still be sent back: captured, and not refunded, pending or paid another way.

        A dispute blocks all refunds, unless the provider allows them for the undisputed rest.
        """
        is_blocked = self.amount_disputed and not self.dispute_allows_refund
        return 0 if is_blocked else max(0, self.amount_undisputed - self.amount_refunded_offline)

    @property
    def amount_undisputed(self) -> int:
        """The captured amount less refunds, pending refunds, and open or lost disputes."""
        return max(0, self.amount_kept - self.amount_disputed)

    @property
    def amount_kept(self) -> int:
        """What was captured and is neither back nor on its way, whoever disputes it."""
        return max(0, self.amount_captured - self.amount_refunded - self.amount_refund_pending)

    @property
    def capture_failed(self) -> bool:
        """Whether the provider reported the capture as successful and has failed it since."""
        return self.provider_differs.startswith(CAPTURE_FAILED)

    @property
    def must_not_ship(self) -> bool:
        """Whether its goods would be sent for money that the buyer's bank disputes."""
        return self.amount_disputed > 0 and self.status in self.UNSHIPPED

    @property
    def is_being_refunded(self) -> bool:
        """Whether its goods would be sent while all of its money is, or may be, on its way back."""
        is_all_under_way = (
            self.amount_captured > 0 and self.amount_kept <= self.amount_refunded_offline
        )
        return is_all_under_way and self.status in self.UNSHIPPED

    def tell_payment_status(self) -> None:
        """Set the payment's status to what the amounts say, once there are any."""
        if not self.amount_captured:
            return
        if self.amount_refunded >= self.amount_captured:
            self.payment_status = self.Payment.REFUNDED
        elif self.amount_refunded:
            self.payment_status = self.Payment.PARTIALLY_REFUNDED
        else:
            self.payment_status = self.Payment.CAPTURED

    @transition(
        field=status,
        source=Status.CREATED,
        target=Status.CONFIRMED,
        conditions=[is_captured, is_in_stock],
    )
    def confirm(self) -> None:
        """The money is taken and the goods are there: the merchant stands by the order."""

    @transition(field=status, source=Status.CONFIRMED, target=Status.SHIPPED)
    def ship(self, *, carrier: str | None, tracking_number: str | None) -> None:
        """The goods are on their way."""
        self.carrier, self.tracking_number = carrier, tracking_number

    @transition(
        field=status,
        source=Status.CREATED,
        target=Status.CANCELLED,
        conditions=[nothing_is_captured],
    )
    def cancel(self) -> None:
        """The order is off, and nothing was taken."""

    @transition(
        field=status,
        source=[Status.CREATED, Status.CONFIRMED],
        target=Status.REFUNDED,
        conditions=[all_money_is_back],
    )
    def refund(self) -> None:
        """All the money is back."""


PRECONDITIONS: dict[str, list[tuple[str, Callable[[Order], bool]]]] = {
    Order.Status.CONFIRMED: [("captured", is_captured), ("stock", is_in_stock)],
    Order.Status.SHIPPED: [],
    Order.Status.CANCELLED: [("nothing_captured", nothing_is_captured)],
    Order.Status.REFUNDED: [("all_captured_money_back", all_money_is_back)],
}
