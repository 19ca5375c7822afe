"""Products, their variations and their stock."""

from __future__ import annotations

from decimal import Decimal

from .shop import Record, Shop

DEFAULTS: Record = {
    "sku": "",
    "name": "",
    "type": "simple",
    "status": "publish",
    "description": "",
    "price": "",
    "sale_price": "",
    "stock": None,  # None: not counted
    "in_stock": True,  # applies if the stock is not counted
    "backorders": "no",
    "sold_individually": False,
    "virtual": False,
    "downloadable": False,
    "tax_status": "taxable",
    "tax_class": "",
    "catalog_visibility": "visible",
    "post_password": "",
    "short_description": "",
    "image": "",
    "categories": [],  # paths, such as "Clothing > Hats"
    "brands": [],
    "tags": [],
    "global_unique_id": "",
    "parent_id": 0,
    "attributes": {},
    "options": {},  # of a variable product: the values of each attribute
}


def find_by_sku(shop: Shop, sku: str) -> Record | None:
    """SKUs compare as the database's collation does, without case."""
    product_id = shop.account["skus"].records.get(sku.lower())
    return shop.get("products", product_id)


def price(product: Record) -> Decimal:
    return Decimal(product["sale_price"] or product["price"] or 0)


def parent_of(shop: Shop, product: Record) -> Record:
    """Return a variation's parent, or any other product itself."""
    return shop.get("products", product["parent_id"]) or product


def is_purchasable(shop: Shop, product: Record) -> bool:
    published = product["status"] == parent_of(shop, product)["status"] == "publish"
    return published and (product["price"] != "" or product["type"] == "variable")


def stock_owner(shop: Shop, product: Record) -> Record:
    """A variation that does not count its own stock shares its parent's."""
    parent = parent_of(shop, product)
    return parent if product["stock"] is None and parent["stock"] is not None else product


def stock_status(shop: Shop, product: Record) -> str:
    owner = stock_owner(shop, product)
    if owner["stock"] is None:
        return "instock" if owner["in_stock"] else "outofstock"
    if owner["stock"] > 0:
        return "instock"
    return "outofstock" if owner["backorders"] == "no" else "onbackorder"


def stock_limit(shop: Shop, product: Record) -> int | None:
    """Return how many a cart may hold; None is unlimited."""
    owner = stock_owner(shop, product)
    return owner["stock"] if owner["backorders"] == "no" else None


def change_stock(shop: Shop, product: Record | None, change: int) -> bool:
    """Return whether the product's stock is counted. It may go below zero."""
    if product is None or (owner := stock_owner(shop, product))["stock"] is None:
        return False
    owner["stock"] += change
    return True
