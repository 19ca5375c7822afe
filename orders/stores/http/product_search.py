"""Search a store whose own search found nothing, by reading more products and matching them here.

Many stores look for every word as it was typed, so "a red hoodie" finds nothing in them.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from functools import cache
from itertools import product

from orders.core import paging
from orders.stores.base import StoreUnavailable
from orders.stores.matching.ranks import Rank
from orders.stores.quotes import ListedProduct, ProductPage
from orders.stores.search_terms import Document, Matcher, Query

# Returns one batch of the store's list, for a query and the store's cursor.
ReadBatch = Callable[[str, str], ProductPage]

CURSOR_PREFIX = "sarvex-search."
# A page of results ends early rather than keep its caller waiting.
MAX_BATCHES = 3
WORST_RANKS = {"exact": Rank.DESCRIPTION, "near": Rank.DISTANT, "partial": max(Rank)}


def search(read_batch: ReadBatch, query: Query, *, cursor: str, limit: int) -> ProductPage:
    """Return matches, ranked within each batch of the store's list."""
    matches = _Matches(read_batch, query, limit)
    if cursor:
        with paging.translate_cursor_errors():
            cursor_parts = paging.decode_cursor("matches", cursor.removeprefix(CURSOR_PREFIX))
            word, position, skip, kind = [*cursor_parts, "exact"][:4]
            first = abs(int(skip))
            if kind not in WORST_RANKS:
                raise ValueError("Not a kind of match.")
        return matches.page(word, position, first, kind=kind)
    if not query.terms:
        return ProductPage(products=())
    nouns = query.nouns if matches.read("", "").next_cursor else []
    words = [fragment for noun in nouns for fragment in noun.fragments]
    for word in (*words, ""):
        if (page := matches.page(word)).products:
            return page
    parts = [fragment for noun in nouns for fragment in noun.near_fragments]
    with suppress(StoreUnavailable):  # the time may run out, and near results are optional
        for kinds in (("exact", "near"), ("partial",)):
            for word, kind in product((*words, *parts, ""), kinds):
                if (page := matches.page(word, kind=kind)).products:
                    return page
    # The store's own search found nothing either, so do not send the agent through all its list.
    return ProductPage(products=())


class _Matches:
    """One request's search, which reads and ranks each batch once."""

    def __init__(self, read_batch: ReadBatch, query: Query, limit: int) -> None:
        self.read, self._ranked = cache(read_batch), cache(self._rank)
        self._query, self._limit = query, limit

    def page(
        self, word: str, position: str = "", first: int = 0, *, kind: str = "exact"
    ) -> ProductPage:
        products: list[ListedProduct] = []
        near = WORST_RANKS[kind].is_near
        for _ in range(MAX_BATCHES):
            matches = [p for rank, p in self._ranked(word, position) if rank <= WORST_RANKS[kind]]
            end = first + self._limit - len(products)
            products += matches[first:end]
            if end < len(matches):
                first = end
                break
            position, first = self.read(word, position).next_cursor or "", 0
            if not position:
                return ProductPage(products=tuple(products), near=near)
            if len(products) == self._limit:
                break
        cursor_parts = [word, position, str(first), *([kind] if near else [])]
        cursor = CURSOR_PREFIX + paging.encode_cursor("matches", cursor_parts)
        return ProductPage(products=tuple(products), next_cursor=cursor, near=near)

    def _rank(self, word: str, position: str) -> list[tuple[Rank, ListedProduct]]:
        products = self.read(word, position).products
        documents = list(map(Document.of, products))
        ranks = map(Matcher(self._query, documents).rank, documents)
        matches = [(rank, p) for rank, p in zip(ranks, products, strict=True) if rank is not None]
        return sorted(matches, key=lambda entry: (entry[0], entry[1].name.count(" ")))
