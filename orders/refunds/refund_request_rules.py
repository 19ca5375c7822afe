"""Checks for stale refund forms and for requests that are already decided."""

from __future__ import annotations

from dataclasses import dataclass

from orders.accounting.refunds_owed import amounts_owed
from orders.core.rules.order_rules import InvalidTransition, OrderStateError
from orders.currencies import format_amount
from orders.models import Order, RefundRequest


@dataclass(frozen=True, slots=True, kw_only=True)
class RefundTotalsSnapshot:
    """A snapshot of the refund totals shown to a user, in minor units."""

    refunded: int
    pending: int
    offline: int = 0  # paid another way


class AlreadyDecided(OrderStateError):
    """The request has already been approved or rejected."""

    code = "invalid_transition"


class AlreadyRefundedOffline(InvalidTransition):
    """The buyer was paid another way after this refund was decided on."""

    def __init__(self, order: Order) -> None:
        money = format_amount(order.amount_refunded_offline, order.currency)
        violation = f"The buyer has since been paid {money} another way."
        super().__init__(
            f"{violation} Nothing was refunded. Start a new refund if more is owed.",
            order=order,
            preconditions=[{"name": "not_paid_another_way", "passed": False}],
            violations=[violation],
        )


def reject_unseen_offline_refund(order: Order, snapshot: RefundTotalsSnapshot) -> None:
    """Raise `AlreadyRefundedOffline` if the offline total has changed since the form was shown."""
    if order.amount_refunded_offline != snapshot.offline:
        raise AlreadyRefundedOffline(order)


def owed_as_expected(order: Order, expected: int) -> int:
    """Return what is owed after failed refunds. Raises `InvalidTransition` if it has changed."""
    if (owed := amounts_owed([order.id])[order.id]) != expected:
        money = format_amount(owed, order.currency)
        message = f"The amount owed to the buyer has changed to {money}. Nothing was recorded."
        raise owed_error(order, message)
    return owed


def owed_error(order: Order, violation: str) -> InvalidTransition:
    return InvalidTransition.of(order, "refund_owed", violation)


def require_undecided(request: RefundRequest) -> None:
    """Raise `AlreadyDecided` unless the request is awaiting approval."""
    if request.status == RefundRequest.Status.WAITING:
        return
    decision = f"{request.decided_by.removeprefix('staff:')} has {request.status} this request."
    if request.is_from_store:
        decision = "This request has been decided, or the order has changed."
    raise AlreadyDecided(
        f"{decision} No new refund was submitted.",
        order=request.order,
        preconditions=[{"name": "waiting", "passed": False}],
    )
