"""Orders: authorised or captured purchases, whose status only moves forward."""

from __future__ import annotations

from collections.abc import Callable
from datetime import datetime
from hashlib import sha256
from typing import Any, cast

from django.contrib.postgres.indexes import GinIndex
from django.contrib.postgres.search import SearchVectorField
from django.db import models
from django.db.models import Case, F, Q, Value, When
from django.db.models.functions import Least, Now
from django.db.models.lookups import GreaterThanOrEqual, IsNull
from django_fsm import FSMField, transition

from audit.quick_init import QuickInit, QuickTransitions
from orders.base.actor_names import CONNECTIONS
from orders.base.order_items import ItemRefund, Parcel, Restock
from orders.base.order_numbers import format_number
from orders.models.buyers import BuyerEmail, PostalArea, name_key, phone_key
from orders.models.checkouts import CheckoutSession
from orders.models.conditions import one_of
from orders.models.mandates import Mandate
from orders.models.merchants import merchant_foreign_key


def derive_order_id(
    *, claimed_at: datetime, merchant: str, key: str, generation: int, salt: int = 0
) -> str:
    """Derive an order id from an idempotency claim, so that every retry gets the same id.

    The id is the claim's Unix time in seconds as eight hex digits, followed by `key_digest`.
    `salt` is incremented only after a collision.
    """
    digits = key_digest(merchant=merchant, key=key, generation=generation, salt=salt)
    return f"{int(claimed_at.timestamp()) & 0xFFFFFFFF:08x}{digits}"


def key_digest(*, merchant: str, key: str, generation: int, salt: int = 0) -> str:
    """Return the time-independent part of an order id, which identifies a lost order.

    It is the first 64 bits of a SHA-256 over the arguments. Each is prefixed with its length, so
    different claims never produce the same input.
    """
    parts = [merchant, key, str(generation), *([str(salt)] if salt else [])]
    encoded = b"".join(b"%d:%s" % (len(part.encode()), part.encode()) for part in parts)
    return sha256(encoded).hexdigest()[:16]


def is_captured(order: Any) -> bool:
    """The payment is captured, or there was nothing to pay."""
    return bool(order.amount_captured > 0 or order.amount_total == 0)


def nothing_is_captured(order: Any) -> bool:
    return bool(order.amount_captured == 0)


def is_in_stock(order: Any) -> bool:
    """The merchant has not reported the items as out of stock."""
    return bool(order.stock_available)


def is_refunded_in_full(order: Any) -> bool:
    """The captured amount is fully refunded. External refunds can exceed it."""
    return bool(0 < order.amount_captured <= order.amount_refunded)


def is_paid_back(order: Any) -> bool:
    """The order is refunded in full, or it was free and all of its units are taken off."""
    if order.amount_total != 0:
        return is_refunded_in_full(order)
    removed = sum(line["quantity"] for entry in order.item_refunds or () for line in entry["lines"])
    return removed > 0 and removed >= sum(item["quantity"] for item in order.line_items)


# The prefix of `Order.provider_differs` after a failed capture.
CAPTURE_FAILED = "capture failed"
_STATUS_AFTER_CAPTURE = Case(
    When(amount_refunded__lte=0, then=Value("captured")),
    When(amount_refunded__lt=F("amount_captured"), then=Value("partially_refunded")),
    default=Value("refunded"),
)


class Order(QuickTransitions, QuickInit):
    """One purchase. Amounts are integers in minor units of `currency`.

    Transitions and their conditions read and write only this row. `orders.core.rules.transitions`
    has the error messages for transitions that are not allowed.
    """

    class Status(models.TextChoices):
        """created → confirmed → shipped; cancelled and refunded end it earlier."""

        CREATED = "created"
        CONFIRMED = "confirmed"
        SHIPPED = "shipped"
        CANCELLED = "cancelled"
        REFUNDED = "refunded"

    class Payment(models.TextChoices):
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
    merchant = merchant_foreign_key("orders")
    checkout = models.ForeignKey(CheckoutSession, on_delete=models.PROTECT, related_name="orders")
    status = FSMField(max_length=10, choices=Status, default=Status.CREATED)
    currency = models.CharField(max_length=3)
    amount_total = models.BigIntegerField()
    amount_captured = models.BigIntegerField(default=0)
    amount_refunded = models.BigIntegerField(default=0)
    amount_refund_pending = models.BigIntegerField(default=0)
    # The part of `amount_refunded` that was refunded at the provider, outside Sarvex.
    amount_refunded_externally = models.BigIntegerField(default=0, db_default=0)
    # The sum of its `OfflineRefund`s. It is not part of `amount_refunded`.
    amount_refunded_offline = models.BigIntegerField(default=0, db_default=0)
    # The amount of open and lost disputes.
    amount_disputed = models.BigIntegerField(default=0, db_default=0)
    # The provider still refunds the part of the payment that is not disputed.
    dispute_allows_refund = models.BooleanField(default=False, db_default=False)
    fraud_warning = models.CharField(
        max_length=20, choices=FraudWarning, blank=True, default="", db_default=""
    )
    # The checkout has a second payment. Stored so that order events carry it without a query.
    charged_twice = models.BooleanField(default=False, db_default=False)
    # The `livemode` of its charge. Null if that is unknown.
    livemode = models.BooleanField(null=True)
    stock_available = models.BooleanField(default=True)
    idempotency_key = models.CharField(max_length=255)
    generation = models.PositiveIntegerField()
    actor = models.CharField(max_length=255)
    merchant_order_id = models.CharField(max_length=500, null=True)  # noqa: DJ001 (null in the API)
    # From the merchant's sequence (`orders.core.order_serials`). Users see `number`.
    serial = models.BigIntegerField(null=True)
    payment_handler = models.CharField(max_length=40)
    payment_status = models.CharField(max_length=20, choices=Payment)
    payment_reference = models.CharField(max_length=255)
    line_items = models.JSONField()
    buyer = models.JSONField(default=dict)
    shipping_address = models.JSONField(null=True)
    # Read both through `orders.accounting.order_units`. Null if there are none.
    parcels: models.JSONField[list[Parcel] | None, list[Parcel] | None] = models.JSONField(
        null=True
    )
    item_refunds: models.JSONField[list[ItemRefund] | None, list[ItemRefund] | None] = (
        models.JSONField(null=True)
    )
    # Each refund's description by its id: see `accounting.refund_records`.
    refund_records = models.JSONField(null=True)
    # Units that a user put back in stock: see `accounting.line_stock`. Null if there are none.
    restocks: models.JSONField[list[Restock] | None, list[Restock] | None] = models.JSONField(
        null=True
    )
    # One count for each line, after a refund by item has failed: see `accounting.owed_units`.
    units_to_refund = models.JSONField(null=True)
    # The codes of the shipping holds from other tables, as last announced. Null if none.
    noted_holds = models.JSONField(null=True)
    # The refunds and cancellation of its store's staff: see `orders.accounting.store_changes`.
    store_changes = models.JSONField(null=True)
    # The store's lines, once its staff have changed them: see `orders.accounting.store_lines`.
    store_lines = models.JSONField(null=True)
    # Those of the newest parcel.
    carrier = models.CharField(max_length=100, null=True)  # noqa: DJ001 (null in the API)
    tracking_number = models.CharField(max_length=200, null=True)  # noqa: DJ001 (null in the API)
    metadata = models.JSONField(default=dict)
    # The search vector (`orders.search.searchable_fields`); null until the indexer writes it.
    search = SearchVectorField(null=True)
    event_sequence = models.PositiveIntegerField(default=0)
    # When the whole payment was last read from the provider, by the database's clock.
    provider_seen_at = models.DateTimeField(null=True)
    # A discrepancy found by that read that syncing cannot resolve.
    provider_differs = models.CharField(max_length=100, blank=True, default="", db_default="")
    # Copied from the charge. A foreign key constraint would needlessly take a shared lock on the
    # mandate's contended row.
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
            ("refund_order", "Can refund orders up to the support limit"),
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
                # No upper bound: a provider may have captured more than was agreed.
                condition=Q(
                    GreaterThanOrEqual(
                        Least(
                            "amount_total",
                            "amount_captured",
                            "amount_refund_pending",
                            "amount_refunded_externally",
                            "amount_disputed",
                        ),
                        0,
                    ),
                    amount_refunded__gte=F("amount_refunded_externally"),
                ),
                name="order_amounts_are_in_range",
            ),
            models.CheckConstraint(
                # Limits only Sarvex's refunds. External ones have already happened and must be
                # recorded.
                condition=Q(
                    amount_captured__gte=F("amount_refunded")
                    - F("amount_refunded_externally")
                    + F("amount_refund_pending")
                ),
                name="refunds_never_exceed_what_was_captured",
            ),
            models.CheckConstraint(
                condition=Case(
                    When(amount_captured__gt=0, then=Q(payment_status=_STATUS_AFTER_CAPTURE)),
                    When(amount_captured__lt=0, then=Q(payment_status="authorized")),
                    When(
                        amount_total=0,
                        then=one_of("payment_status", "authorized", "voided", "captured"),
                    ),
                    default=one_of("payment_status", "authorized", "voided"),
                    output_field=models.BooleanField(),
                ),
                name="payment_status_says_what_the_amounts_say",
            ),
            models.CheckConstraint(
                condition=~Q(status="cancelled") | Q(payment_status="voided"),
                name="cancelled_orders_are_voided",
            ),
            models.CheckConstraint(
                condition=~one_of("status", "confirmed", "shipped")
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
            models.Index(
                fields=["actor", "-created_at", "-id"],
                condition=Q(actor__endswith=CONNECTIONS),
                name="orders_by_connection",
            ),
            models.Index(fields=["merchant", "serial"], name="orders_by_serial"),
            models.Index(fields=["merchant", "updated_at", "id"], name="orders_by_update"),
            models.Index(fields=["payment_reference"], name="orders_by_payment_reference"),
            # Indexes for the queries in `orders.search`.
            models.Index(fields=["-created_at", "-id"], name="orders_by_time_everywhere"),
            # Omits the merchant, or PostgreSQL would choose this small index for other queries too.
            models.Index(fields=["currency"], name="orders_by_currency"),
            models.Index(
                fields=["merchant", "amount_total", "-created_at"], name="orders_by_amount"
            ),
            # Most orders are captured, so the time index is enough to list those.
            models.Index(
                fields=["merchant", "payment_status", "-created_at", "-id"],
                condition=~Q(payment_status="captured"),
                name="orders_by_payment_status",
            ),
            models.Index(
                fields=["merchant"],
                condition=Q(amount_refunded_offline__gt=0),
                name="orders_refunded_offline",
            ),
            models.Index(
                F("merchant"),
                BuyerEmail("buyer"),
                F("created_at").desc(),
                name="orders_by_email",
            ),
            models.Index(
                F("merchant"),
                PostalArea("shipping_address"),
                IsNull(BuyerEmail("buyer"), True),
                F("created_at"),
                condition=Q(shipping_address__isnull=False),
                name="orders_by_area",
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
                fields=["merchant", "-created_at", "-id"],
                condition=Q(livemode=False),
                name="test_orders_by_time",
            ),
            models.Index(
                fields=["merchant"],
                condition=~Q(provider_differs=""),
                name="orders_the_provider_has_else",
            ),
            models.Index(
                # These orders had a refund reversed, so the index stays nearly empty.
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
            models.Index(
                fields=["merchant"],
                condition=Q(noted_holds__isnull=False, status__in=["created", "confirmed"]),
                name="orders_with_noted_holds",
            ),
            # For the date filters and Totals. A payment that is captured at once is in neither.
            models.Index(
                fields=["merchant", "captured_at"],
                condition=Q(captured_at__isnull=False),
                name="orders_by_capture_time",
            ),
            models.Index(
                fields=["merchant", "created_at"],
                include=["currency", "payment_handler", "amount_total", "livemode"],
                condition=Q(payment_status="authorized"),
                name="authorised_amounts_and_modes",
            ),
            # For work queues: oldest first, across all merchants.
            models.Index(
                fields=["created_at", "id"], condition=Q(status="confirmed"), name="orders_to_ship"
            ),
            models.Index(
                fields=["created_at", "id"],
                condition=Q(payment_status="authorized"),
                name="orders_to_capture",
            ),
            models.Index(
                # Sorted by time: PostgreSQL overestimates how many rows match, and prefers an index
                # in the query's order.
                fields=["-created_at", "-id"],
                condition=Q(amount_captured__gt=F("amount_total") + F("amount_refunded")),
                name="orders_captured_beyond_total",
            ),
        ]

    def __str__(self) -> str:
        return self.id

    @property
    def number(self) -> str:
        """The display number: the store's or the merchant's own, or else Sarvex's."""
        return self.merchant_order_id or str(self.serial or self.id)

    @property
    def name(self) -> str:
        """The number as it is written in a sentence, such as #1001."""
        return self.format_number(self.number)

    @property
    def public_number(self) -> str:
        """The number for buyers and assistants. It is empty until the order's store assigns one."""
        if not self.merchant_order_id and self.merchant.store_id and hasattr(self, "store_order"):
            return ""
        return self.number

    @property
    def public_name(self) -> str:
        """The `name` for buyers. Without a number it is the id, which no other order can have."""
        return self.format_number(self.public_number) or self.id

    format_number = staticmethod(format_number)

    @property
    def is_excluded(self) -> bool:
        """Whether it is a live merchant's test order. Only a test order loads its merchant."""
        return self.livemode is False and self.merchant.excludes(self.livemode)

    @property
    def is_free(self) -> bool:
        """Whether the total is zero. Such an order has no operation, handler or payment id."""
        return self.amount_total == 0

    @property
    def amount_refundable(self) -> int:
        """The captured amount less disputes and completed, pending and offline refunds.

        A dispute blocks all refunds, unless the provider allows them for the undisputed remainder.
        """
        is_blocked = self.amount_disputed and not self.dispute_allows_refund
        return 0 if is_blocked else max(0, self.amount_undisputed - self.amount_refunded_offline)

    @property
    def amount_undisputed(self) -> int:
        """The captured amount less refunds, pending refunds, and open or lost disputes."""
        return max(0, self.amount_kept - self.amount_disputed)

    @property
    def amount_kept(self) -> int:
        """The captured amount less completed and pending refunds, ignoring disputes."""
        return max(0, self.amount_captured - self.amount_refunded - self.amount_refund_pending)

    @property
    def capture_failed(self) -> bool:
        """Whether the provider reported the capture as successful and has failed it since."""
        return self.provider_differs.startswith(CAPTURE_FAILED)

    @property
    def is_being_refunded(self) -> bool:
        """Whether the order is unshipped and refunds, even unresolved ones, cover its payment."""
        is_fully_covered = (
            self.amount_captured > 0 and self.amount_kept <= self.amount_refunded_offline
        )
        return is_fully_covered and self.status in self.UNSHIPPED

    def update_payment_status(self) -> None:
        """Derive `payment_status` from the amounts. Does nothing before a capture."""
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
        """Confirm an order that is paid and in stock."""

    @transition(field=status, source=Status.CONFIRMED, target=Status.SHIPPED)
    def ship(self, *, carrier: str | None, tracking_number: str | None) -> None:
        self.carrier, self.tracking_number = carrier, tracking_number

    @transition(
        field=status,
        source=Status.CREATED,
        target=Status.CANCELLED,
        conditions=[nothing_is_captured],
    )
    def cancel(self) -> None:
        """Cancel an order whose payment was not captured."""

    @transition(
        field=status,
        source=[Status.CREATED, Status.CONFIRMED],
        target=Status.REFUNDED,
        conditions=[is_paid_back],
    )
    def refund(self) -> None:
        """Close an unshipped order that is fully refunded."""


# The names of the transitions' conditions in responses and in the audit log.
CONDITION_NAMES: dict[Callable[[Order], bool], str] = {
    is_captured: "captured",
    is_in_stock: "stock",
    nothing_is_captured: "nothing_captured",
    is_paid_back: "all_captured_money_back",
}
_TRANSITIONS = list(cast("Any", Order._meta.get_field("status")).get_all_transitions(Order))
# Both are by target status.
PRECONDITIONS: dict[str, list[tuple[str, Callable[[Order], bool]]]] = {
    declared.target: [(CONDITION_NAMES[check], check) for check in declared.conditions or ()]
    for declared in _TRANSITIONS
}
REACHED_FROM: dict[str, list[str]] = {
    target: [declared.source for declared in _TRANSITIONS if declared.target == target]
    for target in PRECONDITIONS
}
