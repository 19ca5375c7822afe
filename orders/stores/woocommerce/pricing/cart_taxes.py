"""Add the cart's tax breakdown and listed prices to a quote. Pure functions."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from decimal import ROUND_HALF_DOWN, ROUND_HALF_UP, Decimal
from typing import Any

from orders.base.shares import fitting_rates, prorate, spread
from orders.currencies import get_currency
from orders.stores.quotes import PERCENTAGE, Quote, QuotedLine, TaxLine
from orders.stores.woocommerce.values import plain_text

Price = Callable[[object], int]
Positions = tuple[int, ...]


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
    stated = [_tax_line(line, price) for line in totals.get("tax_lines") or ()]
    tax_lines, part_rates = _with_bases(stated, quote, max(price(1), 1))
    reference = dict(quote.reference)
    if quote.fees:
        reference["line_taxes"] = _line_taxes(quote)
        reference["part_rates"] = part_rates if quote.tax_amount else None
    return replace(
        quote,
        lines=lines,
        reference=reference,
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
        name=plain_text(line.get("name"), max_length=100) or "Tax",
        rate=rate if re.fullmatch(PERCENTAGE, rate) else "",
        amount=price(line["price"]),
    )


def _line_taxes(quote: Quote) -> list[int]:
    taxes = [line.tax for line in quote.lines]
    credit = sum(fee.tax for fee in quote.fees if fee.amount < 0)
    return (
        spread(max(sum(taxes) + credit, 0), taxes, get_currency(quote.currency).step)
        if taxes
        else []
    )


def _with_bases(
    lines: list[TaxLine], quote: Quote, unit: int
) -> tuple[list[TaxLine], list[Positions] | None]:
    """Add each rate's base, which the cart does not state, if the amounts allow only one.

    Each taxed part must fit exactly one rate, or all rates together, to within rounding. The store
    shares a credit among the other parts. The second result is the quote's `part_rates`.
    """
    if not (lines and all(line.rate for line in lines)):
        return lines, None
    rates = [Decimal(line.rate) / 100 for line in lines]
    parts = [(line.subtotal - line.discount, line.tax) for line in quote.lines]
    parts += [(fee.amount, fee.tax) for fee in quote.fees]
    fees = range(len(quote.lines), len(parts))
    parts += [(package["amount"], package["tax"]) for package in quote.reference["shipping"]]
    fits: list[Positions] = []
    credit = 0
    for number, (net, tax) in enumerate(parts):
        fitting = fitting_rates(net, tax, rates, unit) if tax else ()
        if fitting is None and net < 0:
            fitting, credit = (), credit - net
        elif fitting is None and number in fees:
            fitting = _exact_rates(net, tax, rates, unit)
        if fitting is None:
            return lines, None
        fits.append(fitting)
    nets = [net for net, _ in parts]

    def sums(positions: list[Positions]) -> list[int]:
        pairs = list(zip(nets, positions, strict=True))
        return [sum(net for net, fit in pairs if index in fit) for index in range(len(lines))]

    def less_credit(weights: list[int]) -> list[int]:
        shares = (prorate(credit, weight, sum(nets) + credit, unit) for weight in weights)
        return [base - share for base, share in zip(sums(fits), shares, strict=True)]

    def error(bases: list[int]) -> Decimal:
        triples = zip(lines, bases, rates, strict=True)
        return max(abs(base * rate - line.amount) for line, base, rate in triples)

    # For a credit, shipping without a class of its own counts at the first item's rates.
    inherited = fits[: fees.stop] + fits[:1] * (len(fits) - fees.stop)
    bases = min(less_credit(sums(fits)), less_credit(sums(inherited)), key=error)
    if error(bases) > unit * sum(bool(tax) for _, tax in parts):
        return lines, None
    shipping = set(fits[fees.stop :]) or {()}
    part_rates = [*fits[: fees.stop], *shipping] if len(shipping) == 1 else None
    return [replace(line, base=base) for line, base in zip(lines, bases, strict=True)], part_rates


def _exact_rates(net: int, tax: int, rates: Sequence[Decimal], unit: int) -> Positions | None:
    """A small fee, such as a deposit, is within a cent of several rates but has only one's tax."""
    choices = {*((index,) for index in range(len(rates))), tuple(range(len(rates)))}
    exact = {
        choice
        for choice in choices
        for mode in (ROUND_HALF_UP, ROUND_HALF_DOWN)  # down if prices include tax
        if sum((net * rates[index] / unit).quantize(1, mode) for index in choice) * unit == tax
    }
    return exact.pop() if len(exact) == 1 else None
