"""Apply an export without attribute columns to the variations that a complete one has stored."""

from __future__ import annotations

from collections import defaultdict
from typing import Any

from orders.models import Merchant
from orders.stores.catalogue.product_import.product_file import ProductFile
from orders.stores.catalogue.product_import.stored_products import stored_products
from orders.stores.catalogue.shop_formats.variants import Stored
from orders.stores.woocommerce.catalogue import skus


def update_variations(merchant: Merchant, file: ProductFile) -> None:
    """Keep their links and full names, and give an "Any" variation's row to all its products."""
    expanded: defaultdict[str, list[str]] = defaultdict(list)
    on_sale = set()
    for product in stored_products(merchant, ("name", "url", "options", "is_active")):
        if (sku := product["sku"]) in file.rows:
            if product["is_active"]:
                on_sale.add(sku)
            if product["options"]:
                number, values = _variation_row(file, sku)
                file.rows[sku] = number, values | _kept(product, values)
        elif product["options"] and product["is_active"]:
            bases = (base for base, _ in skus.candidate_splits(sku) if base in file.rows)
            if base := next(bases, ""):
                expanded[base].append(sku)
    for base in expanded.keys() - on_sale:
        number, values = _variation_row(file, base)
        del file.rows[base]
        for position, sku in enumerate(expanded[base]):
            file.rows[sku] = number, _share(values, position, len(expanded[base])) | {"sku": sku}


def _variation_row(file: ProductFile, sku: str) -> tuple[int, dict[str, Any]]:
    """An empty count does not prove unlimited stock, as an unnamed parent may have the count."""
    number, values = file.rows[sku]
    if "parent" not in file.labels and values.get("stock") is None:
        values.pop("stock", None)
    return number, values


def _kept(product: Stored, values: dict[str, Any]) -> dict[str, str]:
    kept = {"url": product["url"]} if product["url"] else {}
    if product["name"].startswith(f"{values.get('name')} - "):
        kept["name"] = product["name"]
    return kept


def _share(values: dict[str, Any], position: int, count: int) -> dict[str, Any]:
    shared = {name: values[name] for name in values.keys() - {"name", "url", "shop_variant"}}
    if stock := values.get("stock"):
        shared["stock"] = stock // count + (position < stock % count)
    return shared
