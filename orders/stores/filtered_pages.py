"""Fill a page with the products that pass a filter, whether or not their store applies it."""

from __future__ import annotations

import re
import time
from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial

from orders.stores.base import FilteredProducts, ProductFilter, Storefront, StoreUnavailable
from orders.stores.quotes import ListedProduct, ProductPage

BATCH_SIZE = 100
# A page ends early rather than keep its caller waiting.
MAX_BATCHES, MAX_SECONDS = 20, 3
# A position inside a batch: the number of products to skip, and the store's cursor for the batch.
CURSOR_PREFIX = "sarvex-filter-"
CURSOR = re.compile(CURSOR_PREFIX + r"([0-9]{1,3})\.(.*)", re.DOTALL)

ReadBatch = Callable[[str, int], ProductPage]  # by cursor and limit


def batch_reader(
    storefront: Storefront,
    filters: ProductFilter,
    *,
    query: str,
    sku: str,
    less_held: Callable[[Sequence[ListedProduct]], Sequence[ListedProduct]],
) -> ReadBatch:
    """Return a reader of the store's pages, with the stock that agents can still buy."""
    find = partial(storefront.find_products)
    if filters and isinstance(storefront, FilteredProducts):
        find = partial(storefront.find_products, filters=filters)

    def read(cursor: str, limit: int) -> ProductPage:
        page = find(query=query, sku=sku, cursor=cursor, limit=limit)
        return replace(page, products=tuple(less_held(page.products)))

    return read


def filtered_page(
    read: ReadBatch, filters: ProductFilter, *, cursor: str, limit: int, is_remote: bool = True
) -> ProductPage:
    """Read on while the filter leaves the page short. Raises as `Storefront.find_products`."""
    deadline, skip = time.monotonic() + MAX_SECONDS, 0
    if inside := CURSOR.fullmatch(cursor):
        skip, cursor = int(inside[1]), inside[2]
    # A remote store's cursor may be a page number, so all its batches must have one size.
    batch = read(cursor, BATCH_SIZE if inside or (filters and is_remote) else limit)
    if not (filters or inside):
        return batch
    products: list[ListedProduct] = []
    for number in range(1, MAX_BATCHES + 1):
        for index, product in enumerate(batch.products[skip:], skip):
            if filters.accepts(product):
                if len(products) == limit:
                    position = f"{CURSOR_PREFIX}{index}.{cursor}"
                    return replace(batch, products=tuple(products), next_cursor=position)
                products.append(product)
        is_late = number == MAX_BATCHES or time.monotonic() > deadline
        if not batch.next_cursor or len(products) == limit or is_late:
            break
        try:
            following = read(batch.next_cursor, BATCH_SIZE)
        except StoreUnavailable:
            break  # The time may have run out. The next page starts with this batch.
        if products and following.near != batch.near:
            break
        cursor, skip, batch = batch.next_cursor, 0, following
    return replace(batch, products=tuple(products), near=batch.near and bool(products))
