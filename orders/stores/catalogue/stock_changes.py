"""Decide a product's stock from a count or a change that may be older than its last sale."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from orders.errors import ServiceError, invalid
from orders.models import Product
from orders.stores.catalogue.fields import MAX_STOCK


class StockChanged(ServiceError):
    """The stock is not the one that the writer has seen. `stock` is the current one."""

    code = "stock_changed"


def stock_text(stock: int | None) -> str:
    return "unlimited" if stock is None else f"{stock:,}"


def resolve_stock(product: Product, changes: Mapping[str, Any]) -> dict[str, Any]:
    """Return `changes` as model values, for a locked product. Raises `StockChanged`, `Invalid`.

    A `stock_change` can leave the stock negative: items that are lost may have been sold already.
    """
    values, stock = dict(changes), product.stock
    if (expected := values.pop("expected_stock", stock)) != stock:
        detail = f"The stock has changed from {stock_text(expected)} to {stock_text(stock)}."
        raise StockChanged(f"{detail} Nothing was saved.", stock=stock)
    if (change := values.pop("stock_change", None)) is None:
        return values
    if "stock" in values:
        raise invalid("stock_change", "Send this or stock, but not both.")
    if stock is None:
        raise invalid("stock_change", "The stock is unlimited. Send a count as stock.")
    if abs(stock + change) > MAX_STOCK:
        raise invalid("stock_change", f"The stock must stay within ±{MAX_STOCK:,}.")
    return values | {"stock": stock + change}
