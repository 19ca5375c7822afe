"""Look up simple products and variations by SKU."""

from __future__ import annotations

import html
import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from decimal import Decimal
from typing import Any

from orders.stores.woocommerce.client import Client
from orders.stores.woocommerce.values import decimal, plain_name

FIELDS = (
    "id,parent_id,type,status,sku,name,price,purchasable,post_password,"
    "manage_stock,stock_quantity,stock_status,backorders_allowed"
)
# They are not bought themselves: their variations or members are.
CONTAINERS = ("variable", "variable-subscription", "grouped", "external")
# WordPress removes or rewrites these in a query parameter.
SANITISED = re.compile(r"%[0-9a-fA-F]{2}|<[^>]*>?|\s{2,}")
SKUS_PER_REQUEST = 20
PAGE_SIZE = 100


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
            stock=stock_of(record),
            is_for_sale=is_published(record) and bool(record["purchasable"]),
        )

    @property
    def ids(self) -> dict[str, int]:
        """The fields that link an order's line to this product."""
        if self.parent_id:
            return {"product_id": self.parent_id, "variation_id": self.id}
        return {"product_id": self.id}


def by_sku(client: Client, skus: Iterable[str]) -> dict[str, Product]:
    """Return the products with exactly these SKUs, including ones that are not for sale."""
    return {sku: Product.of(record) for sku, record in records_by_sku(client, skus, FIELDS).items()}


def records_by_sku(client: Client, skus: Iterable[str], fields: str) -> dict[str, dict[str, Any]]:
    """The store's filter ignores case and accents, so its results are matched again here."""
    wanted, found = dict.fromkeys(skus), dict[str, dict[str, Any]]()
    for sku_filter in _filters(list(wanted)):
        query = {**sku_filter, "per_page": PAGE_SIZE, "_fields": fields}
        for record in client.get_list("products", query):
            for sku in {record["sku"], html.unescape(record["sku"])} & wanted.keys():
                is_better = sku not in found or not is_published(found[sku])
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


def is_published(record: dict[str, Any]) -> bool:
    return record["status"] == "publish" and not record.get("post_password")


def stock_of(record: dict[str, Any]) -> int | None:
    if record["stock_status"] == "outofstock":
        return 0
    if not record["manage_stock"] or record["backorders_allowed"]:
        return None
    return max(int(decimal(record["stock_quantity"] or 0)), 0)
