"""Search a store whose own search found nothing, by reading more products and matching them here.

Many stores look for every word as it was typed, so "a red hoodie" finds nothing in them.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import cache

from orders.core import paging
from orders.stores.quotes import ListedProduct, ProductPage
from orders.stores.search_terms import Query

# Returns one batch of the store's list, for a query and the store's cursor.
ReadBatch = Callable[[str, str], ProductPage]

CURSOR_PREFIX = "sarvex-search."
# A page of results ends early rather than keep its caller waiting.
MAX_BATCHES = 3


def search(read_batch: ReadBatch, query: Query, *, cursor: str, limit: int) -> ProductPage:
    """Return matches, ranked within each batch of the store's list."""
    read_batch = cache(read_batch)
    if cursor:
        with paging.own_cursors_only():
            word, position, skip = paging.read_cursor("matches", cursor.removeprefix(CURSOR_PREFIX))
            first = abs(int(skip))
        return _page(read_batch, query, word, position, first, limit)
    if not query.terms:
        return ProductPage(products=())
    if read_batch("", "").next_cursor:
        for word in (fragment for noun in query.nouns for fragment in noun.fragments):
            if (page := _page(read_batch, query, word, "", 0, limit)).products:
                return page
    page = _page(read_batch, query, "", "", 0, limit)
    # The store's own search found nothing either, so do not send the agent through all its list.
    return page if page.products else ProductPage(products=())


def _page(
    read_batch: ReadBatch, query: Query, word: str, position: str, first: int, limit: int
) -> ProductPage:
    products: list[ListedProduct] = []
    for _ in range(MAX_BATCHES):
        batch = read_batch(word, position)
        matches = _ranked(batch.products, query)
        end = first + limit - len(products)
        products += matches[first:end]
        if end < len(matches):
            first = end
            break
        if not batch.next_cursor:
            return ProductPage(products=tuple(products))
        position, first = batch.next_cursor, 0
        if len(products) == limit:
            break
    cursor = paging.spell_cursor("matches", [word, position, str(first)])
    return ProductPage(products=tuple(products), next_cursor=CURSOR_PREFIX + cursor)


def _ranked(products: tuple[ListedProduct, ...], query: Query) -> list[ListedProduct]:
    ranks = [(rank, p) for p in products if (rank := query.rank_product(p)) is not None]
    ranks.sort(key=lambda entry: (entry[0], entry[1].name.count(" ")))
    return [product for _, product in ranks]
