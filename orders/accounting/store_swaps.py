"""The shipped goods that a store's staff have since replaced with others. Makes no query."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping
from itertools import product
from typing import NamedTuple

from orders.accounting.order_units import units_of
from orders.accounting.store_lines import is_exchanged, packed_goods
from orders.models import Order


class Swap(NamedTuple):
    """Units of the paid line at `line`. `old` and `new` are positions in `Order.store_lines`."""

    line: int
    old: int
    new: int
    quantity: int


def swaps_of(order: Order, *, unpacking: Mapping[int, int] | None = None) -> list[Swap]:
    """Return the swaps whose new goods are in no parcel, or are among those of `unpacking`."""
    gone, added = _differences(order, Counter(unpacking))
    paid, swaps = _paid_lines(order), []
    for old, new in sorted(product(gone, added), key=lambda pair: paid[pair[0]] != paid[pair[1]]):
        line = paid[new] if paid[old] is None else paid[old]
        if line is not None and (count := min(gone[old], added[new])):
            swaps.append(Swap(line, old, new, count))
            gone[old] -= count
            added[new] -= count
    return swaps


def swapped_lines(order: Order) -> set[int]:
    """Return the paid lines with a swap that no replacement has recorded."""
    gone = (old for old in _differences(order, Counter())[0] if is_exchanged(order, old))
    return {*gone, *(swap.line for swap in swaps_of(order))}


def _differences(order: Order, unpacking: Counter[int]) -> tuple[Counter[int], Counter[int]]:
    """Return the packed goods that the store no longer lists, and its goods that are not packed.

    Refunds explain some of the former, and paid units that have yet to ship some of the latter.
    """
    if not order.store_lines:
        return Counter(), Counter()
    listed = Counter({at: line["quantity"] for at, line in enumerate(order.store_lines)})
    packed, paid = packed_goods(order) - unpacking, _paid_lines(order)
    gone, added = packed - listed, listed - packed
    for line in units_of(order):
        for goods, explained in ((gone, line.returned + line.pending), (added, line.unpacked)):
            own = [position for position in goods.elements() if paid[position] == line.index]
            goods.subtract(own[:explained])
    return +gone, +added


def _paid_lines(order: Order) -> list[int | None]:
    count = len(order.line_items)
    return [*range(count), *(line["index"] for line in (order.store_lines or [])[count:])]
