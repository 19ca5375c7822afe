"""What each refund was entered for, or has been assigned to. Makes no query."""

from __future__ import annotations

from collections import Counter, defaultdict
from dataclasses import dataclass, field

from orders import currencies
from orders.accounting.paid_amounts import shipping_parts
from orders.accounting.split_refunds import (
    DEDUCTED,
    GOODWILL,
    MONEY_OFF,
    OFFLINE,
    SHIPPING,
    UNASSIGNED,
    UNITS,
    RefundLine,
    SplitRefund,
)
from orders.base.order_items import BOUNCED, PENDING, ItemRefund, restocked
from orders.base.shares import spread, spread_within
from orders.models import Order


@dataclass(slots=True)
class Entered:
    """`assigned` is the money that pays the `entries`, or None if they are the refund's own."""

    entries: list[str] = field(default_factory=list)
    named: list[RefundLine] = field(default_factory=list)
    restocked: Counter[int] = field(default_factory=Counter)
    assigned: int | None = 0

    def add(self, entry: ItemRefund, money: list[int], count: int, *, has_units: bool) -> None:
        """Add the `money` for each of `count` lines, and for each part of the shipping."""
        self.entries.append(entry["id"])
        self.restocked.update(restocked(entry) if has_units else {})
        units = {line["index"]: line for line in entry["lines"] if has_units}
        for at, amount in enumerate(money):
            price = 0
            if line := units.get(at):
                price, name = min(line["amount"], amount), line.get("name", "")
                self.named.append(RefundLine(UNITS, price, 0, at, line["quantity"], name))
            if amount > price:
                kind = MONEY_OFF if at < count else SHIPPING
                self.named.append(RefundLine(kind, amount - price, 0, at))

    def lines(self, amount: int) -> list[RefundLine]:
        """Return the lines of a refund of `amount`, without their tax."""
        unassigned = 0 if self.assigned is None else max(amount - self.assigned, 0)
        rest = amount - unassigned - sum(line.amount for line in self.named)
        others = ((GOODWILL if rest > 0 else DEDUCTED, rest), (UNASSIGNED, unassigned))
        return [*self.named, *(RefundLine(*row) for row in others if row[1] and self.entries)]


def entered_refunds(order: Order, refunds: list[SplitRefund]) -> dict[str, Entered]:
    """Return them by reference. An entry's units go to the last refund that pays it."""
    entered: dict[str, Entered] = defaultdict(Entered)
    step, count = currencies.get_currency(order.currency).step, len(order.line_items)
    uncounted = {refund.reference for refund in refunds if not refund.counts}
    unlinked = (each for each in refunds if each.is_pending or each.is_offline)
    made_for = {refund.items_id: refund.reference for refund in unlinked}
    offline = _offline_payers(order, [refund for refund in refunds if refund.is_offline])
    for entry in order.item_refunds or ():
        own, money = entry["refund"] or made_for.get(entry["id"], ""), _money(order, entry)
        payers = {name: n for name, n in entry.get("covers", {}).items() if name != OFFLINE}
        payers |= offline[entry["id"]]
        if entry["status"] in (PENDING, BOUNCED):  # a bounced refund keeps the tax that it had
            payers = {name: amount for name, amount in payers.items() if name in uncounted}
        if own:
            payers[own] = sum(money)
            entered[own] = Entered(assigned=None)  # in place of an earlier attempt's
        last = own or max(payers, default="")
        for reference, amount in sorted(payers.items(), key=lambda pay: (pay[0] == last, pay[0])):
            taken, payer = spread_within(min(amount, sum(money)), money, step), entered[reference]
            money = [left - part for left, part in zip(money, taken, strict=True)]
            payer.add(entry, taken, count, has_units=reference == last)
            if payer.assigned is not None:
                payer.assigned += amount
    return entered


def requested_lines(order: Order, entry: ItemRefund, amount: int) -> list[RefundLine]:
    """Return the lines that a refund of `amount` was sent with, whatever its outcome."""
    entered = Entered(assigned=None)
    entered.add(entry, _money(order, entry), len(order.line_items), has_units=True)
    return entered.lines(amount)


def prices_of(entry: ItemRefund, count: int, shipping: list[int]) -> list[int]:
    """Return the entry's price for `count` lines, and for each part of the `shipping`."""
    parts = entry.get("shipping_parts") or spread(entry["shipping_amount"], shipping)
    amounts = {line["index"]: line["amount"] for line in entry["lines"]}
    return [*map(amounts.get, range(count), [0] * count, strict=True), *parts]


def _money(order: Order, entry: ItemRefund) -> list[int]:
    shipping = [part.total for part in shipping_parts(order.checkout)] or [1]
    split = entry.get("split", [])
    return [*split, *prices_of(entry, len(order.line_items), shipping)[len(split) :]]


def _offline_payers(order: Order, refunds: list[SplitRefund]) -> dict[str, Counter[str]]:
    """An entry covers part of their sum. Give it the refund that it names, or else the oldest."""
    payers: dict[str, Counter[str]] = defaultdict(Counter)
    left = {refund.reference: refund.amount for refund in refunds}
    own = {refund.items_id: refund.reference for refund in refunds}
    for entry in sorted(order.item_refunds or (), key=lambda entry: entry["id"] not in own):
        amount = entry.get("covers", {}).get(OFFLINE, 0) * (entry["status"] != BOUNCED)
        named = own.get(entry["id"]) or entry.get("offline")
        for reference in sorted(left, key=lambda reference: reference != named):
            if share := min(amount - payers[entry["id"]].total(), left[reference]):
                payers[entry["id"]][reference] = share
                left[reference] -= share
    return payers
