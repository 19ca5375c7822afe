"""Read the values that identify each of a merchant's products, a page at a time."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Any

import orjson
from django.db.models import JSONField, QuerySet

from idempotency.statements import fetch_all
from orders.models import Merchant, Product

PAGE_SIZE = 5000
MATCHED_FIELDS = (
    *("name", "group", "options", "url", "image_url", "is_active"),
    *("shop_sku", "shop_variant", "stock", "always_in_stock"),
)
_JSON_FIELDS = {field.name for field in Product._meta.fields if isinstance(field, JSONField)}


def stored_products(
    merchant: Merchant, fields: tuple[str, ...] = MATCHED_FIELDS, *, with_shop_sku: bool = False
) -> Iterator[Any]:
    """Yield each product's SKU and `fields`, in SKU order."""
    products = merchant.products.order_by("sku")
    if with_shop_sku:
        products = products.exclude(shop_sku="")
    last = ""
    while page := values_of(products.filter(sku__gt=last)[:PAGE_SIZE], ("sku", *fields)):
        yield from page
        last = page[-1]["sku"]


def values_of(products: QuerySet[Product], fields: Sequence[str]) -> list[dict[str, Any]]:
    """Return `products.values(*fields)`. Django takes longer to decode the JSON than to read it."""
    found = fetch_all(*products.values_list(*fields).query.sql_with_params())
    rows = [dict(zip(fields, values, strict=True)) for values in found]
    for name in _JSON_FIELDS.intersection(fields):
        for row in rows:
            row[name] = orjson.loads(row[name])
    return rows
