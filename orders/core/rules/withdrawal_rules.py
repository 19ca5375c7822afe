"""What is left to settle of a buyer's withdrawal from the contract. Makes no query."""

from __future__ import annotations

from orders.accounting.order_account import account_of
from orders.accounting.order_units import digital_lines, units_of
from orders.models import Order, OrderRequest


def unrefunded_units(order: Order) -> dict[int, int]:
    """Return the units, by line, that no refund or partial capture has taken or holds."""
    counts = {line.index: line.refundable - line.bounced for line in units_of(order)}
    return {index: count for index, count in counts.items() if count > 0}


def withdrawn_units(request: OrderRequest) -> dict[int, int]:
    """Return the units to refund. Any later refund of a line counts towards them."""
    units = unrefunded_units(request.order)
    left = {
        item["index"]: min(item["quantity"], units.get(item["index"], 0) - item["kept"])
        for item in request.line_items
    }
    return {index: count for index, count in left.items() if count > 0}


def units_to_send_back(request: OrderRequest) -> dict[int, int]:
    """Return the withdrawn goods that the buyer has. A line's unshipped units are taken first."""
    lines, digital = units_of(request.order), digital_lines(request.order)
    return {
        index: count - lines[index].to_ship
        for index, count in withdrawn_units(request).items()
        if count > lines[index].to_ship and index not in digital
    }


def is_full_withdrawal(request: OrderRequest) -> bool:
    return withdrawn_units(request) == unrefunded_units(request.order)


def delivery_owed(request: OrderRequest) -> int:
    """Return the unrefunded shipping and fees, if the buyer keeps nothing after a withdrawal."""
    is_owed = request.withdrawal and is_full_withdrawal(request)
    return account_of(request.order).left[-1] if is_owed else 0
