"""Read what the shop's staff have removed or refunded from an order's lines. Pure functions."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from operator import sub

from orders.accounting.store_changes import rounding_of
from orders.base.shares import spread
from orders.stores.base import StoreUnavailable
from orders.stores.records import OrderSnapshot, StaffEdits, StoredOrder
from orders.stores.staff_entries import TOTAL
from orders.stores.woocommerce.order_sync import copies
from orders.stores.woocommerce.order_sync.lines import FEES, ITEMS, TAX_FEE, lines_of
from orders.stores.woocommerce.refunds.fee_refunds import deducted_fees
from orders.stores.woocommerce.refunds.refund_lines import KINDS, Record, lines_left, match_items
from orders.stores.woocommerce.refunds.refund_markers import refund_reference
from orders.stores.woocommerce.values import minor


def with_lines(
    order: OrderSnapshot, stored: StoredOrder, record: Record, refunds: Sequence[Record]
) -> StoredOrder:
    """Return the copy with its `quantities` and `edits`. Raises `StoreUnavailable`."""
    current = copies.copy_of(record)
    if current is None or (current.total, current.refunded) != (stored.total, stored.refunded):
        raise StoreUnavailable(f"Order {stored.number} was changed while Sarvex read it.")
    lines = [line for line in lines_left(record, refunds) if line.kind == ITEMS]
    items = match_items(order, lines)
    quantities, removed, refunded = {}, {}, {}
    for index, item in enumerate(order.line_items):
        line = items.get(index)
        quantities[index] = line.units if line else 0
        removed[index] = max(item["quantity"] - (int(line.record["quantity"]) if line else 0), 0)
        refunded[index] = line.units_refunded_by_staff if line else 0
    kept = sum(min(quantities[i], item["quantity"]) for i, item in enumerate(order.line_items))
    added = sum(line.units for line in lines) - kept
    gifts = sum(line.units for line in lines if not line.net and line not in items.values())
    lowest_total = order.total - rounding_of(order.currency, len(order.line_items))
    if (stored.total or 0) >= lowest_total or added - gifts >= sum(removed.values()):
        # Added units stand in for removed ones, as when staff swap a size.
        for index, count in removed.items():
            swapped = min(count, added)
            quantities[index] += swapped
            removed[index] -= swapped
            added -= swapped
    by_staff = [refund for refund in refunds if not refund_reference(refund)]
    fees = (line for line in lines_left(record, by_staff) if line.kind == FEES)
    amounts = _deducted_amounts(order, record, by_staff)
    edits = StaffEdits(
        removed=removed,
        refunded=refunded,
        shipping=max(sum(entry[-1] for entry in amounts.values()), 0),
        fees=deducted_fees(order, {fee.record["name"]: fee.gross(order.currency) for fee in fees}),
        amounts=amounts,
    )
    return replace(stored, quantities=quantities, edits=edits)


def _deducted_amounts(
    order: OrderSnapshot, record: Record, refunds: Sequence[Record]
) -> dict[str, list[int]]:
    """A fee that stands for the order's tax belongs to no line."""
    own = lines_of(order)
    others = (line for line in own if line.kind != ITEMS and line.name != TAX_FEE)
    charged = [line.amount + line.tax for line in own if line.kind == ITEMS]
    charged.append(sum(max(line.amount + line.tax, 0) for line in others))
    edited = _balances(order, record, ())
    amounts = {TOTAL: list(map(sub, charged, edited))}
    if order.quote is None:  # the merchant's prices are net, and the shop may have taxed them
        untaxed = {kind: [line | {"taxes": []} for line in record[kind]] for kind in KINDS}
        net = [max(amount, 0) for amount in map(sub, charged, _balances(order, untaxed, ()))]
        lowered = max(order.total - minor(record["total"], order.currency), 0)
        amounts[TOTAL] = spread(lowered, net) if any(net) else net
    for refund in refunds:
        amounts[str(refund["id"])] = list(map(sub, edited, _balances(order, record, [refund])))
    return amounts


def _balances(order: OrderSnapshot, record: Record, refunds: Sequence[Record]) -> list[int]:
    lines, currency = lines_left(record, refunds), order.currency
    items = match_items(order, [line for line in lines if line.kind == ITEMS])
    others = (line for line in lines if line.kind != ITEMS and line.record.get("name") != TAX_FEE)
    goods = (items[i].gross(currency) if i in items else 0 for i in range(len(order.line_items)))
    return [*goods, sum(line.gross(currency) for line in others)]
