"""Explain a set of likely duplicates after some of them were refunded or voided."""

from __future__ import annotations

from collections.abc import Sequence

from orders.accounting.refunds_owed import amounts_owed
from orders.anomalies.likely_duplicates import is_fully_returned
from orders.core.purchase_status.warnings import order_names
from orders.currencies import format_amount
from orders.models import Operation, Order

ORDINALS = ("first", "second", "third", "fourth", "fifth")
REFUNDED, VOIDED = "refunded", "voided"
PENDING, UNKNOWN, FAILED = "pending", "unknown", "failed"
MESSAGES = {
    REFUNDED: "the {nth} charge was refunded",
    VOIDED: "the {nth} authorisation was voided",
    PENDING: "the refund of the {nth} charge is pending",
    UNKNOWN: "the refund of the {nth} charge is not confirmed yet",
    FAILED: "the refund of the {nth} charge failed",
}
UNFINISHED = (PENDING, UNKNOWN, FAILED)


def reversals_of(orders: Sequence[Order]) -> dict[str, str]:
    """Return how each order was voided or refunded in full. The others are left out."""
    reversals = {order.id: VOIDED for order in orders if order.status == Order.Status.CANCELLED}
    refunded = [order for order in orders if order.amount_captured and not order.amount_kept]
    # A refund that fails after it has closed the order leaves its status as it is.
    reversals |= {order.id: FAILED for order in orders if order.status == Order.Status.REFUNDED}
    if refunded:
        ids = [order.id for order in refunded]
        unknown = {
            operation.order_id
            for operation in Operation.objects.filter(order__in=ids, type=Operation.Type.REFUND)
            if not operation.is_final and not operation.is_waiting
        }
        for order in refunded:
            known = REFUNDED if is_fully_returned(order) else PENDING
            reversals[order.id] = UNKNOWN if order.id in unknown else known
    return reversals | {
        order.id: UNKNOWN for order in orders if order.provider_differs and order.id in reversals
    }


def describe_reversals(orders: Sequence[Order], reversals: dict[str, str]) -> str:
    """Return "Yes; the second charge was refunded." or the like. `orders` are oldest first."""
    charged = sum(order.amount_captured > 0 for order in orders)
    outcomes = [reversals.get(order.id) for order in orders]
    opening = "Yes" if charged > 1 else "No"
    if outcomes == [REFUNDED, REFUNDED]:
        return "Yes; both charges were refunded."
    if outcomes == [VOIDED, VOIDED]:
        return "No; both authorisations were voided."
    if len(orders) > len(ORDINALS):
        counts = [
            f"{outcomes.count(outcome)} {label}"
            for outcome, label in (
                (REFUNDED, "refunded"),
                (VOIDED, "voided"),
                (PENDING, "with a pending refund"),
                (UNKNOWN, "with an unconfirmed refund"),
                (FAILED, "with a failed refund"),
            )
            if outcome in outcomes
        ]
        return f"{opening}; {len(orders)} matching orders: {', '.join(counts)}."
    parts = [
        MESSAGES[outcome].format(nth=nth)
        for nth, outcome in zip(ORDINALS, outcomes, strict=False)
        if outcome
    ]
    return f"{opening}; {', and '.join(parts)}."


def position_of(order: Order, orders: Sequence[Order]) -> str:
    """Return which of the matching orders this one is."""
    others = order_names([other for other in orders if other.id != order.id])
    if len(orders) > len(ORDINALS):
        return f"This order matches {others}."
    nth = ORDINALS[[each.id for each in orders].index(order.id)]
    return f"This order is the {nth}; it matches {others}."


def incomplete_refunds(orders: Sequence[Order]) -> list[str]:
    """Return the partial and failed refunds of orders that are still in effect."""
    owed = amounts_owed([order.id for order in orders])
    sentences = []
    for order in orders:
        for amount, text in (
            (order.amount_refunded, "{money} of {name} was refunded."),
            (order.amount_refund_pending, "A refund of {money} for {name} is pending."),
            (owed.get(order.id, 0), "A refund of {money} for {name} failed."),
        ):
            if amount:
                money = format_amount(amount, order.currency)
                sentences.append(text.format(money=money, name=order_names([order])))
    return sentences
