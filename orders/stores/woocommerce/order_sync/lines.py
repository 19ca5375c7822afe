"""The lines that a Sarvex order has in WooCommerce. Pure functions."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Any

from orders.accounting.line_items import line_name, line_subtotal
from orders.currencies import decimal_text, get_currency
from orders.stores.quotes import Quote
from orders.stores.records import OrderSnapshot
from orders.stores.woocommerce.order_sync.copies import meta_value

ITEMS, SHIPPING, FEES = "line_items", "shipping_lines", "fee_lines"
TAX_FEE = "Tax"
# WooCommerce 11.0 wants a product on every line, and saves the line without one if the id is
# unknown. A version that rejects unknown ids takes a line without any.
NO_PRODUCT = {"product_id": 2**53 - 1}
# Marks an item that replaces a negative fee. The value is its amount in minor units.
CREDIT_KEY = "_sarvex_credit"


@dataclass(frozen=True, slots=True, kw_only=True)
class Line:
    """`amount` is after the discount and before tax. `tax` is what the store quoted for it."""

    kind: str
    name: str
    amount: int
    discount: int = 0
    tax: int = 0
    sku: str = ""
    fields: dict[str, Any] = field(default_factory=dict)


def lines_of(order: OrderSnapshot, *, is_exempt: bool = False) -> list[Line]:
    """An order that `is_exempt` is not taxed by the store, so its lines must add up exactly."""
    return _quoted_lines(order.quote, is_exempt) if order.quote else _merchant_lines(order)


def is_credit(stored: dict[str, Any]) -> bool:
    """Whether the store's line is an item that replaces a negative fee."""
    return "meta_data" in stored and meta_value(stored, CREDIT_KEY) is not None


def tax_fee(order: OrderSnapshot) -> Line:
    return _fee(TAX_FEE, order.tax_amount)


def _quoted_lines(quote: Quote, is_exempt: bool) -> list[Line]:
    rounding = {} if is_exempt else quote.reference.get("rounding", {})
    items = [
        Line(
            kind=ITEMS,
            name=line.name,
            amount=line.subtotal - line.discount - rounding.get(line.sku, 0),
            discount=line.discount,
            tax=line.tax,
            sku=line.sku,
            fields={"quantity": line.quantity},
        )
        for line in quote.lines
    ]
    shipping = [
        Line(
            kind=SHIPPING,
            name=rate["name"],
            amount=rate["amount"],
            tax=rate["tax"],
            # The instance decides whether the method is taxable.
            fields={
                "method_id": rate["method_id"],
                "instance_id": rate["instance_id"],
                "meta_data": rate.get("meta_data", []),
            },
        )
        for rate in quote.reference["shipping"]
    ]
    return [*items, *shipping, *(_fee(**fee) for fee in quote.reference["fees"])]


def _merchant_lines(order: OrderSnapshot) -> list[Line]:
    """WooCommerce accepts no tax amount, so the merchant's tax is a fee."""
    subtotals = [line_subtotal(item) for item in order.line_items]
    discount = min(order.discount_amount, sum(subtotals))
    shares = _allocate(discount, subtotals, step=get_currency(order.currency).step)
    lines = [
        Line(
            kind=ITEMS,
            name=line_name(item) if item.get("name") or item.get("options") else "",
            amount=subtotal - share,
            discount=share,
            sku=item.get("sku") or "",
            fields={"quantity": item["quantity"]},
        )
        for item, subtotal, share in zip(order.line_items, subtotals, shares, strict=True)
    ]
    if amount := order.shipping_amount:
        method = {"method_id": "other"}
        lines.append(Line(kind=SHIPPING, name="Shipping", amount=amount, fields=method))
    if order.tax_amount:
        lines.append(tax_fee(order))
    if order.discount_amount > discount:
        lines.append(_fee("Discount", discount - order.discount_amount))
    return lines


def _fee(name: str, amount: int, tax: int = 0) -> Line:
    fields = {"tax_status": "taxable" if tax else "none"}
    return Line(kind=FEES, name=name, amount=amount, tax=tax, fields=fields)


def _allocate(amount: int, subtotals: Sequence[int], *, step: int) -> list[int]:
    """Split an amount in proportion, in multiples of `step` where it can. No share is too large."""
    total = sum(subtotals) or 1
    shares = [amount * subtotal // total // step * step for subtotal in subtotals]
    remainder = amount - sum(shares)
    for index, subtotal in enumerate(subtotals):
        extra = min(remainder, step, subtotal - shares[index])
        shares[index] += extra
        remainder -= extra
    return shares


def total_text(order: OrderSnapshot, line: Line) -> str:
    """Return a line's total as it is sent.

    WooCommerce counts an item as free only if its total is "0". With "0.00", the first restock
    would set a free order to Refunded, and its other items would not be packed.
    """
    return decimal_text(line.amount, order.currency) if line.amount or order.total else "0"
