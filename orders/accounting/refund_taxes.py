"""Work out a refund's tax, from what the order's other refunds have left. Makes no query.

Items have their own tax. Other money has a share of the tax that is left, and the last refund has
all of it.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass, field, replace

from orders.accounting.entered_refunds import Entered
from orders.accounting.paid_amounts import Paid, less, total_of
from orders.accounting.split_refunds import (
    MONEY_OFF,
    NO_PART,
    SHIPPING,
    UNITS,
    RefundLine,
    RefundPart,
    SplitRefund,
)
from orders.base.shares import prorate, spread, spread_within


@dataclass(slots=True)
class Remainder:
    """The lists have each line and fee, and then the shipping option.

    Goodwill comes off the `money`, and leaves the `prices` as they are.
    """

    money: list[Paid]
    prices: list[Paid]
    units: list[int]
    count: int  # of the lines
    step: int
    # Of the prorated refunds paid another way: the money that names items, and their shares.
    offline_named: Counter[int]
    offline_shares: list[list[Paid]] = field(default_factory=list)

    def take(self, parts: list[RefundPart]) -> None:
        money, prices, units = list(self.money), list(self.prices), list(self.units)
        for at, part in zip(range(len(money)), parts, strict=True):
            if part is not NO_PART:  # most refunds of a long order touch few of its lines
                own = Paid(part.amount - part.goodwill, part.tax - part.goodwill_tax)
                money[at] = Paid(money[at].total - part.amount, money[at].tax - part.tax)
                prices[at] = Paid(prices[at].total - own.total, prices[at].tax - own.tax)
                units[at] -= part.quantity
        self.money, self.prices, self.units = money, prices, units

    def describe(self, refund: SplitRefund, entered: Entered, *, prorates: bool) -> SplitRefund:
        """If it `prorates`, an item has only the tax that earlier goodwill has left on its line."""
        whole, lines = total_of(self.money), entered.lines(refund.amount)
        is_last = refund.amount >= whole.total
        if is_last and not lines and refund.amount == total_of(self.prices).total:
            lines = list(self._everything())
        named, units = [0] * len(self.money), Counter[int]()
        for line in (line for line in lines if line.position >= 0):
            named[line.position] += line.amount
            units[line.position] += line.quantity
        own = self._named(refund.amount, named, self.prices)
        shares = self.money
        if not is_last:
            shares = self._with_goodwill(refund.amount, own)
            # An order never returns more tax than it collected, nor keeps more tax than money.
            fits = 0 <= whole.tax - total_of(shares).tax <= whole.total - refund.amount
            if prorates and refund.is_offline:
                shares = self._added_offline(
                    refund.amount, named if entered.assigned is None else []
                )
            elif prorates or not fits:
                shares = self.prorated(refund.amount, named)
        parts = tuple(
            RefundPart(
                amount=share.total,
                tax=share.tax,
                quantity=self.units[at] if is_last else min(units[at], self.units[at]),
                restocked=entered.restocked[at],
                goodwill=share.total - own[at].total,
                goodwill_tax=share.tax - own[at].tax,
            )
            for at, share in enumerate(shares)
        )
        return replace(refund, lines=self.taxed(lines, total_of(shares).tax), parts=parts)

    def _everything(self) -> Iterable[RefundLine]:
        for at, (price, units) in enumerate(zip(self.prices, self.units, strict=True)):
            if price.total or units:
                kind = UNITS if units else MONEY_OFF if at < self.count else SHIPPING
                yield RefundLine(kind, price.total, 0, at, units)

    def _named(self, amount: int, named: list[int], left: list[Paid]) -> list[Paid]:
        """Return the `named` amounts, lowered to fit into what is `left` and into `amount`."""
        named = [min(n, paid.total) for n, paid in zip(named, left, strict=True)]
        if amount < sum(named):
            named = spread_within(amount, named, self.step)
        return self._with_tax(named, left)

    def _with_goodwill(self, amount: int, own: list[Paid]) -> list[Paid]:
        left = less(self.money, own)
        limits = [max(paid.total, 0) for paid in left]
        shares = spread_within(amount - total_of(own).total, limits, self.step)
        pairs = zip(own, self._with_tax(shares, left), strict=True)
        return [total_of(pair) for pair in pairs]

    def prorated(self, amount: int, named: list[int]) -> list[Paid]:
        """If goodwill has overdrawn a line, only an equal share of every line is sure to fit."""
        totals, taxes = zip(*self.money, strict=True)
        if min(*totals, *taxes) < 0:
            tax = prorate(sum(taxes), amount, sum(totals))
            shares_of_tax = spread(tax, taxes if tax else totals)
            return list(map(Paid, spread(amount, totals, self.step), shares_of_tax, strict=True))
        shares = self._with_goodwill(amount, self._named(amount, named, self.money))
        return self._with_tax([share.total for share in shares], self.money)

    def _added_offline(self, amount: int, own: list[int]) -> list[Paid]:
        """Releases up to 0.6.0 prorated the sum of these refunds, less the earlier ones.

        Every sum had the items that were assigned later, and each refund added its `own`.
        """
        positions = range(len(self.money))
        paid = [total_of([each[at] for each in self.offline_shares]) for at in positions]
        before = replace(self, money=list(map(total_of, zip(self.money, paid, strict=True))))
        covered = spread_within(min(amount, sum(own)), own, self.step)
        self.offline_named.update(dict(enumerate(covered)))
        named = [self.offline_named[at] for at in positions]
        shares = less(before.prorated(amount + total_of(paid).total, named), paid)
        self.offline_shares.append(shares)
        return shares

    def _with_tax(self, amounts: list[int], left: list[Paid]) -> list[Paid]:
        return [Paid(n, self._tax_in(n, paid)) for n, paid in zip(amounts, left, strict=True)]

    def _tax_in(self, amount: int, left: Paid) -> int:
        """Return the amount's share of the tax, so that the rest of it fits in what remains."""
        if not 0 < amount <= left.total:
            return prorate(left.tax, amount, left.total)
        share = min(prorate(left.tax, amount, left.total, self.step), amount, left.tax)
        return max(share, left.tax - (left.total - amount))

    def taxed(self, lines: list[RefundLine], tax: int) -> tuple[RefundLine, ...]:
        """The lines that name no item share the rest of the `tax`. Without any, the others do."""
        prices, taxes = list(self.prices), []
        for line in lines:
            taxes.append(0)
            if (at := line.position) >= 0:
                taxes[-1] = self._tax_in(line.amount, prices[at])
                prices[at] = Paid(prices[at].total - line.amount, prices[at].tax - taxes[-1])
        weights = [abs(line.amount) * (line.position < 0) for line in lines]
        rest = spread(tax - sum(taxes), weights if any(weights) else taxes) if lines else []
        rows = zip(lines, taxes, rest, strict=True)
        return tuple(line._replace(tax=own + share) for line, own, share in rows)
