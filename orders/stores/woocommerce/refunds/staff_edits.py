"""Read the shop's current lines, and the money that its staff have taken off. Pure functions."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from itertools import product
from operator import sub
from typing import Any

from orders.accounting.line_items import line_name, with_options
from orders.accounting.store_changes import part_key, rounding_of
from orders.base.order_items import StoreLine
from orders.base.shares import prorate, spread
from orders.stores.base import StoreUnavailable
from orders.stores.records import OrderSnapshot, StaffEdits, StoredOrder
from orders.stores.staff_entries import TOTAL, entry_parts, unmatched_refunds
from orders.stores.woocommerce.order_sync import copies
from orders.stores.woocommerce.order_sync.lines import FEES, ITEMS, TAX_FEE, lines_of
from orders.stores.woocommerce.refunds.fee_refunds import deducted_fees
from orders.stores.woocommerce.refunds.refund_lines import (
    KINDS,
    LineBalance,
    Record,
    is_same_product,
    is_variant,
    lines_left,
    match_items,
)
from orders.stores.woocommerce.refunds.refund_markers import refund_reference
from orders.stores.woocommerce.values import decimal, minor, plain_name


def with_lines(
    order: OrderSnapshot,
    stored: StoredOrder,
    record: Record,
    refunds: Sequence[Record],
    needs_recalculation: Callable[[], bool],
) -> StoredOrder:
    """Return the copy with its `quantities` and `edits`. Raises `StoreUnavailable`."""
    current = copies.copy_of(record)
    if current is None or (current.total, current.refunded) != (stored.total, stored.refunded):
        raise StoreUnavailable(f"Order {stored.number} was changed while Sarvex read it.")
    lines = [line for line in lines_left(record, refunds) if line.kind == ITEMS]
    indexes = paid_indexes(order, lines)
    goods = _goods(order, lines, indexes)
    quantities, removed, refunded = {}, {}, {}
    for index, item in enumerate(order.line_items):
        own = [line for line in lines if indexes.get(line.record["id"]) == index]
        quantities[index] = sum(line.units for line in own)
        removed[index] = max(item["quantity"] - sum(int(n.record["quantity"]) for n in own), 0)
        refunded[index] = sum(line.units_refunded_by_staff for line in own)
    ordered = [item["quantity"] for item in order.line_items]
    added = [
        line
        for position, line in enumerate(goods)
        if line["quantity"] > (ordered[position] if position < len(ordered) else 0)
    ]
    by_staff = [refund for refund in refunds if not refund_reference(refund)]
    fees = (line for line in lines_left(record, by_staff) if line.kind == FEES)
    amounts = _deducted_amounts(order, record, by_staff, indexes)
    doubled = _refunds_of_deleted_lines(order, record, by_staff)
    for key, paid_index, amount in doubled:
        if paid_index is not None:
            amounts[key][paid_index] += amount
            amounts[TOTAL][paid_index] -= amount
    repaid = _repaid_removals(order, goods, amounts[TOTAL])
    for index, amount in repaid.items():
        amounts[TOTAL][index] = max(amounts[TOTAL][index], amount)
    edits = StaffEdits(
        removed=removed,
        refunded=refunded,
        shipping=max(sum(entry[-1] for entry in amounts.values()), 0),
        fees=deducted_fees(order, {fee.record["name"]: fee.gross(order.currency) for fee in fees}),
        amounts=amounts,
        repaid=repaid,
        doubled=sum(amount for _, _, amount in doubled),
        has_additions=bool(added or doubled) or _price_change(order, record) > 0,
        is_marked_down=is_marked_down(order, record),
        needs_recalculation=bool(added) and needs_recalculation(),
        lines=tuple(goods),
        has_other_lines=bool(added or any(removed.values()) or any(refunded.values()))
        or any(line["index"] is not None for line in goods[len(ordered) :]),
    )
    if added:
        exchanged = _exchanged(order, removed, entry_parts(order, replace(stored, edits=edits)))
        quantities = {index: count + exchanged[index] for index, count in quantities.items()}
        names = " / ".join(line["name"] for line in added)
        for index, count in enumerate(exchanged):
            if count and not any(line["index"] == index for line in goods):
                goods[index] = {**goods[index], "name": names}
        removed = {index: count - exchanged[index] for index, count in removed.items()}
        edits = replace(edits, removed=removed, lines=tuple(goods))
    return replace(stored, quantities=quantities, edits=edits)


def _refunds_of_deleted_lines(
    order: OrderSnapshot, record: Record, refunds: Sequence[Record]
) -> list[tuple[str, int | None, int]]:
    """Return each refund's key, with the paid line and the amount. The shop deducts them twice."""
    listed, found = {str(line["id"]) for line in record[ITEMS]}, []
    for refund in refunds:
        for line in refund.get(ITEMS, ()):
            if str(copies.meta_value(line, "_refunded_item_id")) not in listed:
                paid = (i for i in range(len(order.line_items)) if is_same_product(order, i, line))
                gross = -decimal(line["total"]) - decimal(line["total_tax"])
                amount = minor(f"{gross:f}", order.currency)
                found.append((str(refund["id"]), next(paid, None), amount))
    return found


def _repaid_removals(
    order: OrderSnapshot, goods: Sequence[StoreLine], lowered: Sequence[int]
) -> dict[int, int]:
    """Return the refunded price of the units that staff have taken off since the last sync.

    Other goods in a deleted line's place are an addition, since the refund was not for them.
    """
    refunded, shipping = unmatched_refunds(order), len(order.line_items)
    repaid = {shipping: min(refunded[shipping], lowered[shipping])}
    for index, own in enumerate(lines_of(order)[:shipping]):
        before, now = (
            {position: n["listed"] for position, n in enumerate(lines) if n["index"] == index}
            for lines in (order.known_lines, goods)
        )
        before = before if order.known_lines else {index: own.fields["quantity"]}
        is_replaced = now and all(
            position not in before and goods[position]["quantity"] == count
            for position, count in now.items()
        )
        count = sum(before.values()) - (0 if is_replaced else sum(now.values()))
        price = prorate(own.amount + own.tax, max(count, 0), own.fields["quantity"])
        repaid[index] = min(refunded[index], price if is_replaced else min(price, lowered[index]))
    return {index: amount for index, amount in repaid.items() if amount > 0}


def _exchanged(
    order: OrderSnapshot, missing: Mapping[int, int], parts: Mapping[str, int]
) -> list[int]:
    """Return each line's missing units whose price the buyer does not get back in full."""
    rounding, counts = rounding_of(order.currency, len(order.line_items)), []
    for index, line in enumerate(lines_of(order)[: len(missing)]):
        price = (line.amount + line.tax) // line.fields["quantity"]
        repaid = price and (parts.get(part_key(TOTAL, index), 0) + rounding) // price
        counts.append(max(missing[index] - repaid, 0))
    return counts


def paid_indexes(order: OrderSnapshot, lines: list[LineBalance]) -> dict[int, int]:
    """Return the paid line of the store's lines, by id. Other sizes can fill up a lowered line."""
    lines = [line for line in lines if line.kind == ITEMS]
    matches = match_items(order, lines)
    indexes = {line.record["id"]: index for index, line in matches.items()}
    for (index, match), line in product(matches.items(), lines):
        listed = int(match.record["quantity"]) - match.units_refunded_by_staff
        if listed < order.line_items[index]["quantity"] and is_variant(order, index, line.record):
            indexes.setdefault(line.record["id"], index)
    return indexes


def _goods(
    order: OrderSnapshot, lines: list[LineBalance], indexes: Mapping[int, int]
) -> list[StoreLine]:
    """Return the lines at their known positions. A deleted one stays, without units."""
    count = len(order.line_items)
    earlier: list[Mapping[str, Any]] = [*order.line_items, *order.known_lines[count:]]
    goods = [
        StoreLine(
            id=item.get("id", ""),
            index=None,
            sku=item.get("sku") or "",
            name=line_name(item),
            quantity=0,
            listed=0,
            subtotal=0,
            amount=0,
        )
        for item in earlier
    ]
    for line in lines:
        record, index = line.record, indexes.get(line.record["id"])
        current = StoreLine(
            id=str(record["id"]),
            index=index,
            sku=plain_name(record.get("sku")),
            name=with_options(plain_name(record["name"]), copies.shown_options(record)),
            quantity=line.units,
            listed=int(record["quantity"]),
            subtotal=max(minor(f"{line.net:f}", order.currency), 0),
            amount=line.gross(order.currency),
        )
        ids = [each["id"] for each in goods]
        if index is not None and not ids[index] and is_same_product(order, index, record):
            goods[index] = {**current, "sku": goods[index]["sku"], "name": goods[index]["name"]}
        elif current["id"] in ids:
            goods[ids.index(current["id"])] = current
        else:
            goods.append(current)
    return goods


def is_marked_down(order: OrderSnapshot, record: Record) -> bool:
    """Whether staff have lowered a price, rather than a coupon that the store applied again."""
    coupons = sum(minor(line["discount"], order.currency) for line in record["coupon_lines"])
    excess = coupons - sum(line.discount for line in lines_of(order))
    is_by_coupon = excess > rounding_of(order.currency, len(order.line_items))
    return _price_change(order, record) < 0 and not is_by_coupon


def _price_change(order: OrderSnapshot, record: Record) -> int:
    """Return the change before tax. The store changes the tax by itself, but not the prices."""
    written = sum(line.amount for line in lines_of(order) if line.name != TAX_FEE)
    lines = (line for line in lines_left(record, ()) if line.record.get("name") != TAX_FEE)
    net = sum(minor(f"{line.net:f}", order.currency) for line in lines)
    change = net - written
    return change if abs(change) > rounding_of(order.currency, len(order.line_items)) else 0


def _deducted_amounts(
    order: OrderSnapshot, record: Record, refunds: Sequence[Record], indexes: Mapping[int, int]
) -> dict[str, list[int]]:
    """A fee that stands for the order's tax belongs to no line."""
    own = lines_of(order)
    others = (line for line in own if line.kind != ITEMS and line.name != TAX_FEE)
    charged = [line.amount + line.tax for line in own if line.kind == ITEMS]
    charged.append(sum(max(line.amount + line.tax, 0) for line in others))
    edited = _balances(order, record, (), indexes)
    amounts = {TOTAL: list(map(sub, charged, edited, strict=False))}
    if order.quote is None:  # the merchant's prices are net, and the shop may have taxed them
        untaxed = {kind: [line | {"taxes": []} for line in record[kind]] for kind in KINDS}
        net = [
            max(amount, 0)
            for amount in map(sub, charged, _balances(order, untaxed, (), indexes), strict=False)
        ]
        lowered = max(order.total - minor(record["total"], order.currency), 0)
        amounts[TOTAL] = spread(lowered, net) if any(net) else net
    for refund in refunds:
        amounts[str(refund["id"])] = list(
            map(sub, edited, _balances(order, record, [refund], indexes), strict=False)
        )
    return amounts


def _balances(
    order: OrderSnapshot, record: Record, refunds: Sequence[Record], indexes: Mapping[int, int]
) -> list[int]:
    balances = [0] * (len(order.line_items) + 1)
    for line in lines_left(record, refunds):
        is_charge = line.kind != ITEMS and line.record.get("name") != TAX_FEE
        if (index := -1 if is_charge else indexes.get(line.record["id"])) is not None:
            balances[index] += line.gross(order.currency)
    return balances
