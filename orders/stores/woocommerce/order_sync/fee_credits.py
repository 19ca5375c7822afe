"""Give a pending order's credits the tax that they had in the cart. Pure functions.

In an order, WooCommerce ignores a negative fee's tax status and class. Its result differs from the
cart's if a plugin applied the credit after tax, or if the shipping method is not taxable. An item
keeps its class even with a negative amount, so such a credit becomes an item without a product.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from decimal import Decimal
from typing import Any

from orders.base.shares import spread
from orders.stores.woocommerce.order_sync.copies import meta_value
from orders.stores.woocommerce.order_sync.lines import (
    CREDIT_KEY,
    FEES,
    ITEMS,
    SHIPPING,
    Line,
    is_credit,
)
from orders.stores.woocommerce.values import decimal, major, minor

UNTAXED_CLASS = "0"
# The fraction of the store's last decimal that an amount can move by and round the same way.
MAX_OFFSET = Decimal("0.49")

Record = dict[str, Any]
Pair = tuple[Line, Record]


def credits_as_items(
    pairs: Sequence[Pair], link: Mapping[str, int], *, currency: str, unit: Decimal
) -> Record:
    """Return the update that replaces all credits, if no other line has the wrong tax.

    `link` has the new items' product fields, and `unit` is the store's last decimal.
    """
    fees = [(line, stored) for line, stored in pairs if line.kind == FEES and line.amount < 0]
    mistaxed = [pair for pair in pairs if _is_mistaxed(*pair, currency, unit)]
    if not mistaxed or any(pair not in fees for pair in mistaxed):
        return {}
    costs = _costs_by_class(pairs)
    return {
        ITEMS: [{**link, **item} for fee, _ in fees for item in _items(fee, costs, currency, unit)],
        FEES: [{"id": stored["id"], "name": None} for _, stored in fees],
    }


def with_credit_items(lines: list[Line], record: Record, currency: str) -> list[Line]:
    """Replace the credits among Sarvex's lines with any items that the store has for them."""
    items = [
        Line(
            kind=ITEMS,
            name=stored["name"],
            amount=int(decimal(meta_value(stored, CREDIT_KEY))),
            tax=minor(stored["total_tax"], currency),
            fields={"quantity": 1},
        )
        for stored in sorted(filter(is_credit, record[ITEMS]), key=lambda stored: stored["id"])
    ]
    return [*(line for line in lines if line.amount >= 0), *items] if items else lines


def _is_mistaxed(line: Line, stored: Record, currency: str, unit: Decimal) -> bool:
    """A charge's tax can be a unit off for each rate until its fractions of a cent are found."""
    rates = sum(bool(tax["total"]) for tax in stored["taxes"])
    tolerance = unit * rates if line.amount >= 0 else unit / 2
    return abs(decimal(stored["total_tax"]) - major(line.tax, currency)) > tolerance


def _costs_by_class(pairs: Sequence[Pair]) -> Counter[str]:
    """A cart counts its shipping in the first item's class, even if the shipping is untaxed."""
    costs, first_item = Counter[str](), pairs[0][1]
    for line, stored in pairs:
        if line.kind == SHIPPING:
            costs[first_item["tax_class"]] += line.amount
        elif line.amount > 0:
            costs[stored["tax_class"] if line.tax else UNTAXED_CLASS] += line.amount
    return +costs


def _items(credit: Line, costs: Counter[str], currency: str, unit: Decimal) -> Iterator[Record]:
    """Yield an item for each class. Shares keep their fractions of a cent, as in the cart."""
    weights = costs if credit.tax and costs else Counter([UNTAXED_CLASS])
    shares = spread(credit.amount, list(weights.values()), max(minor(unit, currency), 1))
    for (tax_class, weight), share in zip(weights.items(), shares, strict=True):
        exact = major(credit.amount, currency) * weight / weights.total()
        rounded, offset = major(share, currency), unit * MAX_OFFSET
        amount = f"{min(max(exact, rounded - offset), rounded + offset):.6f}"
        if share:
            yield {
                "name": credit.name,
                "quantity": 1,
                "tax_class": tax_class,
                "subtotal": amount,
                "total": amount,
                "meta_data": [{"key": CREDIT_KEY, "value": str(share)}],
            }
