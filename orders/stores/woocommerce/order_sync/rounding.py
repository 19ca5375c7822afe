"""Find the net amounts that WooCommerce's rounding turns into a quote. Pure functions.

Where prices include tax, a net amount has fractions of a cent that the cart does not show: 9.99
at 20% is 8.325 net, and neither 8.32 nor 8.33 leads back to it. Amounts are in major units.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from decimal import ROUND_HALF_DOWN, ROUND_HALF_UP, Decimal
from typing import Any

from orders.stores.woocommerce.order_sync.lines import FEES, ITEMS, SHIPPING
from orders.stores.woocommerce.values import decimal

PRECISION = Decimal("0.000001")
# Fractions of the store's last decimal, the smallest first.
OFFSETS = sorted((Decimal(hundredths) / 100 for hundredths in range(-50, 50)), key=abs)

Record = dict[str, Any]


@dataclass(frozen=True, slots=True, kw_only=True)
class Target:
    """A line's quoted amount and tax, with its present amount and tax rates in the store."""

    kind: str
    amount: Decimal
    tax: Decimal
    stored_amount: Decimal
    rates: tuple[Decimal, ...]


def rates_of(line: Record) -> tuple[Decimal, ...]:
    net = decimal(line["total"])
    return tuple((tax / net).quantize(PRECISION) for tax in _taxes(line)) if net else ()


@dataclass(frozen=True, slots=True, kw_only=True)
class Rounding:
    """A store's rules. It rounds each line to `unit`, or with `at_subtotal` only the sums."""

    unit: Decimal
    at_subtotal: bool
    prices_include_tax: bool

    @classmethod
    def of(cls, record: Record, *, unit: Decimal) -> Rounding:
        """Return the rules that explain an order's totals. `unit` is that of its currency."""
        candidates = [
            cls(
                unit=other,
                at_subtotal=at_subtotal,
                prices_include_tax=bool(record.get("prices_include_tax")),
            )
            for other in (unit, *(Decimal(1).scaleb(-decimals) for decimals in range(5)))
            for at_subtotal in (False, True)
        ]
        return next((rules for rules in candidates if rules.explains(record)), candidates[0])

    def round(self, amount: Decimal) -> Decimal:
        return (amount / self.unit).quantize(1, ROUND_HALF_UP) * self.unit

    def fit(self, targets: Sequence[Target], *, total: Decimal, tax: Decimal) -> list[Decimal]:
        """Return each line's net amount. If more than rounding differs, it is the quoted one."""
        amounts = [self._fit_line(target) for target in targets]
        shares = list(map(self._share, targets, amounts, strict=False))
        gross, taxes = _sums(shares)
        if max(abs(gross - total), abs(taxes - tax)) > self.unit * (len(targets) + 2):
            return [target.amount for target in targets]

        def error(sums: tuple[Decimal, Decimal]) -> tuple[Decimal, ...]:
            rounded = abs(self.round(sums[0]) - total), abs(self.round(sums[1]) - tax)
            return *rounded, any(rounded) * (abs(sums[0] - total) + abs(sums[1] - tax))

        largest_first = sorted(enumerate(targets), key=lambda pair: -pair[1].amount)
        # The total must be the charge, so as a last resort an item's quoted amount changes.
        for is_last_resort in (False, True):
            for index, target in largest_first:
                gross, taxes = _sums(shares)
                if not error((gross, taxes))[0 if is_last_resort else -1]:
                    break
                options = [amounts[index], *self._around(target, target.amount)]
                if is_last_resort and target.kind == ITEMS:
                    shortfall = (total - gross) / (1 + sum(target.rates))
                    options += self._around(target, amounts[index] + shortfall)
                others = gross - shares[index][0], taxes - shares[index][1]
                errors = [error(_sums([others, self._share(target, net)])) for net in options]
                amounts[index] = options[errors.index(min(errors))]
                shares[index] = self._share(target, amounts[index])
        return amounts

    def _fit_line(self, target: Target) -> Decimal:
        exact = ((target.amount + target.tax) / (1 + sum(target.rates))).quantize(PRECISION)
        for net in (target.stored_amount, exact, *self._around(target, target.amount)):
            tax = self._round_tax(self._share(target, net)[1])
            if (self.round(net), tax) == (target.amount, target.tax):
                return net
        return target.amount

    def _around(self, target: Target, amount: Decimal) -> Iterator[Decimal]:
        if target.amount and (target.kind != FEES or target.tax):
            nets = ((amount + offset * self.unit).quantize(PRECISION) for offset in OFFSETS)
            yield from (net for net in nets if net * target.amount >= 0)

    def _share(self, target: Target, net: Decimal) -> tuple[Decimal, Decimal]:
        taxes = ((net * rate).quantize(PRECISION, ROUND_HALF_UP) for rate in target.rates)
        return self._gross_and_tax(target.kind, net, taxes)

    def _gross_and_tax(
        self, kind: str, net: Decimal, taxes: Iterable[Decimal]
    ) -> tuple[Decimal, Decimal]:
        """Return one line's contribution to the order's total and tax."""
        tax = sum(taxes if self.at_subtotal else map(self._round_tax, taxes), Decimal(0))
        is_rounded = kind == SHIPPING or (kind == ITEMS and not self.at_subtotal)
        return (self.round(net) if is_rounded else net) + tax, tax

    def _round_tax(self, tax: Decimal) -> Decimal:
        mode = ROUND_HALF_DOWN if self.prices_include_tax else ROUND_HALF_UP
        return (tax / self.unit).quantize(1, mode) * self.unit

    def explains(self, record: Record) -> bool:
        lines = [(kind, line) for kind in (ITEMS, SHIPPING, FEES) for line in record[kind]]
        shares = [
            self._gross_and_tax(kind, decimal(line["total"]), _taxes(line)) for kind, line in lines
        ]
        line_taxes = [decimal(line["total_tax"]) for _, line in lines]
        totals = [decimal(record["total"]), decimal(record["total_tax"])]
        return [tax for _, tax in shares] == line_taxes and totals == [
            self.round(amount) for amount in _sums(shares)
        ]


def _taxes(line: Record) -> list[Decimal]:
    return [decimal(part["total"] or 0) for part in line["taxes"]]


def _sums(shares: Sequence[tuple[Decimal, Decimal]]) -> tuple[Decimal, Decimal]:
    zero = Decimal(0)
    return sum((gross for gross, _ in shares), zero), sum((tax for _, tax in shares), zero)
