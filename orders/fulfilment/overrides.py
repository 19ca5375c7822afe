"""Decide whether a parcel may leave despite its order's shipping holds."""

from __future__ import annotations

from collections.abc import Collection, Sequence

from orders.accounting.shipping_holds import AFTER_RESTORE, Code, Hold
from orders.accounting.store_changes import amount_unpaid
from orders.core.rules.order_rules import BeingRefunded, InvalidTransition
from orders.models import ExternalMovement, Order

# The holds that always stop the API: their released preconditions and flags.
PAYMENT_HOLDS = {
    Code.REFUND_PENDING: ("not_being_refunded", "despite_refund"),
    Code.DISPUTED: ("undisputed", "despite_dispute"),
    Code.CAPTURE_FAILED: ("capture_not_failed", "despite_failed_capture"),
    Code.CANCELLATION_ACCEPTED: ("not_cancelled", "despite_cancellation"),
}


def reject_if_held(
    order: Order, holds: Sequence[Hold], *, despite: Collection[str], is_by_user: bool = False
) -> None:
    """Raise `InvalidTransition`, or `BeingRefunded`, for the holds that are not overridden.

    Every hold stops a user. The merchant's setting decides which of them stop the API.
    """
    blocking = [
        hold
        for hold in holds
        if hold.code not in despite
        and (is_by_user or _is_payment_hold(hold, order) or order.merchant.enforces_all_holds)
    ]
    if not blocking:
        return
    violations, codes = [hold.message for hold in blocking], [hold.code for hold in blocking]
    remedy = f"name {', '.join(codes)} in despite_holds"
    if len(codes) == 1 and codes[0] in PAYMENT_HOLDS:
        remedy = f"set {PAYMENT_HOLDS[codes[0]][1]} to true"
    detail = " ".join(["The order cannot be shipped.", *violations])
    names = (PAYMENT_HOLDS[code][0] if code in PAYMENT_HOLDS else "not_held" for code in codes)
    raise (BeingRefunded if Code.REFUND_PENDING in codes else InvalidTransition)(
        detail if is_by_user else f"{detail} To ship anyway, {remedy}.",
        order=order,
        preconditions=[{"name": name, "passed": False} for name in dict.fromkeys(names)],
        violations=violations,
    )


def _is_payment_hold(hold: Hold, order: Order) -> bool:
    """A dispute counts if it covers, or may cover, the whole remaining payment."""
    if hold.code == Code.DISPUTED:
        return not order.amount_undisputed or hold.is_found
    if hold.code == Code.REFUND_TO_APPROVE:  # the store's staff may have refunded these units
        return amount_unpaid(order) > 0
    if hold.code == Code.AMOUNT_UNASSIGNED:  # a refund may have lost its items in a restore
        return ExternalMovement.lost_refunds(order).exists()
    return hold.code in (*PAYMENT_HOLDS, *AFTER_RESTORE, Code.CANCELLED_IN_STORE)
