"""Look up and list simple products and variations."""

from __future__ import annotations

import html
import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from decimal import Decimal
from itertools import count
from typing import Any

from orders.core.paging import own_cursors_only
from orders.stores.base import StoreUnavailable
from orders.stores.quotes import ListedProduct, ProductPage
from orders.stores.woocommerce.client import Client
from orders.stores.woocommerce.values import decimal, minor, plain_name, plain_text

FIELDS = (
    "id,parent_id,type,status,sku,name,price,purchasable,post_password,"
    "manage_stock,stock_quantity,stock_status,backorders_allowed"
)
LIST_FIELDS = f"{FIELDS},catalog_visibility,short_description,images,image,attributes"
# They are not bought themselves: their variations or members are.
CONTAINERS = ("variable", "variable-subscription", "grouped", "external")
# WordPress removes or rewrites these in a query parameter.
SANITISED = re.compile(r"%[0-9a-fA-F]{2}|<[^>]*>?|\s{2,}")
SKUS_PER_REQUEST = 20
PAGE_SIZE = 100
# A page of results ends early rather than keep its caller waiting.
MAX_VARIABLE_PRODUCTS = 8


@dataclass(frozen=True, slots=True, kw_only=True)
class Product:
    """`parent_id` is 0 unless this is a variation. `stock` is None if it is unlimited."""

    id: int
    parent_id: int
    sku: str
    name: str
    price: Decimal
    stock: int | None
    is_for_sale: bool

    @classmethod
    def of(cls, record: dict[str, Any]) -> Product:
        return cls(
            id=int(record["id"]),
            parent_id=int(record["parent_id"]) if record.get("type") == "variation" else 0,
            sku=record["sku"],
            name=plain_name(record.get("name")) or record["sku"],
            price=decimal(record["price"] or 0),
            stock=_stock(record),
            is_for_sale=_is_published(record) and bool(record["purchasable"]),
        )

    @property
    def ids(self) -> dict[str, int]:
        """The fields that link an order's line to this product."""
        if self.parent_id:
            return {"product_id": self.parent_id, "variation_id": self.id}
        return {"product_id": self.id}


def by_sku(client: Client, skus: Iterable[str]) -> dict[str, Product]:
    """Return the products with exactly these SKUs, including ones that are not for sale."""
    return {sku: Product.of(record) for sku, record in _records(client, skus, FIELDS).items()}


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


def _records(client: Client, skus: Iterable[str], fields: str) -> dict[str, dict[str, Any]]:
    """The store's filter ignores case and accents, so its results are matched again here."""
    wanted, found = dict.fromkeys(skus), dict[str, dict[str, Any]]()
    for sku_filter in _filters(list(wanted)):
        query = {**sku_filter, "per_page": PAGE_SIZE, "_fields": fields}
        for record in client.get_list("products", query):
            for sku in {record["sku"], html.unescape(record["sku"])} & wanted.keys():
                is_better = sku not in found or not _is_published(found[sku])
                if record["type"] not in CONTAINERS and is_better:
                    found[sku] = record
    return found


def _filters(skus: list[str]) -> Iterator[dict[str, str]]:
    plain = []
    for sku in skus:
        if SANITISED.search(sku):
            if fragment := max((part.strip() for part in SANITISED.split(sku)), key=len):
                yield {"search_sku": fragment}
        elif "," in sku:
            yield {"sku": sku}  # A list of SKUs is also tried as one SKU.
        else:
            plain.append(sku)
    for start in range(0, len(plain), SKUS_PER_REQUEST):
        batch = plain[start : start + SKUS_PER_REQUEST]
        # To PHP, "0" is no filter.
        yield {"sku": "0,0" if batch == ["0"] else ",".join(batch)}


def _find_exact(client: Client, sku: str, currency: str) -> ListedProduct | None:
    record = _records(client, [sku], LIST_FIELDS).get(sku) if sku else None
    if record is None or not (product := Product.of(record)).is_for_sale:
        return None
    if not product.parent_id:
        return _listed(record, record, product.name, currency)
    # For the key's user, a variation of an unpublished product is purchasable.
    parent = client.get(f"products/{product.parent_id}", {"_fields": LIST_FIELDS}).body
    return _listed_variation(record, parent, currency) if _is_published(parent) else None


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
        if not _is_published(parent) or parent.get("catalog_visibility") == "hidden":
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
        stock=_stock(record),
        description=plain_text(parent.get("short_description")),
        image_url=next((image["src"] for image in images if image), ""),
    )


def _is_published(record: dict[str, Any]) -> bool:
    return record["status"] == "publish" and not record.get("post_password")


def _stock(record: dict[str, Any]) -> int | None:
    if record["stock_status"] == "outofstock":
        return 0
    if not record["manage_stock"] or record["backorders_allowed"]:
        return None
    return max(int(decimal(record["stock_quantity"] or 0)), 0)
