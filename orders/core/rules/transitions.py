"""Allowed order transitions, their preconditions and their error messages.

The API and both UIs use these rules. The transitions are declared with django-fsm on `Order`, and a
trigger (`orders/migrations/_lifecycles.py`) repeats them. `tests/orders/models/test_lifecycles.py`
checks that the two agree.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from audit.models import MutationAttempt
from orders.core import audit_entries
from orders.core.audit_entries import Origin
from orders.currencies import format_amount
from orders.models import ExternalMovement, Order
from orders.models.orders import PRECONDITIONS, REACHED_FROM, is_paid_back

VIOLATION_MESSAGES = {
    "captured": "the payment has not been captured",
    "stock": "the merchant reported that the items are not in stock",
    "nothing_captured": "the payment has been captured; refund it instead",
    "all_captured_money_back": "the captured amount has not been fully refunded",
}

EXCLUDED = "Do not ship this test order: no real money was paid."

# Each action's target status. Refund is absent: only a full refund changes the status.
TARGET_STATUSES: dict[str, str] = {
    "confirm": Order.Status.CONFIRMED,
    "capture": Order.Status.CONFIRMED,
    "ship": Order.Status.SHIPPED,
    "void": Order.Status.CANCELLED,
}


def _is_created(order: Order) -> bool:
    return order.status == Order.Status.CREATED


def _is_authorized(order: Order) -> bool:
    return order.payment_status == Order.Payment.AUTHORIZED


def _has_captured_money(order: Order) -> bool:
    return order.amount_captured > 0


def _has_money_left(order: Order) -> bool:
    return order.amount_refundable > 0


def _wrong_status_message(order: Order) -> str:
    return f"The order's status must be created to capture or void it, but it is {order.status}."


def _not_authorized_message(order: Order) -> str:
    if order.amount_captured:
        return "The payment has already been captured and can only be refunded."
    return f"There is no active authorisation: the payment is {order.payment_status}."


def _not_captured_message(order: Order) -> str:
    if order.payment_status == Order.Payment.AUTHORIZED:
        return "The payment has not been captured. Void the order instead."
    return f"There is no captured amount to refund: the payment is {order.payment_status}."


def _is_undisputed(order: Order) -> bool:
    return not order.amount_disputed or order.dispute_allows_refund


def _disputed_message(order: Order) -> str:
    return (
        "The buyer's bank disputes the payment and holds"
        f" {format_amount(order.amount_disputed, order.currency)} of it. The provider does not"
        " allow refunds until the dispute is won."
    )


def _nothing_refundable_message(order: Order) -> str:
    parts = [
        (order.amount_refunded, "refunded"),
        (order.amount_refund_pending, "held by unresolved refunds"),
        (order.amount_disputed, "disputed"),
        (order.amount_refunded_offline, "paid another way"),
    ]
    amounts = ", ".join(
        f"{format_amount(amount, order.currency)} {state}" for amount, state in parts if amount
    )
    captured = format_amount(order.amount_captured, order.currency)
    return f"Nothing is left to refund: {captured} captured, {amounts}."


Rule = tuple[str, Callable[[Order], bool], Callable[[Order], str]]

# The preconditions of each operation type: (name, predicate, error message builder).
MONEY_RULES: dict[str, list[Rule]] = {
    "capture": [
        ("status", _is_created, _wrong_status_message),
        ("authorized", _is_authorized, _not_authorized_message),
    ],
    "void": [
        ("status", _is_created, _wrong_status_message),
        ("authorized", _is_authorized, _not_authorized_message),
    ],
    "refund": [
        ("captured", _has_captured_money, _not_captured_message),
        ("undisputed", _is_undisputed, _disputed_message),
        ("refundable", _has_money_left, _nothing_refundable_message),
    ],
}


def preconditions(order: Order, to: str) -> list[dict[str, Any]]:
    """Return each precondition of the transition to status `to`, and whether it passes."""
    status_check = [{"name": "status", "passed": order.status in REACHED_FROM[to]}]
    return status_check + [
        {"name": name, "passed": passes(order)} for name, passes in PRECONDITIONS[to]
    ]


def can_transition(order: Order, to: str) -> list[str]:
    """Return the reasons why the order cannot change to status `to`; empty if it can."""
    violations = []
    if order.status not in REACHED_FROM[to]:
        sources = " or ".join(REACHED_FROM[to])
        violations.append(
            f"The order's status must be {sources} to change to {to}, but it is {order.status}."
        )
    violations += [
        f"The order's status cannot change to {to}: {VIOLATION_MESSAGES[name]}."
        for name, passes in PRECONDITIONS[to]
        if not passes(order)
    ]
    return violations


def checks(order: Order, action: str) -> list[dict[str, Any]]:
    """Return each precondition of an action, and whether it passes.

    `action` is one of confirm, capture, ship, refund and void.
    """
    rules = MONEY_RULES.get(action)
    if rules is None:
        return preconditions(order, TARGET_STATUSES[action])
    return [{"name": name, "passed": passes(order)} for name, passes, _ in rules]


def action_violations(order: Order, action: str) -> list[str]:
    """Return the reasons why an action is not allowed on the order; empty if it is allowed.

    `action` is one of confirm, capture, ship, refund and void.
    """
    rules = MONEY_RULES.get(action)
    if rules is None:
        return [EXCLUDED] if order.is_excluded else can_transition(order, TARGET_STATUSES[action])
    if order.is_free:
        return [f"The order is free, so there is no payment to {action}."]
    # Report only the first failure. The others follow from it and would be confusing.
    return [message(order) for _, passes, message in rules if not passes(order)][:1]


def ends_refunded(order: Order) -> bool:
    """Whether the order is fully refunded and can change to the `refunded` status.

    False while an external refund awaits the bank's confirmation, because it can still fail.
    """
    if not is_paid_back(order) or can_transition(order, Order.Status.REFUNDED):
        return False
    return not ExternalMovement.pending_refunds(order).exists()


def apply_transition(
    order: Order, transition: Callable[[], None], to: str, *, origin: Origin
) -> MutationAttempt:
    """Apply a transition to a locked order and return its audit entry."""
    before, checked = order.status, preconditions(order, to)
    transition()
    return audit_entries.transitioned(
        order, from_status=before, preconditions=checked, origin=origin
    )
