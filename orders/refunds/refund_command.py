"""The refund command that every entry point builds, and the one function that decides it."""

from __future__ import annotations

import json
from copy import copy
from dataclasses import dataclass, field

from django.utils import timezone

from orders.accounting.line_items import line_name
from orders.accounting.line_stock import unclear_lines
from orders.accounting.refund_records import record_refunds
from orders.accounting.replacements import resent_items
from orders.accounting.shipments import item_names
from orders.accounting.split_refunds import SplitRefund
from orders.base.order_items import SUCCEEDED
from orders.core.rules.item_rules import ItemChoice, amount_for_items, are_free, plan_item_refund
from orders.core.rules.order_rules import (
    InvalidTransition,
    amount_to_refund,
    check_expected_refunded,
    check_expected_refunded_offline,
)
from orders.currencies import format_amount
from orders.errors import Invalid
from orders.models import Operation, Order
from orders.payments.effects import refunded_items
from orders.refunds.exchanged_items import reject_exchanged
from orders.refunds.refund_request_rules import RefundTotalsSnapshot, reject_unseen_offline_refund
from orders.refunds.repeated_refunds import expected_totals, recent_amounts
from orders.refunds.unassigned_rules import double_refund_warning

# The names of the confirmations, as form fields. The API confirms a repeat with `expected_totals`.
UNASSIGNED, REPLACED, REPEATED = "despite_unassigned", "despite_replacement", "despite_repeat"
UNCLEAR_RESTOCK = "despite_unclear_restock"  # only in the API
PRECONDITIONS = {
    UNASSIGNED: "nothing_unassigned",
    REPLACED: "not_replaced",
    REPEATED: "not_repeated",
    UNCLEAR_RESTOCK: "restock_is_clear",
}


@dataclass(frozen=True, slots=True, kw_only=True)
class RefundCommand:
    """`amount` is in minor units. It defaults to the total of the `items`, or to all that is left.

    The order's totals must match the `snapshot` that a user saw, and each amount that an API client
    expects. `is_limited` applies the merchant's limit for support. A refund that `is_offline` was
    paid outside Sarvex.
    """

    amount: int | None = None
    items: ItemChoice | None = None
    reason: str = ""
    message: str = ""  # for the buyer, who never sees the reason
    snapshot: RefundTotalsSnapshot | None = None
    expected_refunded: int | None = None
    expected_pending: int | None = None
    expected_offline: int | None = None
    is_store_request: bool = False
    is_limited: bool = False
    is_offline: bool = False
    despite_replacement: bool = False
    despite_repeat: bool = False

    @property
    def is_for_the_rest(self) -> bool:
        return self.amount is None and (self.items is None or self.items.is_everything)

    @property
    def may_be_repeat(self) -> bool:
        """Whether nothing shows that its sender knows of the order's earlier refunds."""
        return self.expected_refunded is None and not (self.despite_repeat or self.is_for_the_rest)

    def moves_no_money(self, order: Order) -> bool:
        """Whether it only takes free items off the order."""
        items = self.items or ItemChoice()
        return self.amount is None and not self.is_offline and are_free(order, items)


@dataclass(frozen=True, slots=True)
class RefundPlan:
    """`warnings` has the text of each confirmation that the refund still needs, by its name."""

    amount: int
    items: ItemChoice | None
    warnings: dict[str, str] = field(default_factory=dict)


class ConfirmationNeeded(InvalidTransition):
    """The buyer may already have had this refund or a replacement, or its restock is unclear."""

    def __init__(self, order: Order, warnings: dict[str, str], *, is_retry: bool) -> None:
        fields: dict[str, int] = {name: True for name in warnings if name != REPEATED}
        fields |= expected_totals(order) if REPEATED in warnings else {}
        advice = "Assign that money first, or confirm" if UNASSIGNED in warnings else "Confirm"
        how = " and ".join(f"{name}: {json.dumps(value)}" for name, value in fields.items())
        how += " under a new key" if is_retry else ""
        if REPEATED in warnings and order.amount_refund_pending:
            how += ", once the unresolved refund has succeeded"
        super().__init__(
            f"{' '.join(warnings.values())} Nothing was refunded. {advice} this refund with {how}.",
            order=order,
            preconditions=[{"name": PRECONDITIONS[name], "passed": False} for name in warnings],
            violations=list(warnings.values()),
            confirm_with=fields,
        )
        self.warnings = warnings


def plan_refund(
    order: Order, command: RefundCommand, earlier: Operation | None = None
) -> RefundPlan:
    """Decide what a refund pays and what must be confirmed. Changes nothing.

    A retry must send the provider the same request, so it keeps the amount of the `earlier` one.

    Raises:
        AmountRefundedChanged, RefundExceedsCaptured, OperationInProgress, InvalidTransition
        Invalid: the amount does not fit the items, or the provider does not support it.
    """
    _check_totals(order, command)
    amount, items = earlier.amount if earlier else command.amount, command.items
    if items and earlier:
        plan_item_refund(order, items)  # another key may have refunded them since
    elif items:
        amount = amount_for_items(order, items, amount)
        if amount and not items.is_everything and not command.is_store_request:
            reject_exchanged(order, items, amount)
    amount = (_offline_amount if command.is_offline else amount_to_refund)(order, amount)
    warnings = _item_warnings(order, command, items) if items else {}
    if command.may_be_repeat and amount in recent_amounts(order, items, earlier):
        money = format_amount(amount, order.currency)
        warnings[REPEATED] = f"This order already has a recent refund of {money}."
    return RefundPlan(amount, items, warnings)


def confirmed_plan(
    order: Order, command: RefundCommand, earlier: Operation | None = None
) -> RefundPlan:
    """Run `plan_refund`, and raise `ConfirmationNeeded` if the plan has warnings."""
    plan = plan_refund(order, command, earlier)
    if plan.warnings:
        raise ConfirmationNeeded(order, plan.warnings, is_retry=earlier is not None)
    return plan


def tax_of(order: Order, amount: int, items: ItemChoice | None) -> int:
    """Return the tax that a new refund will have once it has succeeded."""
    refund = SplitRefund(id="preview", reference="preview", amount=amount, at=timezone.now())
    after, known = copy(order), order.item_refunds or []
    refunded_items.hold_for_refund(after, items, amount, None)
    for entry in (after.item_refunds or [])[len(known) :]:
        entry["status"], entry["refund"] = SUCCEEDED, refund.reference
    return next(each.tax for each in record_refunds(after, refund).refunds if each.id == refund.id)


def replacement_warning(order: Order, items: ItemChoice) -> str:
    """Name the replacements of the lines whose shipped units a refund is for, or return ""."""
    if not (replacements := resent_items(order)):
        return ""
    lines = plan_item_refund(order, items, is_made=True)["lines"]
    shipped = {line["index"] for line in lines if line["quantity"] > line["unshipped"]}
    names = item_names(order, (item for item in replacements if item["index"] in shipped))
    return f"The buyer has already been sent a replacement: {', '.join(names)}." if names else ""


def require_clear_restock(order: Order, items: ItemChoice) -> None:
    """Raise `ConfirmationNeeded` as a refund would, for units that are taken off without one."""
    if warning := _restock_warning(order, items):
        raise ConfirmationNeeded(order, {UNCLEAR_RESTOCK: warning}, is_retry=False)


def _restock_warning(order: Order, items: ItemChoice) -> str:
    if items.despite_unclear_restock or not items.restock:
        return ""
    lines = unclear_lines(order, plan_item_refund(order, items, is_made=True))
    names = ", ".join(line_name(order.line_items[index]) for index in sorted(lines))
    return names and (
        f"Sarvex cannot tell which unit of {names} came back, because one was restocked or"
        " exchanged before. Send restock: false, and name the unit in the order's restock action;"
        " a confirmation restocks the oldest unit instead."
    )


def _check_totals(order: Order, command: RefundCommand) -> None:
    if snapshot := command.snapshot:
        reject_unseen_offline_refund(order, snapshot)
        check_expected_refunded(order, snapshot.refunded, expected_pending=snapshot.pending)
    expected, pending = command.expected_refunded, command.expected_pending
    check_expected_refunded(order, expected, expected_pending=pending)
    if command.expected_offline is not None:
        check_expected_refunded_offline(order, command.expected_offline)


def _offline_amount(order: Order, amount: int | None) -> int:
    """The provider's limits do not apply, nor does its ban on refunds during a dispute."""
    limit = max(order.amount_undisputed - order.amount_refunded_offline, 0)
    if not amount or amount > limit:
        money = format_amount(limit, order.currency)
        message = f"Enter an amount above zero and up to the {money} that is left."
        raise Invalid(message, errors={"amount": [message]})
    return amount


def _item_warnings(order: Order, command: RefundCommand, items: ItemChoice) -> dict[str, str]:
    warnings = {}
    if not items.despite_unassigned:
        warnings[UNASSIGNED] = double_refund_warning(order, items)
    if not command.despite_replacement:
        warnings[REPLACED] = replacement_warning(order, items)
    warnings[UNCLEAR_RESTOCK] = _restock_warning(order, items)
    return {name: warning for name, warning in warnings.items() if warning}
