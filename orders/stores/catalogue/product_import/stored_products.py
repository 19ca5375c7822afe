"""Read the values that identify each of a merchant's products, a page at a time."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

from orders.models import Merchant

PAGE_SIZE = 5000
MATCHED_FIELDS = (
    *("name", "group", "options", "url", "image_url", "is_active"),
    *("shop_sku", "shop_variant", "stock", "always_in_stock"),
)


def stored_products(
    merchant: Merchant, fields: tuple[str, ...] = MATCHED_FIELDS, *, with_shop_sku: bool = False
) -> Iterator[Any]:
    """Yield each product's SKU and `fields`, in SKU order."""
    products = merchant.products.order_by("sku").values("sku", *fields)
    if with_shop_sku:
        products = products.exclude(shop_sku="")
    last = ""
    while page := list(products.filter(sku__gt=last)[:PAGE_SIZE]):
        yield from page
        last = page[-1]["sku"]
