"""List simple products and variations."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from itertools import count
from typing import Any

from orders.core.paging import own_cursors_only
from orders.stores.base import StoreUnavailable
from orders.stores.quotes import ListedProduct, ProductPage
from orders.stores.woocommerce.client import Client
from orders.stores.woocommerce.products import (
    CONTAINERS,
    FIELDS,
    PAGE_SIZE,
    Product,
    is_published,
    records_by_sku,
    stock_of,
)
from orders.stores.woocommerce.values import minor, plain_name, plain_text

LIST_FIELDS = f"{FIELDS},catalog_visibility,short_description,images,image,attributes"
# A page of results ends early rather than keep its caller waiting.
MAX_VARIABLE_PRODUCTS = 8


def find(client: Client, *, query: str, sku: str, cursor: str, limit: int) -> ProductPage:
    """Return a page of products. A query that is exactly a SKU finds that product alone."""
    with own_cursors_only():
        position = _read_cursor(cursor)
    currency = client.get("data/currencies/current", {"_fields": "code"}).body["code"].lower()
    exact = _find_exact(client, sku or query.strip(), currency) if sku or not cursor else None
    if sku or exact:
        return ProductPage(products=(exact,) if exact else ())
    products: list[ListedProduct] = []
    resume_at = cursor
    try:
        for resume_at, product in _walk(client, query, currency, position, limit):
            if product is None or len(products) == limit:
                return ProductPage(products=tuple(products), next_cursor=resume_at)
            products.append(product)
    except StoreUnavailable:
        if len(products) < 2:
            raise
        # The time may have run out. The next page starts at the last product that was read.
        return ProductPage(products=tuple(products[:-1]), next_cursor=resume_at)
    return ProductPage(products=tuple(products))


def _find_exact(client: Client, sku: str, currency: str) -> ListedProduct | None:
    record = records_by_sku(client, [sku], LIST_FIELDS).get(sku) if sku else None
    if record is None or not (product := Product.of(record)).is_for_sale:
        return None
    if not product.parent_id:
        return _listed(record, record, product.name, currency)
    # For the key's user, a variation of an unpublished product is purchasable.
    parent = client.get(f"products/{product.parent_id}", {"_fields": LIST_FIELDS}).body
    return _listed_variation(record, parent, currency) if is_published(parent) else None


def _walk(
    client: Client, query: str, currency: str, position: tuple[int, int], limit: int
) -> Iterator[tuple[str, ListedProduct | None]]:
    """Yield each product with the cursor that starts at it. None asks to end the page there."""
    offset, skip = position
    search = {"search": query} if query.strip() else {}
    size = min(limit + 10, PAGE_SIZE)  # A few will not be for sale.
    parents = _page(client, "products", {**search, "offset": offset, "per_page": size})
    expanded = 0
    for index, parent in enumerate(parents, offset):
        first, skip = skip, 0
        if not is_published(parent) or parent.get("catalog_visibility") == "hidden":
            continue
        if parent["type"].startswith("variable"):
            if (expanded := expanded + 1) > MAX_VARIABLE_PRODUCTS:
                yield f"{index}.0", None
            for number, variation in _variations(client, parent, first):
                yield f"{index}.{number}", _listed_variation(variation, parent, currency)
        elif parent["type"] not in CONTAINERS and parent["sku"] and parent["purchasable"]:
            yield f"{index}.0", _listed(parent, parent, plain_name(parent["name"]), currency)
    if len(parents) == size:
        yield f"{offset + size}.0", None


def _variations(
    client: Client, parent: dict[str, Any], first: int
) -> Iterator[tuple[int, dict[str, Any]]]:
    choices = sum(bool(attribute.get("variation")) for attribute in parent.get("attributes") or ())
    for offset in count(first, PAGE_SIZE):
        route = f"products/{int(parent['id'])}/variations"
        records = _page(client, route, {"offset": offset, "per_page": PAGE_SIZE})
        for number, record in enumerate(records, offset):
            if len(record.get("attributes") or ()) < choices:
                continue  # An attribute is set to "Any", so the SKU does not say what to pack.
            # A variation without a SKU of its own shows its parent's.
            if record["purchasable"] and record["sku"] not in ("", parent["sku"]):
                yield number, record
        if len(records) < PAGE_SIZE:
            return


def _page(client: Client, route: str, filters: Mapping[str, object]) -> list[dict[str, Any]]:
    query = {"status": "publish", "orderby": "id", "order": "asc", "_fields": LIST_FIELDS}
    return client.get_list(route, {**query, **filters})


def _read_cursor(cursor: str) -> tuple[int, int]:
    match = re.fullmatch(r"([0-9]{1,9})\.([0-9]{1,9})", cursor or "0.0")
    if match is None:
        raise ValueError("Not a product cursor.")
    return int(match[1]), int(match[2])


def _listed_variation(
    record: dict[str, Any], parent: dict[str, Any], currency: str
) -> ListedProduct:
    options = ", ".join(attribute["option"] for attribute in record.get("attributes") or ())
    name = plain_name(f"{parent['name']} - {options}" if options else parent["name"])
    return _listed(record, parent, name, currency)


def _listed(
    record: dict[str, Any], parent: dict[str, Any], name: str, currency: str
) -> ListedProduct:
    images = [record.get("image"), *(record.get("images") or ()), *(parent.get("images") or ())]
    return ListedProduct(
        sku=record["sku"],
        name=name,
        currency=currency,
        unit_amount=minor(record["price"] or 0, currency),
        stock=stock_of(record),
        description=plain_text(parent.get("short_description")),
        image_url=next((image["src"] for image in images if image), ""),
    )
