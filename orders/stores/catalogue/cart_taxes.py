"""Apply a region's tax rates to a cart's lines and shipping. Pure, and only integers."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from decimal import Decimal

from orders.base.shares import prorate, spread
from orders.models import Product, TaxRate
from orders.stores.quotes import TaxLine

MILLION = 1_000_000


def millionths(percentage: Decimal) -> int:
    return int(percentage * 10_000)


@dataclass(frozen=True, slots=True, eq=False)
class Tax:
    """A `rate` in millionths. It splits a listed price into its net amount and its tax."""

    step: int
    rate: int = 0
    included: bool = False
    entry: TaxRate | None = None

    def on(self, listed: int) -> int:
        base = MILLION + self.rate if self.included else MILLION
        return prorate(listed, self.rate, base, self.step)

    def net(self, listed: int) -> int:
        return listed - self.on(listed) if self.included else listed

    def gross(self, listed: int) -> int:
        return listed if self.included else listed + self.on(listed)


class CartTaxes:
    """The tax of each of a cart's `lines`. `rates` are the region's, by tax class."""

    def __init__(
        self, products: Sequence[Product], rates: Mapping[str, TaxRate], step: int
    ) -> None:
        by_class = {
            name: Tax(step, millionths(rate.percentage), rate.included_in_prices, rate)
            for name, rate in rates.items()
        }
        self._products, self._none = products, Tax(step)
        self._standard = by_class.get("", self._none)
        self.lines = [
            by_class.get(product.tax_class, self._standard) if product.taxable else self._none
            for product in products
        ]
        self.are_included = any(tax.included for tax in (self._standard, *self.lines))

    def shipping_weights(self, payable: Sequence[int], listed: Sequence[int]) -> dict[Tax, int]:
        """Return the value of the shipped goods by the tax on their share of the shipping.

        That is their own rate if it applies to shipping, or else the standard rate if that does.
        """
        shipped = [
            index for index, product in enumerate(self._products) if product.requires_shipping
        ]
        amounts = payable if any(payable[index] for index in shipped) else listed
        weights: dict[Tax, int] = defaultdict(int)
        for index in shipped:
            choices = (self.lines[index], self._standard)
            applicable = (tax for tax in choices if tax.entry and tax.entry.applies_to_shipping)
            weights[next(applicable, self._none)] += amounts[index]
        return weights


def shipping_shares(amount: int, weights: Mapping[Tax, int], step: int) -> list[tuple[Tax, int]]:
    if len(weights) < 2:
        return [(tax, amount) for tax in weights]
    return list(zip(weights, spread(amount, list(weights.values()), step), strict=True))


def tax_lines(parts: Iterable[tuple[Tax, int]]) -> dict[Tax, TaxLine]:
    """Sum listed amounts by their rate."""
    taxed = defaultdict(list)
    for tax, amount in parts:
        taxed[tax].append(amount)
    return {
        tax: TaxLine(
            name=f"Tax ({tax.entry.region})",
            rate=f"{Decimal(tax.entry.percentage).normalize():f}",
            base=sum(map(tax.net, amounts)),
            amount=sum(map(tax.on, amounts)),
        )
        for tax, amounts in taxed.items()
        if tax.entry and any(amounts)
    }
