"""A cart and an order for the example store."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta

from orders.stores.quotes import Cart, CartItem
from orders.stores.records import OrderSnapshot

DAY = timedelta(days=1)
ADDRESS = {
    "line1": "1 Main St",
    "city": "Austin",
    "state": "TX",
    "postal_code": "78701",
    "country": "US",
}


def a_cart(**changes):
    items = (CartItem(sku="TEE-M", quantity=2), CartItem(sku="MUG", quantity=1))
    return Cart(**{"items": items, "address": ADDRESS, **changes})


def a_snapshot(order_id="ord_1", **changes):
    fields = {
        "currency": "usd",
        "total": 5500,
        "line_items": [{"sku": "TEE-M", "name": "T-shirt", "quantity": 2, "unit_amount": 2500}],
        "shipping_amount": 500,
        "created_at": datetime(2026, 1, 2, 3, 4, 5, tzinfo=UTC),
    }
    return OrderSnapshot(order_id=order_id, **fields | changes)
