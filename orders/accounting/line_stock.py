"""Which of an order's units are out of stock, and which can go back. Makes no query.

A unit leaves the stock when it is bought, and so does each replacement. It returns once, whether
a user restocks it, a refund does or a replacement does.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field

from orders.accounting.line_items import product_of
from orders.accounting.order_units import Units, parcels_of, units_of
from orders.accounting.replacements import unreplaced_units
from orders.base.order_items import PENDING, ItemRefund, Restock, restocked, restocked_unshipped
from orders.models import Order


@dataclass(slots=True)
class LineStock:
    """The counters are by SKU, because an exchange sends another product than the line's `sku`.

    `away` units have shipped and are not restocked. `unreplaced` ones have shipped and were not
    sent again. `stranded` units will never ship, and are not restocked.
    """

    units: Units
    sku: str
    stranded: int = 0
    restocked: int = 0
    away: Counter[str] = field(default_factory=Counter)
    unreplaced: Counter[str] = field(default_factory=Counter)

    def with_buyer(self, *, counting: int = 0) -> Counter[str]:
        """Return the units that the buyer keeps, `counting` that many of the refunded ones.

        A refund names no SKU. It is for the units that came back, and then for the oldest.
        """
        refunded = max(self.units.returned - counting, 0)
        came_back = first(self.unreplaced - self.away, refunded)
        others = self.unreplaced - came_back
        return others - first(others, refunded - came_back.total())

    @property
    def due(self) -> Counter[str]:
        """The refunded and replaced units that are not restocked."""
        return self.away - self.with_buyer()

    def rows(self, returned: Counter[str], unshipped: int = 0) -> list[Restock]:
        counts = returned + Counter({self.sku: unshipped})
        index, never_left = self.units.index, {self.sku: unshipped}
        return [
            Restock(index=index, sku=sku, quantity=count, unshipped=never_left.get(sku, 0))
            for sku, count in counts.items()
        ]


def stock_of(order: Order) -> list[LineStock]:
    """Return one count for each line."""
    lines = [LineStock(units, _sku(order, units.index)) for units in units_of(order)]
    unreplaced = unreplaced_units(order)
    for parcel in parcels_of(order):
        for item in parcel["line_items"]:
            line, sku = lines[item["index"]], product_of(order.line_items, item).get("sku") or ""
            line.away[sku] += item["quantity"]
            line.unreplaced[sku] += unreplaced[parcel["id"]][item["index"]]
    for line in lines:
        units = line.units
        line.stranded = min(units.removed, units.ordered - units.shipped)
        if order.status == Order.Status.REFUNDED:
            line.stranded += units.unpacked
        elif units.is_order_shipped:  # downloads are in no parcel
            line.away[line.sku] += units.unpacked
            line.unreplaced[line.sku] += units.unpacked
    of_refunds = (row for entry in order.item_refunds or () for row in restocks_of(order, entry))
    for row in (*of_refunds, *(order.restocks or ())):
        line = lines[row["index"]]
        unshipped = min(row["unshipped"], line.stranded)
        line.stranded -= unshipped
        line.away -= Counter({row["sku"]: row["quantity"] - unshipped})
        line.restocked += row["quantity"]
    return lines


def unclear_restocks(order: Order) -> dict[int, Counter[str]]:
    """Return the restocked units that may have been the buyer's, by line and SKU."""
    units: dict[int, Counter[str]] = {}
    for row in order.restocks or ():
        if row.get("is_unclear"):
            units.setdefault(row["index"], Counter())[row["sku"]] += row["quantity"]
    return units


def unclear_lines(order: Order, entry: ItemRefund | None = None) -> set[int]:
    """Return the lines of which a refund may restock a unit twice, or the wrong product.

    Without its `entry`, the refund is for one shipped unit of each line.
    """
    unclear, lines = unclear_restocks(order), stock_of(order)
    returned = dict.fromkeys(range(len(lines)), 1)
    if entry:
        unshipped = restocked_unshipped(entry)
        returned = {index: count - unshipped[index] for index, count in restocked(entry).items()}
    return {
        index
        for index, count in returned.items()
        if count > 0
        and (kept := lines[index].with_buyer())
        and kept <= lines[index].away
        and (index in unclear or (len(kept) > 1 and count < kept.total()))
    }


def restocks_of(order: Order, entry: ItemRefund) -> list[Restock]:
    """Return what a refund by item has put back in stock."""
    if "restocks" in entry or entry["status"] == PENDING:
        return entry.get("restocks", [])
    unshipped = restocked_unshipped(entry)
    return [
        Restock(index=i, sku=_sku(order, i), quantity=count, unshipped=min(unshipped[i], count))
        for i, count in restocked(entry).items()
    ]


def plan_refund_restocks(order: Order, entry: ItemRefund) -> list[Restock]:
    """Return what a refund restocks. The order must count its units, but not its restocks yet."""
    lines, never_left, rows = stock_of(order), restocked_unshipped(entry), []
    for index, wanted in restocked(entry).items():
        line, unshipped = lines[index], never_left[index]
        given_up = line.with_buyer(counting=wanted - unshipped)
        rows += line.rows((given_up - line.with_buyer()) & line.due, min(unshipped, line.stranded))
    return rows


def first(units: Counter[str], count: int) -> Counter[str]:
    """Return up to `count` of the units, in the counter's order."""
    taken: Counter[str] = Counter()
    for sku, available in units.items():
        taken[sku] = min(available, count - taken.total())
    return +taken


def _sku(order: Order, index: int) -> str:
    return order.line_items[index].get("sku") or ""
