"""Orders that look like one purchase made twice: same buyer, goods and price within a day."""

from __future__ import annotations

from collections.abc import Iterable
from datetime import datetime, timedelta
from functools import cache
from typing import Any

from django.contrib.postgres.expressions import ArraySubquery
from django.db import connection
from django.db.models import (
    Case,
    Exists,
    F,
    Func,
    OuterRef,
    Q,
    QuerySet,
    Subquery,
    When,
    Window,
)
from django.db.models.fields.json import KT
from django.db.models.functions import Coalesce, Lag
from django.db.models.lookups import Exact, IsNull

from orders.anomalies.anomaly_kinds import LIKELY_DUPLICATE
from orders.anomalies.same_buyer import Identity, PaymentMethod, same_buyer
from orders.base.erased import is_known_address
from orders.base.inline import Inline, sql_of
from orders.core.mode_filters import IS_COUNTED
from orders.models import (
    ExternalMovement,
    Finding,
    IntendedRepeat,
    Order,
)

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
MONEY_IS_THERE = IS_COUNTED & (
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
MAX_MATCHES = 50  # of one order, for each indexed key and on each side of its time

# Orders whose money is, or may be, with the merchant, and is not being refunded in full.
_STANDING = (
    Order.objects.filter(IS_COUNTED)
    .exclude(status__in=MONEY_IS_BACK)
    .exclude(
        amount_captured__gt=0,
        amount_captured__lte=F("amount_refunded") + F("amount_refund_pending"),
    )
    .exclude(amount_total=0)
)


def _identity(field: Any = F) -> Identity:
    """Return an order's identity; with `OuterRef`, that of the outer query's order."""
    return Identity.of(
        buyer=field("buyer"),
        address=field("shipping_address"),
        payment_method=PaymentMethod(field("pk")),
    )


def _matches(orders: QuerySet[Order]) -> list[QuerySet[Order]]:
    """Return subqueries for the orders with the outer order's buyer, goods and price.

    There is one for each index. The caller limits their time.
    """
    alike = orders.filter(
        # `+ 0` avoids `orders_by_amount`, which would read every order of a popular price.
        Exact(F("amount_total") + 0, OuterRef("amount_total")),
        merchant=OuterRef("merchant"),
        currency=OuterRef("currency"),
        line_items__contains=OuterRef("line_items"),  # in any order
        line_items__contained_by=OuterRef("line_items"),
    ).exclude(idempotency_key=OuterRef("idempotency_key"))
    return [alike.filter(condition) for condition in same_buyer(_identity(), _identity(OuterRef))]


def _in_day_before(orders: QuerySet[Order]) -> QuerySet[Order]:
    at = OuterRef("created_at")
    return orders.filter(
        Q(created_at__lt=at) | Q(id__lt=OuterRef("id")),
        created_at__lte=at,
        created_at__gt=at - DAY,
    ).order_by("-created_at", "-id")


def _in_day_after(orders: QuerySet[Order]) -> QuerySet[Order]:
    at = OuterRef("created_at")
    return orders.filter(created_at__gte=at, created_at__lt=at + DAY).order_by("created_at", "id")


def _matching_ids(order_ids: list[str], *, standing: bool) -> dict[str, set[str]]:
    """Return the ids of each order's nearest matches, if it has any, in one query."""
    if not order_ids:
        return {}
    with connection.cursor() as cursor:
        cursor.execute(_matching_statement(standing=standing), [order_ids])
        return {order_id: set().union(*ids) for order_id, *ids in cursor.fetchall() if any(ids)}


@cache
def _matching_statement(*, standing: bool) -> str:
    orders = _STANDING if standing else Order.objects.filter(IS_COUNTED)
    arrays = [
        ArraySubquery(side(matches).values("id")[:MAX_MATCHES])
        for matches in _matches(orders)
        for side in (_in_day_before, _in_day_after)
    ]
    text = sql_of(orders.order_by().values_list("id", *arrays))
    return f"SELECT * FROM ({text}) AS purchase (id) WHERE id = ANY(%s)"  # noqa: S608 (ours)


def unresolved_duplicates(orders: Iterable[Order]) -> dict[str, list[Order]]:
    """Return each order's likely duplicates, oldest first, in at most three queries.

    A pair is resolved when either order is voided, fully refunded or being so, or when a user has
    marked it as not a duplicate. Orders without an unresolved pair are left out.
    """
    by_id = {order.id: order for order in orders if can_be_compared(order)}
    ids = _matching_ids(list(by_id), standing=True)
    if not ids:
        return {}
    others = Order.objects.defer("search").in_bulk(set().union(*ids.values()))
    checkouts = [by_id[order_id].checkout_id for order_id in ids]
    repeats = IntendedRepeat.objects.filter(Q(first__in=checkouts) | Q(second__in=checkouts))
    intended = {frozenset(pair) for pair in repeats.values_list("first_id", "second_id")}
    duplicates = {}
    for order_id, other_ids in ids.items():
        twins = [
            others[other_id]
            for other_id in other_ids
            if {by_id[order_id].checkout_id, others[other_id].checkout_id} not in intended
        ]
        if twins:
            duplicates[order_id] = sorted(twins, key=lambda twin: (twin.created_at, twin.id))
    return duplicates


def repeated_purchases(*, since: datetime, merchant_id: str | None = None) -> QuerySet[Order]:
    """Return the orders that repeat a purchase of the 24 hours before; both are after `since`.

    Each has the one before it as `before_id` and `before_checkout_id`.

    One sort for each indexed key finds the candidates, and only those are compared in full.
    """
    recent = _STANDING.filter(created_at__gt=since)
    if merchant_id is not None:
        recent = recent.filter(merchant=merchant_id)
    first, *others = (_following_their_like(recent, key) for key in _identity().indexed)
    return _repeats_among(Order.objects.filter(id__in=first.union(*others)), recent)


def _following_their_like(orders: QuerySet[Order], key: Func) -> QuerySet[Order, Any]:
    """Return the ids of orders within a day after one of the same key and price."""
    previous = Window(
        Lag("created_at"),
        partition_by=["merchant_id", "amount_total", key],
        order_by=["created_at", "id"],
    )
    rows = orders.filter(IsNull(key, False)).annotate(previous=previous)
    return rows.filter(previous__gt=F("created_at") - DAY).values("id")


def repeated_lately(*, since: datetime, merchant_id: str | None = None) -> QuerySet[Order]:
    """Return the orders after `since` that repeat a purchase of the 24 hours before.

    This costs a few index look-ups for each of those orders.
    """
    with connection.cursor() as cursor:
        cursor.execute(_repeats_statement(), {"since": since, "merchant": merchant_id})
        ids = [order_id for (order_id,) in cursor.fetchall()]
    return _repeats_among(_STANDING.filter(id__in=ids), _STANDING) if ids else Order.objects.none()


@cache
def _repeats_statement() -> str:
    repeats = _repeats_among(_STANDING, _STANDING).order_by()
    text = sql_of(repeats.values_list("id", "merchant", "created_at"))
    return (
        f"SELECT id FROM ({text}) AS purchase (id, merchant, created_at)"  # noqa: S608 (ours)
        " WHERE created_at > %(since)s AND (%(merchant)s::text IS NULL OR merchant = %(merchant)s)"
    )


class _Latest(Func):
    """A column of the latest of the orders whose ids are given; some ids can be NULL."""

    template = (
        "(SELECT latest.%(column)s FROM orders_order latest"
        " WHERE latest.order_id = ANY(ARRAY[%(expressions)s])"
        " ORDER BY latest.created_at DESC, latest.order_id DESC LIMIT 1)"
    )


def _repeats_among(orders: QuerySet[Order], earlier: QuerySet[Order]) -> QuerySet[Order]:
    # Two payments for one merchant order are an anomaly of their own.
    earlier = earlier.exclude(Exact(_PURCHASE, OuterRef("purchase")))
    nearest = [Subquery(_in_day_before(matches).values("id")[:1]) for matches in _matches(earlier)]
    return (
        orders.alias(purchase=_PURCHASE)
        .annotate(
            before_id=_Latest(*nearest, column="order_id"),
            before_checkout_id=_Latest(*nearest, column="checkout_id"),
        )
        .filter(before_id__isnull=False)
        .defer("search")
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
    ids = _matching_ids([order.id], standing=False)
    return Order.objects.filter(id__in=ids.get(order.id, ())).order_by("created_at", "id")


def refunded_for_same_order(order: Order) -> list[Order]:
    """Return other charged orders of its `merchant_order_id`, if they or it are refunded."""
    if not (order.metadata.get("merchant_order_id") and order.amount_captured):
        return []
    others = Order.objects.filter(
        IS_COUNTED,
        NUMBERED_BY_MERCHANT,
        merchant_id=order.merchant_id,
        merchant_order_id=order.merchant_order_id,
        amount_captured__gt=0,
    ).exclude(id=order.id)
    rows = others.select_related("checkout")[:MAX_MATCHES]
    return [other for other in rows if not (other.amount_kept and order.amount_kept)]


def can_be_compared(order: Order) -> bool:
    """Whether anything identifies the order's buyer."""
    has_contact = any(map(order.buyer.get, ("email", "name", "phone")))
    return has_contact or is_known_address(order.shipping_address)


def buyer_name(order: Order) -> str:
    """Return how a sentence names the order's buyer."""
    buyer, address = order.buyer, order.shipping_address or {}
    return str(buyer.get("email") or buyer.get("name") or address.get("name") or "this customer")


def intended_repeats_of(checkout_id: str) -> dict[str, IntendedRepeat]:
    """Return what people have said was meant beside a purchase, by the other purchase's id."""
    repeats = IntendedRepeat.objects.filter(Q(first=checkout_id) | Q(second=checkout_id))
    return {
        repeat.second_id if repeat.first_id == checkout_id else repeat.first_id: repeat
        for repeat in repeats
    }
