"""The prices and tax on a receipt: what the buyer was charged. Makes no query."""

from __future__ import annotations

from dataclasses import replace

from orders import currencies
from orders.base.shares import portion
from orders.core.order_account import Account, RefundPart, account_of
from orders.core.price_rows import PriceLine, PriceRows, PriceSum, price_line, price_rows
from orders.core.tax_by_rate import UNSTATED, UNTAXED, ByRate, tax_by_rate
from orders.currencies import format_amount
from orders.models import Order


def charged_rates(order: Order) -> ByRate:
    """Return the tax by rate; empty if no rate is known."""
    rates = tax_by_rate(order.checkout, account_of(order)).captured
    rates.pop(UNTAXED, None)
    return rates if rates.keys() - {UNSTATED} else {}


def charged_prices(order: Order, *, with_rates: bool = False) -> PriceRows:
    """Return the order's prices, less any uncaptured amount.

    `with_rates` lists the rates below the total, if there are several.
    """
    prices = price_rows(order.checkout)
    account = account_of(order) if order.amount_captured < order.amount_total else None
    if account and account.uncaptured:
        prices = _captured(order, prices, account, account.uncaptured.parts)
    # Only a store's quote has rates.
    if with_rates and order.checkout.pricing and len(rates := charged_rates(order)) > 1:
        for rate, (net, tax) in rates.items():
            label = "Rounding or other tax" if rate == UNSTATED else rate.name
            label += f" {rate.percentage}%" if rate.percentage else ""
            label += f" on {format_amount(net, order.currency)}" if net else ""
            prices.included.append(_row(order, label, tax))
    return prices


def _captured(
    order: Order, prices: PriceRows, account: Account, parts: tuple[RefundPart, ...]
) -> PriceRows:
    """Leave out the released units. Money that names no units is one row, "Reduction"."""
    on_top = not prices.includes_tax
    ordered = [part.total - part.tax * on_top for part in account.ordered]
    uncaptured = [part.amount - part.tax * on_top for part in parts]
    step = currencies.row_of(order.currency).step
    lines: list[PriceLine] = []
    discount_released, is_itemised = 0, True
    for index, line in enumerate(prices.lines):
        released = parts[index].quantity
        price = portion(ordered[index], released, line.quantity, step)
        if released and abs(price - uncaptured[index]) <= step:
            price = uncaptured[index]
        is_itemised &= price == uncaptured[index]
        is_discounted = order.checkout.discount_amount and line.amount != ordered[index]
        listed = portion(line.amount, released, line.quantity, step) if is_discounted else price
        discount_released += listed - price
        if released < line.quantity:
            item = order.line_items[index] | {"quantity": line.quantity - released}
            lines.append(price_line(item, line.amount - listed, order.currency))
    is_shipping_named = is_itemised or uncaptured[-1] == ordered[-1]
    shipping = max(prices.shipping_amount - uncaptured[-1] * is_shipping_named, 0)

    sums = []
    for row in prices.sums:
        amounts = {"Discount": row.amount + discount_released, "Rounding": row.amount, "Tax": 0}
        if amount := amounts.get(row.label, shipping):
            sums.append(_row(order, row.label, amount, row.note))
    tax = account.tax_captured
    shown = sum(line.amount for line in lines) + sum(row.amount for row in sums) + tax * on_top
    if difference := order.amount_captured - shown:
        sums.append(_row(order, "Reduction" if difference < 0 else "Adjustment", difference))
    return replace(
        prices,
        lines=lines,
        sums=[*sums, _row(order, "Tax", tax)] if tax and on_top else sums,
        total=_row(order, "Total", order.amount_captured),
        included=[_row(order, "Includes tax", tax)] if tax and not on_top else [],
        shipping_amount=shipping,
    )


def _row(order: Order, label: str, amount: int, note: str = "") -> PriceSum:
    text = format_amount(amount, order.currency)
    return PriceSum(label=label, note=note, text=text, amount=amount)
