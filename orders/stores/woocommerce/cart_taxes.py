"""Add the cart's tax breakdown and listed prices to a quote. Pure functions."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from decimal import Decimal
from typing import Any

from orders.base.shares import fitting_rates
from orders.stores.quotes import PERCENTAGE, Quote, QuotedLine, TaxLine
from orders.stores.woocommerce.values import plain_text

Price = Callable[[object], int]


def with_taxes(
    quote: Quote, entries: Mapping[str, Any], totals: Mapping[str, Any], price: Price
) -> Quote:
    """Return the quote with its tax lines and listed prices. `entries` are the cart's, by SKU."""
    listed = [_listed(line, entries.get(line.sku), price) for line in quote.lines]
    tax_modes = {includes_tax for _, includes_tax in listed} - {None}
    includes_tax = any(tax_modes) if tax_modes else None
    lines = tuple(
        replace(line, subtotal_with_tax=amount if includes_tax else None)
        for line, (amount, _) in zip(quote.lines, listed, strict=True)
    )
    taxed = [(line.subtotal - line.discount, line.tax) for line in lines]
    taxed += [
        (part["amount"], part["tax"])
        for part in (*quote.reference["shipping"], *quote.reference["fees"])
    ]
    stated = [_tax_line(line, price) for line in totals.get("tax_lines") or ()]
    tax_lines = _with_bases(stated, [part for part in taxed if part[1]], max(price(1), 1))
    return replace(
        quote,
        lines=lines,
        shipping_options=tuple(
            rate if includes_tax else replace(rate, amount_with_tax=None)
            for rate in quote.shipping_options
        ),
        prices_include_tax=includes_tax,
        tax_lines=tuple(tax_lines) if quote.tax_amount else (),
    )


def _listed(
    line: QuotedLine, entry: Mapping[str, Any] | None, price: Price
) -> tuple[int, bool | None]:
    """Return the line's amount with tax, and whether the cart shows that; None if it is untaxed."""
    if entry is None or entry["quantity"] != line.quantity:
        return line.subtotal, None
    net = price(entry["totals"]["line_subtotal"])
    gross = net + price(entry["totals"].get("line_subtotal_tax") or 0)
    unit = (entry.get("prices") or {}).get("price")
    if gross == net or not unit:
        return gross, None
    shown = price(unit) * line.quantity
    is_rounding = abs(shown - gross) <= max(price(1), 1)
    return shown if is_rounding else gross, abs(shown - gross) < abs(shown - net)


def _tax_line(line: Mapping[str, Any], price: Price) -> TaxLine:
    rate = str(line.get("rate") or "").removesuffix("%")
    return TaxLine(
        name=plain_text(line.get("name"), most=100) or "Tax",
        rate=rate if re.fullmatch(PERCENTAGE, rate) else "",
        amount=price(line["price"]),
    )


def _with_bases(lines: list[TaxLine], taxed: Sequence[tuple[int, int]], unit: int) -> list[TaxLine]:
    """Add each rate's base, which the cart does not state, if the amounts allow only one.

    Each (net, tax) pair must fit exactly one rate, or all rates together, to within rounding.
    """
    if not all(line.rate for line in lines):
        return lines
    rates = [Decimal(line.rate) / 100 for line in lines]
    bases = [0] * len(lines)
    for net, tax in taxed:
        if (fitting := fitting_rates(net, tax, rates, unit)) is None:
            return lines
        for index in fitting:
            bases[index] += net
    triples = list(zip(lines, bases, rates, strict=True))
    if any(abs(base * rate - line.amount) > unit * len(taxed) for line, base, rate in triples):
        return lines
    return [replace(line, base=base) for line, base, _ in triples]
