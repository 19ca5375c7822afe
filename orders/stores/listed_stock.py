"""The stock of listed products that agents can still buy."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import replace
from datetime import datetime

from orders.models import Merchant, StockHold
from orders.stores.quotes import ListedProduct


def less_held(
    merchant: Merchant, products: Collection[ListedProduct], *, counted_at: datetime | None
) -> list[ListedProduct]:
    """Return the products without the items that purchases hold. No count is negative."""
    counts = {item.held_as: item.stock for item in products if item.stock is not None}
    left = StockHold.available(merchant, counts, counted_at=counted_at)
    available = {name: max(count, 0) for name, count in left.items()}
    return [replace(item, stock=available.get(item.held_as)) for item in products]
