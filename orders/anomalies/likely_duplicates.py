"""Orders that look like one purchase made twice: same buyer, goods and price within a day."""

from __future__ import annotations

from datetime import datetime, timedelta
from typing import Any

from django.db.models import Case, Exists, F, OuterRef, Q, QuerySet, Value, When, Window
from django.db.models.fields.json import KT
from django.db.models.functions import Coalesce, Lag, Lower
from django.db.models.lookups import Exact

from orders.anomalies.anomaly_kinds import LIKELY_DUPLICATE
from orders.anomalies.double_charge_rules import STILL_COMPARED
from orders.base.inline import Inline
from orders.models import (
    CheckoutSession,
    ExternalMovement,
    Finding,
    IntendedRepeat,
    Operation,
    Order,
    OrphanCharge,
)
from orders.models.buyers import BuyerEmail

MONEY_IS_BACK = (Order.Status.CANCELLED, Order.Status.REFUNDED)
# Whose dispute is open may have the money back, and was charged all the same.
_MAY_BE_WON = Exists(
    ExternalMovement.objects.filter(
        order=OuterRef("pk"),
        kind=ExternalMovement.Kind.DISPUTE,
        status=ExternalMovement.Status.OPEN,
    )
)
# Reserved or taken, and neither sent nor taken back in full for good.
MONEY_IS_THERE = (
    Q(payment_status=Order.Payment.AUTHORIZED)
    | Q(amount_captured__gt=F("amount_refunded") + F("amount_disputed"))
    | (Q(amount_disputed__gt=0, amount_captured__gt=F("amount_refunded")) & Q(_MAY_BE_WON))
)
# A store numbers a new order, so such an order never pays for an earlier one. A merchant's own
# `merchant_order_id` can refer to an order in its current store, but not in a former one.
NUMBERED_BY_MERCHANT = Q(metadata__has_key="merchant_order_id") & ~Q(metadata__merchant_order_id="")
IN_CURRENT_STORE = Q(store_order__store=F("merchant__store"))
_PURCHASE = Coalesce(Case(When(NUMBERED_BY_MERCHANT, then="merchant_order_id")), "id")
DAY = timedelta(days=1)
_COMPARED = ("currency", "amount_total", "buyer", "line_items", "created_at")


# Whose money is, or may be, with the merchant.
_STANDING = (
    Order.objects.exclude(status__in=MONEY_IS_BACK)
    .exclude(payment_status=Order.Payment.REFUNDED)  # after it was shipped
    .exclude(amount_total=0)
    .annotate(email=BuyerEmail("buyer"), purchase=_PURCHASE)
    .exclude(email=None)
)


def repeated_purchases(*, since: datetime) -> QuerySet[Order]:
    """Return the orders that repeat a purchase of the 24 hours before; both are after `since`.

    Each has the one before it as `before_id`, `before_key`, `before_at`, `before_checkout_id`.

    The orders are put beside their like by one sort, so that this costs what the orders of that
    time cost, whether there are duplicates among them or none.
    """
    return _repeats_among(_STANDING.filter(created_at__gt=since))


def repeated_lately(*, since: datetime) -> QuerySet[Order]:
    """Return the orders after `since` that repeat a purchase of the 24 hours before.

    And others of the same buyers. This costs what the purchases of those buyers cost.
    """
    latest = _STANDING.filter(created_at__gt=since)
    of_buyer = latest.filter(merchant=OuterRef("merchant"), email=OuterRef("email"))
    return _repeats_among(_STANDING.filter(Exists(of_buyer), created_at__gt=since - DAY))


def _repeats_among(orders: QuerySet[Order, Any]) -> QuerySet[Order]:
    window: dict[str, Any] = {
        "partition_by": ["merchant_id", "currency", "amount_total", "email", "line_items"],
        "order_by": ["created_at", "id"],
    }
    return (
        orders.annotate(
            before_at=Window(Lag("created_at"), **window),
            before_key=Window(Lag("idempotency_key"), **window),
            before_id=Window(Lag("id"), **window),
            before_checkout_id=Window(Lag("checkout_id"), **window),
            before_purchase=Window(Lag(_PURCHASE), **window),
        )
        .filter(before_at__gt=F("created_at") - DAY)
        .exclude(before_key=F("idempotency_key"))
        # Those stand out as payments for one order.
        .exclude(before_purchase=F("purchase"))
        # What is sorted is kept small.
        .only("merchant", "checkout", "idempotency_key", "status", *_COMPARED)
    )


def known_repeats() -> QuerySet[Finding]:
    """Return the findings of likely duplicates that need a person, of which both still stand."""
    findings = Finding.still_open().filter(kind=Inline(LIKELY_DUPLICATE))
    return findings.annotate(before_id=KT("evidence__order_ids__0")).filter(
        Exists(_STANDING.filter(pk=OuterRef("subject"))),
        Exists(_STANDING.filter(pk=OuterRef("before_id"))),
    )


def paying_for(merchant_id: str, merchant_order_id: str) -> QuerySet[Order]:
    """Return the orders by which money is there for one order of the merchant's own shop."""
    orders = Order.objects.filter(merchant_id=merchant_id, merchant_order_id=merchant_order_id)
    is_paid_again = Exists(
        orders.filter(NUMBERED_BY_MERCHANT, created_at__gt=OuterRef("created_at"))
    )
    is_same_order = NUMBERED_BY_MERCHANT | (IN_CURRENT_STORE & Q(is_paid_again))
    return orders.filter(MONEY_IS_THERE, is_same_order).order_by("created_at", "id")


def is_money_back(order: Order) -> bool:
    """Whether nothing is left of an order's money. A refund that was made may fail later."""
    if order.provider_differs or order.amount_refunded < order.amount_captured:
        return False
    if order.status in MONEY_IS_BACK:
        return True
    # One that was shipped stays so; what the bank has not confirmed may come back.
    on_its_way = ExternalMovement.on_their_way(order).exists()
    return order.payment_status == Order.Payment.REFUNDED and not on_its_way


def looking_like(order: Order) -> QuerySet[Order]:
    """Return the other orders that look like the same purchase, a day before or after it."""
    if not order.buyer.get("email"):
        return Order.objects.none()
    return (
        Order.objects.filter(
            Exact(BuyerEmail("buyer"), Lower(Value(order.buyer["email"]))),
            merchant_id=order.merchant_id,
            amount_total=order.amount_total,
            currency=order.currency,
            line_items=order.line_items,
            created_at__gt=order.created_at - DAY,
            created_at__lt=order.created_at + DAY,
        )
        .exclude(idempotency_key=order.idempotency_key)
        .order_by("created_at", "id")
    )


def intended_repeats_of(checkout_id: str) -> dict[str, IntendedRepeat]:
    """Return what people have said was meant beside a purchase, by the other purchase's id."""
    repeats = IntendedRepeat.objects.filter(Q(first=checkout_id) | Q(second=checkout_id))
    return {
        repeat.second_id if repeat.first_id == checkout_id else repeat.first_id: repeat
        for repeat in repeats
    }


def unsettled_like(order: Order) -> list[Operation]:
    """Return the charges for what looks like the same purchase that may have moved money.

    The outcome of some is not known. Others were reported by the provider after they had ended,
    and have no order. The tries of the order's own checkout are left out: its verdict has them.
    """
    email = str(order.buyer.get("email") or "").lower()
    if not email:
        return []
    charges = Operation.objects.filter(
        merchant_id=order.merchant_id,
        type=Operation.Type.CHARGE,
        amount=order.amount_total,
        currency=order.currency,
        created_at__gt=order.created_at - DAY,
        created_at__lt=order.created_at + DAY,
    ).exclude(idempotency_key=order.idempotency_key)
    charges = charges.exclude(checkout_id=order.checkout_id)
    # One statement for each of the indexes that hold so few.
    unsettled = (
        charges.filter(status=Inline(Operation.Status.SUBMITTING)),
        charges.filter(status=Inline(Operation.Status.INDETERMINATE)),
        charges.exclude(contradicted_by=Inline("")) & Operation.stray_charges(),
    )
    same = {
        charge.id: charge
        for rows in unsettled
        for charge in rows.select_related("checkout")
        if str(charge.buyer.get("email") or "").lower() == email
        and charge.checkout.line_items == order.line_items
    }
    return list(same.values())


def lost_like(order: Order) -> list[OrphanCharge]:
    """Return the charges that may be for the same purchase, and whose own the database has lost.

    Whom a payment named is lost with it, and so may be the basket.
    """
    charges = OrphanCharge.held().filter(
        merchant_id=order.merchant_id,
        amount=order.amount_total,
        currency=order.currency,
        made_at__gt=order.created_at - DAY,
        made_at__lt=order.created_at + DAY,
    )
    orphans = list(charges.exclude(checkout_session_id=order.checkout_id).order_by("made_at", "id"))
    baskets = CheckoutSession.objects.in_bulk([charge.checkout_session_id for charge in orphans])
    return [
        charge for charge in orphans if _may_be_like(order, baskets.get(charge.checkout_session_id))
    ]


def _may_be_like(order: Order, basket: CheckoutSession | None) -> bool:
    if basket is None:
        return True
    email = str(order.buyer.get("email") or "").lower()
    is_buyer = str(basket.buyer.get("email") or email).lower() == email
    return is_buyer and basket.line_items == order.line_items


def doubt_about(
    order: Order, money: str, *, is_alone: bool, unsettled: list[Operation] | None = None
) -> str:
    """Return why nobody knows what else the buyer has paid for, or nothing."""
    unsettled = unsettled_like(order) if unsettled is None else unsettled
    if operations := [charge for charge in unsettled if not charge.is_waiting]:
        return (
            f"Not known yet: {order.buyer['email']} asked for the same goods for {money} under"
            f" another key within 24 hours, and whether operation {operations[0].id} moved money"
            " for it is not settled."
        )
    if charges := lost_like(order):
        return (
            f"Not known yet: the provider took {money} within 24 hours as {charges[0].reference},"
            " too, and the database has lost that purchase. It may be the same buyer's."
        )
    return STILL_COMPARED if is_alone and order.merchant.restored_since is not None else ""
