"""Apply the repeat rule to orders, for the shipping hold.

Their buyer is only inferred from contact details, so the prices must be equal too.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from django.db.models import Exists, F, OuterRef, Q, QuerySet
from django.db.models.fields.json import KT

from orders.anomalies.anomaly_kinds import LIKELY_DUPLICATE
from orders.anomalies.matching_orders import (
    ACTIVE_ORDERS,
    NUMBERED_BY_MERCHANT,
    REVERSED_STATUSES,
    Matches,
    find,
)
from orders.base.erased import is_known_address
from orders.base.inline import Inline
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
MAX_SAME_NUMBER = 50


def unresolved_duplicates(orders: Iterable[Order]) -> dict[str, list[Order]]:
    """Return each order's likely duplicates, oldest first, in a few queries.

    A pair is resolved when either order is voided, fully refunded (even if pending), or a user has
    marked it as not a duplicate. Orders without an unresolved pair are left out.
    """
    by_id = {order.id: order for order in orders if can_be_compared(order)}
    return find(Matches(by_id), lambda matches: _unresolved(by_id, matches)) if by_id else {}


def _unresolved(by_id: dict[str, Order], found: Matches) -> dict[str, list[Order]]:
    if not (ids := found.around()):
        return {}
    rows = ACTIVE_ORDERS.filter(is_among("id", set().union(*ids.values()))).defer("search")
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
            for other_id in other_ids & others.keys()
            if {by_id[order_id].checkout_id, others[other_id].checkout_id} not in intended
            and are_duplicates(purchases[order_id], purchases[other_id])
        ]
        if matches:
            duplicates[order_id] = sorted(matches, key=lambda match: (match.created_at, match.id))
    return duplicates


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


def similar_orders(order: Order) -> tuple[QuerySet[Order], bool]:
    """Return the orders that look like the same purchase, a day before or after it.

    The second value says whether a busy buyer may have more of them.
    """
    matches = Matches([order.id], active_only=False)
    if matches.unfinished and not _unresolved({order.id: order}, matches):
        matches = Matches([order.id], active_only=False, whole_day=True)
    rows = Order.objects.filter(id__in=matches.around().get(order.id, ()))
    return rows.order_by("created_at", "id"), bool(matches.unfinished) or matches.is_crowded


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
    rows = others.select_related("checkout")[:MAX_SAME_NUMBER]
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
