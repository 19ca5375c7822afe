"""The goods of an order that a store's staff have edited. Makes no query.

The store owns the goods, and `Order.line_items` only says what was paid for. `Order.store_lines`
starts with the product of each paid line, and then has the products that staff added. A line keeps
its position, because parcels refer to it.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from typing import Any

from django.utils.translation import gettext as _

from orders.accounting.line_items import counted, line_name
from orders.accounting.order_units import digital_lines, parcels_of, units_of
from orders.accounting.store_changes import amount_due
from orders.base.order_items import ItemQuantity, Parcel, StoreLine
from orders.currencies import local_amount
from orders.models import Order


def current_lines(order: Order) -> list[StoreLine]:
    return [line for line in order.store_lines or () if line["quantity"]]


def current_names(order: Order) -> list[str]:
    """Name the store's goods, or the ordered ones if its staff have left none or changed none."""
    return counted(current_lines(order) or order.line_items)


def goods_notice(order: Order) -> str:
    """Tell the buyer what they get, and of a higher total, which they may have paid to the shop."""
    sentences = []
    if current_lines(order) and order.status not in (Order.Status.CANCELLED, Order.Status.REFUNDED):
        items = {"items": ", ".join(current_names(order))}
        sentences.append(_("The shop has changed this order. It now has: %(items)s.") % items)
    if due := amount_due(order):
        sentences.append(
            _("The shop has added %(amount)s, which is not charged to the original payment method.")
            % {"amount": local_amount(due, order.currency)}
        )
    return " ".join(sentences)


def is_exchanged(order: Order, index: int) -> bool:
    """Whether staff have put another product in the place of a paid line's units."""
    added = (order.store_lines or [])[len(order.line_items) :]
    return any(line["index"] == index for line in added)


def named_lines(order: Order) -> list[Mapping[str, Any]]:
    """Return the paid lines, each with the name of what the buyer gets for it, or first got."""
    named = with_store_names(order.line_items, order.store_lines or ())
    firsts = (parcel for parcel in parcels_of(order) if "replaces" not in parcel)
    sent = {item["index"] for parcel in firsts for item in goods_in(parcel)}
    for line in units_of(order) if order.store_lines else ():
        if not line.to_ship and sent & {line.index, *lines_for(order, line.index)} == {line.index}:
            named[line.index] = order.line_items[line.index]
    return named


def goods_lines(order: Order) -> list[Mapping[str, Any]]:
    """Return the product at each position of a parcel's goods."""
    return [*order.line_items, *(order.store_lines or [])[len(order.line_items) :]]


def with_store_names(
    items: Sequence[Mapping[str, Any]], lines: Sequence[StoreLine]
) -> list[Mapping[str, Any]]:
    """A deleted line has the name of the added goods, if its money paid for them."""
    named = list(items)
    for index, (item, line) in enumerate(zip(items, lines, strict=False)):
        if line["index"] is None and line["name"] != line_name(item):
            named[index] = {"name": line["name"]}
    for index in {line["index"] for line in lines[len(items) :] if line["index"] is not None}:
        names = (line["name"] for line in lines if line["index"] == index)
        named[index] = {"name": " / ".join(names)}
    return named


def packed_goods(order: Order) -> Counter[int]:
    """Return the shipped units of each of the store's lines, less those that it exchanged."""
    packed = Counter[int]()
    for parcel in parcels_of(order):
        for item in () if is_resent(parcel) else goods_in(parcel):
            packed[item["index"]] += item["quantity"]
        for item in parcel.get("swapped_items", ()):
            packed[item["index"]] -= item["quantity"]
    return packed


def unpacked_goods(order: Order) -> Counter[int]:
    """A returned unit has left both the store's line and its parcel."""
    lines = enumerate(order.store_lines or ())
    goods = Counter({position: line["quantity"] for position, line in lines})
    for units in units_of(order):
        goods[min(lines_for(order, units.index), default=units.index)] += units.returned
    return goods - packed_goods(order)


def is_resent(parcel: Parcel) -> bool:
    """Whether the parcel is a replacement from Sarvex, which lists only paid lines."""
    return "replaces" in parcel and "store_items" not in parcel


def goods_in(parcel: Parcel) -> Sequence[ItemQuantity]:
    return parcel.get("store_items", parcel["line_items"])


def goods_for(order: Order, quantities: Mapping[int, int]) -> Counter[int]:
    """Return the goods that leave with these paid units. The last ones take all that are left."""
    available, goods, digital = unpacked_goods(order), Counter[int](), digital_lines(order)
    parts = (line for line in units_of(order) if line.index not in digital)
    if quantities and all(line.unshipped <= quantities.get(line.index, 0) for line in parts):
        return available
    for index, count in quantities.items():
        limit = goods.total() + count
        for position in lines_for(order, index):
            goods[position] = min(available[position], limit - goods.total())
    return +goods


def lines_for(order: Order, index: int) -> dict[int, StoreLine]:
    lines = enumerate(order.store_lines or ())
    return {position: line for position, line in lines if line["index"] == index}
