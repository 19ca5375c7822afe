"""Pay a refund that a store's staff entered in its plugin. The order's sync then records it."""

from __future__ import annotations

from dataclasses import dataclass, field
from datetime import datetime
from functools import partial
from hashlib import sha256

from django.db.models import Q

from idempotency.models import IdempotencyRecord
from idempotency.responses import Answer, Claim
from idempotency.rows import Rows
from orders.base.shares import spread
from orders.core.line_items import line_name
from orders.core.order_account import account_of
from orders.core.order_units import units_of
from orders.core.refund_records import read_account
from orders.core.request_results import units_in_open_return
from orders.core.rules.fee_rules import name_fees
from orders.core.rules.item_rules import ItemChoice, amounts_left, plan_item_refund
from orders.core.rules.order_rules import AmountRefundedChanged, InvalidTransition
from orders.core.store_changes import StoreChanges, rounding_of
from orders.currencies import format_amount, row_of
from orders.errors import Invalid
from orders.models import Operation, Order
from orders.payments.accept import move_money
from orders.payments.modify import Refund
from orders.refunds.refund_order import hold_refund


class PossibleRepeat(InvalidTransition):
    """The order has a refund of this amount, and staff have not confirmed a second one."""


@dataclass(frozen=True, slots=True, kw_only=True)
class StoreRefund:
    """A refund form in minor units. `total` and `refunded` are what the store's page showed.

    `amounts` has the money entered for each line, and then for the shipping and fees.
    """

    amount: int
    quantities: dict[int, int]
    amounts: list[int]
    fees: dict[str, int] = field(default_factory=dict)  # by name
    restock: bool
    reason: str
    is_repeat: bool
    total: int
    refunded: int


def refund_key(order: Order, refund: StoreRefund) -> str:
    """Return the same idempotency key for the same form in any tab, until a refund has failed.

    A key that differs cannot pay twice either, because the store must show every earlier refund.
    """
    is_declined = Q(
        status__in=[Operation.Status.FAILED, Operation.Status.CANCELLED],
        record__state=IdempotencyRecord.State.ANSWERED,
    ) & ~Q(root_id__in=order.operations.filter(status=Operation.Status.SUCCEEDED).values("root_id"))
    failures = order.operations.filter(is_declined | Q(reversed_at__isnull=False)).count()
    digest = sha256(repr((order.id, refund, failures)).encode()).hexdigest()
    return f"sarvex:store:{digest[:32]}"


def refund_from_store(*, claim: Claim, refund: StoreRefund, now: datetime) -> Answer:
    """Refund exactly the form's amount, if the store showed the same refunds as Sarvex has.

    Raises:
        PossibleRepeat, and any error from `refund_order`.
    """
    request = Refund(
        hold=partial(_hold, refund=refund, now=now),
        request={"reason": refund.reason} if refund.reason else {},
        compares_refunded=True,
        now=now,
    )
    return move_money(request, claim, now=now)


def _hold(
    order: Order, earlier: Operation | None, *, refund: StoreRefund, now: datetime
) -> tuple[int, Rows]:
    items = _item_choice(order, refund)
    if not (earlier and earlier.contradicted_by):
        if difference := _difference(order, refund):
            checks = [{"name": "amount_as_expected", "passed": False}]
            raise AmountRefundedChanged(difference, order=order, preconditions=checks)
        _refuse_unconfirmed_repeat(order, refund)
        if items and refund.amount < order.amount_refundable:
            _check_line_amounts(order, items, entered=refund.amounts)
            _refuse_ambiguous_units(order, items)
    return hold_refund(order, earlier, amount=refund.amount, expected=None, items=items, now=now)


def _difference(order: Order, refund: StoreRefund) -> str:
    """Describe money that only one side counts as returned to the buyer, or return ""."""
    money = partial(format_amount, currency=order.currency)
    if order.amount_refund_pending:
        return (
            f"A refund of {money(order.amount_refund_pending)} is still in progress. It will appear"
            " on this order if the payment provider confirms it."
        )
    if not order.amount_captured:
        return "The payment has not been captured. Capture or void it in Sarvex."
    removed = order.amount_total - refund.total
    rounding = rounding_of(order.currency, len(order.line_items))
    in_store = refund.refunded + (removed if removed > rounding else 0)
    uncaptured = max(order.amount_total - order.amount_captured, 0)
    in_sarvex = uncaptured + order.amount_refunded + order.amount_refunded_offline
    # The store never gets a failed refund that was paid another way. This form must not repeat it.
    changes = StoreChanges.of(order)
    unlisted = changes.unlisted if changes.entries else order.amount_refunded_offline
    if in_store + unlisted == in_sarvex and refund.amount != unlisted:
        return ""
    if in_store < in_sarvex:
        return (
            f"The buyer has already had {money(in_sarvex - in_store)} back that this page does not"
            " show. Reload it in a moment, or open the order in Sarvex."
        )
    if in_store > in_sarvex:
        return (
            f"This order shows {money(in_store - in_sarvex)} as refunded or removed that Sarvex has"
            " not paid back. Open the order in Sarvex to settle that first."
        )
    return ""


def _refuse_unconfirmed_repeat(order: Order, refund: StoreRefund) -> None:
    """After a timeout and a reload, a retry is the same request as a deliberate second refund."""
    amounts = [earlier.amount for earlier in read_account(order).refunds]
    if refund.amount in amounts and not refund.is_repeat:
        count, money = amounts.count(refund.amount), format_amount(refund.amount, order.currency)
        times = "once" if count == 1 else f"{count} times"
        raise PossibleRepeat(
            f"{money} has already been refunded {times} on this order.",
            order=order,
            preconditions=[{"name": "not_refunded_before", "passed": False}],
        )


def _check_line_amounts(order: Order, items: ItemChoice, *, entered: list[int]) -> None:
    """Raise `Invalid` if a line's money does not fit its quantity.

    The store prefills a price that ignores negative fees. And a unit that is paid back without its
    quantity would still ship, or be refunded again.
    """
    account, rounding = account_of(order), rounding_of(order.currency, len(order.line_items))
    prices = {line["index"]: line["amount"] for line in plan_item_refund(order, items)["lines"]}
    for index, amount in enumerate(items.split):
        name, quantity = line_name(order.line_items[index]), items.quantities.get(index, 0)
        price, goodwill = prices.get(index, 0), account.goodwill[index]
        if quantity and min(amount, entered[index]) > price + rounding:
            raise Invalid(
                f"The buyer paid {format_amount(price, order.currency)} for {quantity} × {name},"
                " with tax and after discounts and earlier refunds. Enter at most that on its line,"
                " and nothing on a discount's line."
            )
        if (
            amount > price + rounding * bool(quantity)
            and quantity < account.lines[index].refundable
        ):
            covers_unit = 0 < account.unit_price(index) <= goodwill + amount - price + rounding
            if covers_unit or quantity < items.returned.get(index, 0):
                raise Invalid(
                    f"Enter the whole quantity of {name} that this money is for. If it is goodwill,"
                    " refund it in Sarvex."
                )


def _refuse_ambiguous_units(order: Order, items: ItemChoice) -> None:
    """The form cannot say whether a unit came back or will not ship. Only an open return does."""
    for line in units_of(order):
        quantity, returned = items.quantities.get(line.index, 0), items.returned.get(line.index, 0)
        has_both = line.to_ship and line.returnable > returned
        if has_both and line.bounced + returned < quantity < line.refundable:
            raise Invalid(
                f"{line_name(order.line_items[line.index])} is partly shipped. Refund it in Sarvex,"
                " where you can choose between returned and unshipped units."
            )


def _item_choice(order: Order, refund: StoreRefund) -> ItemChoice | None:
    """Return None for a form with only a total. The lines are scaled to the rounded total."""
    if not (refund.quantities or any(refund.amounts)):
        return None
    step = row_of(order.currency).step
    split = spread(refund.amount, refund.amounts, step) if any(refund.amounts) else refund.amounts
    choice = ItemChoice(
        quantities=refund.quantities,
        returned=units_in_open_return(order),
        shipping=min(split[-1], amounts_left(order)[-1]),
        restock=refund.restock,
        split=split[:-1],
    )
    return name_fees(order, choice, refund.fees)
