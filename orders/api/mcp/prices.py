"""The prices as the buyer pays them. The REST API's own fields exclude tax. Makes no query."""

from __future__ import annotations

from typing import Any

from orders.accounting.charged_prices import charged_prices
from orders.accounting.price_rows import PriceRows, PriceSum, price_rows
from orders.api.protocols.option_amounts import option_amount
from orders.models import CheckoutSession, Order
from orders.stores.quotes import Quote


def with_prices(document: dict[str, Any], checkout: CheckoutSession) -> dict[str, Any]:
    """Add `prices` to a checkout's API object, and `price` to each shipping option."""
    rows = price_rows(checkout)
    document = document | {"prices": prices_document(rows)}
    if checkout.pricing and document["shipping_options"]:
        quote = Quote.load(checkout.pricing["quote"])
        options = zip(document["shipping_options"], quote.shipping_options, strict=True)
        document["shipping_options"] = [
            option | {"price": option_amount(rate, quote, rows)} for option, rate in options
        ]
    return document


def with_paid_prices(result: dict[str, Any], checkout: CheckoutSession) -> dict[str, Any]:
    """Add `prices` to a payment's result, if the order's own lines leave out included tax.

    `checkout` was read before the payment, so another call may have changed it since.
    """
    order = result["order"]
    if not checkout.tax_amount or checkout.amount_total != order["amount_total"]:
        return result
    pairs = zip(checkout.line_items, order["line_items"], strict=False)
    is_same, rows = all(item.items() <= line.items() for item, line in pairs), price_rows(checkout)
    return result | {"prices": prices_document(rows)} if is_same and rows.includes_tax else result


def order_prices(order: Order) -> dict[str, Any]:
    return {"prices": prices_document(charged_prices(order))}


def prices_document(rows: PriceRows) -> dict[str, Any]:
    return {
        "includes_tax": rows.includes_tax,
        "lines": [
            {
                "sku": line.sku,
                "name": line.name,
                "quantity": line.quantity,
                "unit_amount": None
                if line.amount % line.quantity
                else line.amount // line.quantity,
                "amount": line.amount,
            }
            for line in rows.lines
        ],
        "adjustments": list(map(_sum, rows.sums)),
        "total": rows.total.amount,
        "included": list(map(_sum, rows.included)),
    }


def _sum(row: PriceSum) -> dict[str, Any]:
    return {"label": row.label, "note": row.note, "amount": row.amount}
