"""Apply the repeat rule to orders, for the shipping hold.

Their buyer is only inferred from contact details, so the prices must be equal too.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from datetime import datetime
from functools import cache

from django.contrib.postgres.expressions import ArraySubquery
from django.db.models import Exists, F, Func, JSONField, OuterRef, Q, QuerySet, TextField, Value
from django.db.models.fields.json import KT
from django.db.models.lookups import Exact, IsNull

from idempotency.statements import fetch_all
from orders.anomalies.anomaly_kinds import LIKELY_DUPLICATE
from orders.anomalies.matching_orders import (
    ACTIVE_ORDERS,
    DAY,
    NUMBERED_BY_MERCHANT,
    REVERSED_STATUSES,
    Earlier,
    matches_of,
    order_identity,
    repeats_after,
    repeats_within,
)
from orders.anomalies.same_buyer import same_buyer
from orders.base.erased import is_known_address
from orders.base.inline import Inline, sql_of
from orders.core.buyers.compared_purchases import read_compared
from orders.core.mode_filters import IS_COUNTED
from orders.core.rules.repeat_rules import are_duplicates, why_intended
from orders.models import (
    ExternalMovement,
    Finding,
    IntendedRepeat,
    Order,
)
from orders.search.merchant_scope import is_among

# An open dispute may have returned the money, but the buyer was still charged.
_MAY_BE_WON = Exists(
    ExternalMovement.objects.filter(
        order=OuterRef("pk"),
        kind=ExternalMovement.Kind.DISPUTE,
        status=ExternalMovement.Status.OPEN,
    )
)
# Authorised or captured, and not permanently returned in full by refunds or disputes.
HOLDS_FUNDS = IS_COUNTED & (
    Q(payment_status=Order.Payment.AUTHORIZED)
    | Q(amount_captured__gt=F("amount_refunded") + F("amount_disputed"))
    | (Q(amount_disputed__gt=0, amount_captured__gt=F("amount_refunded")) & Q(_MAY_BE_WON))
)
IN_CURRENT_STORE = Q(store_order__store=F("merchant__store"))
MAX_MATCHES = 50  # per order, indexed key and direction in time


def _matches(orders: QuerySet[Order]) -> list[QuerySet[Order]]:
    """Return subqueries for the orders with the outer order's buyer, goods and price.

    There is one for each index. The caller limits their time.
    """
    similar = orders.filter(
        # `+ 0` avoids `orders_by_amount`, which would read every order of a popular price.
        Exact(F("amount_total") + 0, OuterRef("amount_total")),
        merchant=OuterRef("merchant"),
        currency=OuterRef("currency"),
        line_items__contains=OuterRef("line_items"),  # in any order
        line_items__contained_by=OuterRef("line_items"),
    ).exclude(idempotency_key=OuterRef("idempotency_key"))
    conditions = same_buyer(order_identity(), order_identity(OuterRef))
    return [similar.filter(condition) for condition in conditions]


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


def _matching_ids(order_ids: list[str], *, active_only: bool) -> dict[str, set[str]]:
    """Return the ids of each order's nearest matches, if it has any, in one query."""
    if not order_ids:
        return {}
    if active_only and len(order_ids) > 1:
        return matches_of(order_ids, limit=MAX_MATCHES)
    rows = fetch_all(_matching_statement(active_only=active_only), [order_ids])
    matches = {order_id: set().union(*ids) for order_id, *ids in rows if any(ids)}
    if any(MAX_MATCHES in map(len, ids) for _, *ids in rows):  # those may all be gifts to others
        statement = _matching_statement(active_only=active_only, same_street=True)
        for order_id, *ids in fetch_all(statement, [order_ids]):
            matches[order_id].update(*ids)
    return matches


@cache
def _matching_statement(*, active_only: bool, same_street: bool = False) -> str:
    orders = others = ACTIVE_ORDERS if active_only else Order.objects.filter(IS_COUNTED)
    if same_street:
        street = order_identity().street
        others = orders.filter(Exact(street, order_identity(OuterRef).street))
        orders = orders.filter(IsNull(street, False))
    arrays = [
        ArraySubquery(side(matches).values("id")[:MAX_MATCHES])
        for matches in _matches(others)
        for side in (_in_day_before, _in_day_after)
    ]
    text = sql_of(orders.order_by().values_list("id", *arrays))
    return f"SELECT * FROM ({text}) AS purchase (id) WHERE id = ANY(%s)"  # noqa: S608 (no input)


def unresolved_duplicates(orders: Iterable[Order]) -> dict[str, list[Order]]:
    """Return each order's likely duplicates, oldest first, in a few queries.

    A pair is resolved when either order is voided, fully refunded (even if pending), or a user has
    marked it as not a duplicate. Orders without an unresolved pair are left out.
    """
    by_id = {order.id: order for order in orders if can_be_compared(order)}
    ids = _matching_ids(list(by_id), active_only=True)
    if not ids:
        return {}
    rows = Order.objects.filter(is_among("id", set().union(*ids.values()))).defer("search")
    others = {other.id: other for other in rows}
    checkouts = [by_id[order_id].checkout_id for order_id in ids]
    repeats = IntendedRepeat.objects.filter(
        is_among("first", checkouts) | is_among("second", checkouts)
    )
    intended = {frozenset(pair) for pair in repeats.values_list("first_id", "second_id")}
    duplicates, purchases = {}, read_compared({*ids, *others})
    for order_id, other_ids in ids.items():
        matches = [
            others[other_id]
            for other_id in other_ids
            if {by_id[order_id].checkout_id, others[other_id].checkout_id} not in intended
            and are_duplicates(purchases[order_id], purchases[other_id])
        ]
        if matches:
            duplicates[order_id] = sorted(matches, key=lambda match: (match.created_at, match.id))
    return duplicates


def repeated_purchases(*, since: datetime, merchant_id: str | None = None) -> QuerySet[Order]:
    """Return the orders that repeat a purchase of the 24 hours before; both are after `since`.

    Each is annotated with its earlier match as `before_id` and `before_checkout_id`.
    """
    return with_earlier_match(repeats_within(since=since, merchant_id=merchant_id))


def recent_repeats(*, since: datetime, merchant_id: str | None = None) -> QuerySet[Order]:
    """Return the orders after `since` that repeat a purchase of the 24 hours before."""
    return with_earlier_match(repeats_after(since=since, merchant_id=merchant_id))


def with_earlier_match(repeats: Mapping[str, Earlier]) -> QuerySet[Order]:
    """Annotate these orders with their earlier match: `before_id` and `before_checkout_id`."""
    columns = {
        "before_id": {order_id: each.order_id for order_id, each in repeats.items()},
        "before_checkout_id": {order_id: each.checkout_id for order_id, each in repeats.items()},
    }
    rows = Order.objects.filter(is_among("id", repeats)).defer("search")
    return rows.annotate(
        **{name: _Field(Value(by_id, JSONField()), "id") for name, by_id in columns.items()}
    )


class _Field(Func):
    """Extract a JSON field as text."""

    template = "(%(expressions)s)"
    arg_joiner = "::jsonb ->> "
    output_field = TextField()


def known_repeats() -> QuerySet[Finding]:
    """Return the open likely-duplicate findings whose orders are both still in effect."""
    findings = Finding.still_open().filter(kind=Inline(LIKELY_DUPLICATE))
    return findings.annotate(before_id=KT("evidence__order_ids__0")).filter(
        Exists(ACTIVE_ORDERS.filter(pk=OuterRef("subject"))),
        Exists(ACTIVE_ORDERS.filter(pk=OuterRef("before_id"))),
    )


def paid_orders_for(merchant_id: str, merchant_order_id: str) -> QuerySet[Order]:
    """Return the orders that hold a payment for one `merchant_order_id`."""
    orders = Order.objects.filter(merchant_id=merchant_id, merchant_order_id=merchant_order_id)
    is_paid_again = Exists(
        orders.filter(NUMBERED_BY_MERCHANT, created_at__gt=OuterRef("created_at"))
    )
    is_same_order = NUMBERED_BY_MERCHANT | (IN_CURRENT_STORE & Q(is_paid_again))
    return orders.filter(HOLDS_FUNDS, is_same_order).order_by("created_at", "id")


def is_fully_returned(order: Order) -> bool:
    """Whether the whole payment has been returned. A completed refund can still fail later."""
    if order.provider_differs or order.amount_refunded < order.amount_captured:
        return False
    if order.status in REVERSED_STATUSES:
        return True
    # A shipped order keeps its status when refunded, and a pending refund can still fail.
    is_pending = ExternalMovement.pending_refunds(order).exists()
    return order.payment_status == Order.Payment.REFUNDED and not is_pending


def similar_orders(order: Order) -> QuerySet[Order]:
    """Return the other orders that look like the same purchase, a day before or after it."""
    ids = _matching_ids([order.id], active_only=False)
    return Order.objects.filter(id__in=ids.get(order.id, ())).order_by("created_at", "id")


def separate_purchases(order: Order, ids: Sequence[str]) -> dict[str, str]:
    """Return why some of these similar purchases are not the order's duplicates, by their ids."""
    purchases = read_compared([order.id, *ids] if ids else [])
    reasons = {key: why_intended(purchases[order.id], purchases[key]) for key in ids}
    return {key: reason for key, reason in reasons.items() if reason}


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
    """Return the buyer's label for use in messages."""
    buyer, address = order.buyer, order.shipping_address or {}
    return str(buyer.get("email") or buyer.get("name") or address.get("name") or "this customer")


def intended_repeats_of(checkout_id: str) -> dict[str, IntendedRepeat]:
    """Return a purchase's confirmed repeats, by the other checkout's id."""
    repeats = IntendedRepeat.objects.filter(Q(first=checkout_id) | Q(second=checkout_id))
    return {
        repeat.second_id if repeat.first_id == checkout_id else repeat.first_id: repeat
        for repeat in repeats
    }
