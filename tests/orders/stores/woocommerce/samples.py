"""Carts and orders for the connector's tests."""

import secrets
from collections import Counter
from datetime import UTC, datetime, timedelta
from decimal import Decimal

from orders.stores.quotes import Cart, CartItem
from orders.stores.records import OrderSnapshot
from orders.stores.woocommerce.connector import WooCommerce

HOUR = timedelta(hours=1)
BUYER = {"name": "Ada King Lovelace", "email": "ada@buyer.example", "phone": "+1 415 555 0100"}
ADDRESS = {
    "line1": "1 Market St",
    "city": "San Francisco",
    "state": "CA",
    "postal_code": "94105",
    "country": "US",
}


def new_buyer():
    """Return a buyer whose order is nobody's likely duplicate."""
    name = secrets.token_hex(6)
    return {"name": f"Ada {name}", "email": f"{name}@buyer.example"}


def connect(woo, **changes):
    options = woo.credentials() | changes
    return WooCommerce(merchant_id="acme", url=options.pop("url"), secrets=options)


def cart(quantities=None, **fields):
    items = (quantities or {"MUG": 2}).items()
    return Cart(items=tuple(CartItem(sku=sku, quantity=n) for sku, n in items), **fields)


def merchant_order(*line_items, **fields):
    """Return an order at the merchant's prices, by default of two mugs at 14.00."""
    line_items = list(line_items) or [{"sku": "MUG", "quantity": 2, "unit_amount": 1400}]
    total = sum(item["quantity"] * item["unit_amount"] for item in line_items)
    total += fields.get("shipping_amount", 0) + fields.get("tax_amount", 0)
    defaults = {
        "order_id": f"ord_{secrets.token_hex(6)}",
        "currency": "usd",
        "total": total - fields.get("discount_amount", 0),
        "line_items": line_items,
        "buyer": BUYER,
        "shipping_address": ADDRESS,
        "payment_reference": "pi_123",
        "created_at": datetime.now(UTC),
    }
    return OrderSnapshot(**(defaults | fields))


def quoted_order(store, quantities=None, *, address=ADDRESS, is_paid=True, **choices):
    quote = store.quote(cart(quantities, address=address, **choices))
    assert not quote.messages, quote.messages
    return merchant_order(
        quote=quote,
        currency=quote.currency,
        total=quote.total,
        shipping_amount=quote.shipping_amount,
        tax_amount=quote.tax_amount,
        discount_amount=quote.discount_amount,
        shipping_address=address,
        is_paid=is_paid,
    )


def write_paid(store, order):
    return store.record_payment(order, store.create_order(order))


def net_tax(woo):
    """Return the net tax for each rate, as in the shop's tax report."""
    taxes = Counter()
    for record in woo.orders() + woo.refunds():
        for line in record["tax_lines"]:
            taxes[line["label"]] += Decimal(line["tax_total"]) + Decimal(line["shipping_tax_total"])
    return taxes


def meta_of(record):
    return {entry["key"]: entry["value"] for entry in record["meta_data"]}
