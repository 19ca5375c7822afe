"""Refuse a refund by item whose paid price is not that of the goods that the store now lists."""

from __future__ import annotations

from orders.accounting.line_items import line_name
from orders.accounting.paid_amounts import paid_amounts
from orders.accounting.refund_records import read_unassigned
from orders.accounting.split_refunds import UNCAPTURED
from orders.accounting.store_changes import StoreChanges, on_line, rounding_of
from orders.accounting.store_lines import is_exchanged, lines_for
from orders.accounting.store_swaps import swapped_lines
from orders.base.order_items import RefundedLine
from orders.base.shares import prorate
from orders.core.rules.item_rules import ItemChoice, amounts_left, plan_item_refund
from orders.core.rules.order_rules import InvalidTransition
from orders.models import Order


def reject_exchanged(order: Order, items: ItemChoice, amount: int) -> None:
    """Raise `InvalidTransition`. The plugin's choice, which has a `split`, is the store's own."""
    ordered = {index: item["quantity"] for index, item in enumerate(order.line_items)}
    lines = enumerate(order.store_lines or ())
    has_new_goods = any(line["quantity"] > ordered.get(position, 0) for position, line in lines)
    if not has_new_goods or items.split or items.replaces:
        return
    if amount >= order.amount_refundable and items.shipping >= amounts_left(order)[-1]:
        return
    for line in plan_item_refund(order, items)["lines"]:
        if not (line["repeated"] or _has_store_price(order, line)):
            violation = (
                f"The store has exchanged {line_name(order.line_items[line['index']])} for other"
                " items. Refund those in the store with Refund manually, and send what is owed."
                " If you have done that, decline any open request and tell the buyer why."
            )
            raise InvalidTransition.of(order, "not_exchanged", violation)


def _has_store_price(order: Order, refunded: RefundedLine) -> bool:
    """The amount can also pay what staff took off the line. A new line may still lack its tax."""
    index, amount = refunded["index"], refunded["amount"]
    rounding = rounding_of(order.currency, len(order.line_items))
    changes = StoreChanges.of(order)
    unpaid = on_line(changes.unpaid, index)
    lines = list(lines_for(order, index).values())
    if amount <= unpaid + rounding:
        return True
    if len(lines) != 1 or index in swapped_lines(order):
        return False
    [line], paid = lines, paid_amounts(order.checkout).lines[index]
    count = min(refunded["quantity"], line["quantity"])
    if count == refunded["quantity"] and not is_exchanged(order, index):
        return True
    taxed = prorate(line["subtotal"], paid.total, paid.total - paid.tax)
    prices = (prorate(total, count, line["quantity"]) for total in (line["amount"], taxed))
    # The store has spread these refunds over its lines.
    goodwill = sum(
        max(refund.unassigned - changes.paid_by(refund.reference), 0)
        for refund in read_unassigned(order)
        if refund.id != UNCAPTURED
    )
    return any(-rounding <= amount - price <= unpaid + goodwill + rounding for price in prices)
