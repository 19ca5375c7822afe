"""Change a product's stock without a sale. A free order or line would count in the reports."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

from orders.stores.base import WriteUnconfirmed
from orders.stores.woocommerce.client import Client
from orders.stores.woocommerce.order_sync.copies import meta_value
from orders.stores.woocommerce.responses import expected_shape

# Saved with the count. The next deduction replaces it, so its absence proves nothing.
LAST_DEDUCTION_KEY = "_sarvex_last_deduction"
UNKNOWN_PRODUCT = "woocommerce_rest_product_invalid_id"
FIELDS = {"_fields": "id,manage_stock,meta_data"}


@dataclass(frozen=True, slots=True, kw_only=True)
class Count:
    route: str
    last_deduction: object


def find_count(client: Client, line: dict[str, Any]) -> Count | None:
    """Return the variation or product that counts the stock of an order's line, if any does."""
    parent = f"products/{line['product_id']}"
    for product_id, route in (
        (line["variation_id"], f"{parent}/variations/{line['variation_id']}"),
        (line["product_id"], parent),
    ):
        if product_id:
            reply = client.get(f"products/{product_id}", FIELDS, allow=UNKNOWN_PRODUCT)
            # It is "parent" for a variation that shares its product's count.
            if not reply.error and reply.body["manage_stock"] is True:
                return Count(route=route, last_deduction=meta_value(reply.body, LAST_DEDUCTION_KEY))
    return None


def deduct(client: Client, count: Count, name: str, quantity: int) -> None:
    """Deduct stock. Not idempotent."""
    body = {"inventory_delta": -quantity, "meta_data": [{"key": LAST_DEDUCTION_KEY, "value": name}]}
    product = client.write("PUT", count.route, FIELDS, body)
    with expected_shape(WriteUnconfirmed):
        if meta_value(product, LAST_DEDUCTION_KEY) != name:
            raise WriteUnconfirmed("The store's response does not show the change of stock.")
