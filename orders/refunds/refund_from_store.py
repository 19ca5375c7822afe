"""Pay a refund that a store's staff entered in its plugin. The order's sync then records it."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from datetime import datetime
from functools import partial

from django.db.models import Q

from idempotency.models import IdempotencyRecord
from idempotency.responses import ActionResponse, Claim
from orders.accounting.fees import fees_of
from orders.accounting.line_items import line_name
from orders.accounting.order_account import Account
from orders.accounting.refund_records import read_account
from orders.accounting.store_changes import SURCHARGE, StoreChanges, amount_unlisted, rounding_of
from orders.accounting.store_lines import is_exchanged
from orders.anomalies.extra_payments import CONFIRMATION, double_charge_of
from orders.base.digests import Record, digest_of
from orders.base.shares import spread
from orders.core.request_results import units_in_open_return
from orders.core.rules.fee_rules import allocate_fees
from orders.core.rules.item_rules import ItemChoice, amounts_left, plan_item_refund
from orders.core.rules.order_rules import AmountRefundedChanged
from orders.currencies import format_amount, get_currency
from orders.errors import Invalid
from orders.models import Operation, Order
from orders.refunds.refund_command import RefundCommand, plan_refund
from orders.refunds.send_refund import send_refund
from orders.refunds.store_questions import (
    Question,
    confirmation_questions,
    goodwill_questions,
    repeat_questions,
    require_answers,
    unit_questions,
    with_answers,
)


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
    answers: tuple[str, ...] = ()  # sorted, as they are part of the idempotency key
    total: int
    refunded: int


def refund_key(order: Order, refund: StoreRefund) -> str:
    """Return the same idempotency key for the same form in any tab, until a refund has failed.

    A key that differs cannot pay twice either, because the store must show every earlier refund.
    """
    fields: dict[str, object] = {
        "amount": refund.amount,
        "quantities": refund.quantities,
        "amounts": refund.amounts,
        "fees": refund.fees,
        "restock": refund.restock,
        "reason": refund.reason,
        "answers": refund.answers,
        "total": refund.total,
        "refunded": refund.refunded,
    }
    digest = digest_of((order.id, Record("StoreRefund", fields), count_failures(order)), length=32)
    return f"sarvex:store:{digest}"


def count_failures(order: Order) -> int:
    """Count the operations that bounced or failed for good, whose keys cannot be used again."""
    is_declined = Q(
        status__in=[Operation.Status.FAILED, Operation.Status.CANCELLED],
        record__state=IdempotencyRecord.State.ANSWERED,
    ) & ~Q(root_id__in=order.operations.filter(status=Operation.Status.SUCCEEDED).values("root_id"))
    return order.operations.filter(is_declined | Q(reversed_at__isnull=False)).count()


def refund_from_store(*, claim: Claim, refund: StoreRefund, now: datetime) -> ActionResponse:
    """Refund exactly the form's amount, if the store showed the same refunds as Sarvex has.

    Raises:
        AnswersNeeded, and any error from `send_refund`.
    """
    # `repeat_questions` asks about any earlier refund of the amount, however old.
    command = RefundCommand(amount=refund.amount, reason=refund.reason, despite_repeat=True)
    prepare = partial(_with_items, command=command, refund=refund)
    return send_refund(command, claim=claim, prepare=prepare, now=now)


def _with_items(
    order: Order, earlier: Operation | None, *, command: RefundCommand, refund: StoreRefund
) -> RefundCommand:
    """Return the command with the form's items, once staff have answered every question."""
    entered = _item_choice(order, refund)
    items = entered and with_answers(entered, refund.answers)
    if not (earlier and earlier.contradicted_by):
        if discrepancy := _describe_discrepancy(order, refund):
            checks = [{"name": "amount_as_expected", "passed": False}]
            raise AmountRefundedChanged(discrepancy, order=order, preconditions=checks)
        account = read_account(order)
        questions = list(repeat_questions(order, account, refund.amount))
        if extra := double_charge_of(order):
            questions.append(Question(extra.text, {f"own:{refund.amount}": CONFIRMATION}))
        if entered and refund.amount < order.amount_refundable:
            _check_line_amounts(order, account, entered, refund)
            _check_charges(order, account, refund)
            questions += unit_questions(order, account, entered)
            questions += goodwill_questions(order, account, entered)
        warnings = plan_refund(order, replace(command, items=items), earlier).warnings
        questions += confirmation_questions(account, refund.amount, warnings)
        require_answers(order, questions, refund.answers)
        # A refund that a restore lost may have had items, so a manager must assign it instead.
        if items and not any(unassigned.is_lost for unassigned in account.unassigned):
            items = replace(items, despite_unassigned=True)
    return replace(command, items=items, despite_replacement=True)


def _describe_discrepancy(order: Order, refund: StoreRefund) -> str:
    """Describe money that only one side counts as returned to the buyer, or return ""."""
    money = partial(format_amount, currency=order.currency)
    if order.amount_refund_pending:
        return (
            f"A refund of {money(order.amount_refund_pending)} is still in progress. It will appear"
            " on this order if the payment provider confirms it."
        )
    if not order.amount_captured:
        return "The payment has not been captured. Capture or void it in Sarvex."
    changes = StoreChanges.of(order)
    removed = order.amount_total + changes.surcharge + changes.collected - refund.total
    rounding = rounding_of(order.currency, len(order.line_items))
    in_store = refund.refunded + (removed if removed > rounding else 0) - changes.paid_by(SURCHARGE)
    uncaptured = max(order.amount_total - order.amount_captured, 0)
    in_sarvex = uncaptured + order.amount_refunded + order.amount_refunded_offline
    if in_store + amount_unlisted(order) == in_sarvex:
        return ""
    if in_store < in_sarvex:
        return (
            f"The buyer has already had {money(in_sarvex - in_store)} back that this page does not"
            " show. Reload it in a moment, or open the order in Sarvex."
        )
    if in_store > in_sarvex:
        return (
            f"This order shows {money(in_store - in_sarvex)} as refunded or removed that Sarvex has"
            " not paid back. Settle that first, in the Sarvex box on this page or in Sarvex."
        )
    return ""


def _check_line_amounts(
    order: Order, account: Account, items: ItemChoice, refund: StoreRefund
) -> None:
    """Raise `Invalid` if a line's money exceeds its units' price, or else the rest of the line.

    The store prefills a price that ignores negative fees, and does not limit a line's refunds.
    """
    rounding = rounding_of(order.currency, len(order.line_items))
    prices = {line["index"]: line["amount"] for line in plan_item_refund(order, items)["lines"]}
    for index, kept in enumerate(account.kept[:-1]):
        name, quantity = line_name(order.line_items[index]), items.quantities.get(index, 0)
        amount, price = min(items.split[index], refund.amounts[index]), prices.get(index, 0)
        if quantity and amount > price + rounding:
            if is_exchanged(order, index):
                raise Invalid(f"{name} was exchanged. Use Refund manually, and send what is owed.")
            raise Invalid(
                f"The buyer paid {format_amount(price, order.currency)} for {quantity} × {name},"
                " with tax and after discounts and earlier refunds. Enter at most that on its line,"
                " and nothing on a discount's line."
            )
        # A line keeps money without units if they were refunded for less than their price.
        _check_limit(order, name, amount, max(account.left[index], kept.total))


def _check_charges(order: Order, account: Account, refund: StoreRefund) -> None:
    """Raise `Invalid` if a fee or the shipping would be paid back for a second time."""
    shipping = refund.amounts[-1]
    for fee, left in zip(fees_of(order.checkout), account.shipping_left, strict=False):
        amount = refund.fees.get(fee.name, 0)
        _check_limit(order, fee.name, amount, left)
        shipping -= amount
    if account.left[-1] < account.ordered[-1].total:
        _check_limit(order, "the shipping", shipping, (account.shipping_left or account.left)[-1])


def _check_limit(order: Order, name: str, amount: int, limit: int) -> None:
    if amount > limit + rounding_of(order.currency, len(order.line_items)):
        raise Invalid(f"{format_amount(limit, order.currency)} of {name} is left to refund.")


def _item_choice(order: Order, refund: StoreRefund) -> ItemChoice | None:
    """Return None for a form with only a total. The lines are scaled to the rounded total."""
    if not (refund.quantities or any(refund.amounts)):
        return None
    step = get_currency(order.currency).step
    split = spread(refund.amount, refund.amounts, step) if any(refund.amounts) else refund.amounts
    choice = ItemChoice(
        quantities=refund.quantities,
        returned=units_in_open_return(order),
        shipping=min(split[-1], amounts_left(order)[-1]),
        restock=refund.restock,
        split=split[:-1],
    )
    return allocate_fees(order, choice, refund.fees)
