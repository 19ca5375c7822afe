"""Find the products that may match a query, the best first.

The store's own search needs every word as it was typed, in a name or description. So Sarvex also
reads a wider selection, and matches it against attributes, categories and brands itself.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import cache, partial
from typing import Any

from django.utils.functional import cached_property

from orders.core.paging import translate_cursor_errors
from orders.stores.search_terms import Document, Matcher, Query, Rank, Term
from orders.stores.woocommerce.catalogue.listed_products import page_of, term_names
from orders.stores.woocommerce.catalogue.products import PAGE_SIZE
from orders.stores.woocommerce.client import Client
from orders.stores.woocommerce.values import plain_name, plain_text

Record = dict[str, Any]
Source = tuple[tuple[str, str], ...]  # filters of the product list
EVERYTHING: Source = ()
# A page of results ends early rather than keep its caller waiting.
MAX_BATCHES = 3
MAX_TERM_PAGES = 5
MAX_NEAR_SOURCES = 4
UNRANKED = len(Rank)  # Matched only by the store's own search.


class Search:
    """One request's search. A position is `s`, an index in a batch, and that batch's offsets.

    Among similar products, it is `n` and an index. `expect` is called with the products that are
    likely to be yielded next, and `prices` are filters for every list.
    """

    def __init__(
        self,
        client: Client,
        query: Query,
        expect: Callable[[list[Record]], None],
        prices: Source = (),
    ) -> None:
        self._client, self._query, self._expect = client, query, expect
        self._typed: Source = (("search", query.text),)
        self._read = partial(_read_page, prices=prices)
        self._page = cache(partial(self._read, client))
        self._matchers: dict[int, Matcher] = {}  # by product
        self.has_matches = self.is_near = False
        self._description = cache(partial(plain_text, max_length=5000))

    def read_ahead(self) -> None:
        self._client.prefetch(self._read, self._typed, 0)
        self._client.prefetch(self._read, EVERYTHING, 0)
        self._client.prefetch(_read_terms, "categories")

    def parents(self, position: str) -> Iterator[tuple[str, Record | None]]:
        """Yield each product with its position, starting at `position`. None ends the page."""
        typed = self._typed
        found = self._page(typed, 0)
        if not position:
            self._expect(found)
        if len(found) == PAGE_SIZE:
            sources, typed_ids = [typed], set()
        else:
            sources, typed_ids = self._sources(), {record["id"] for record in found}
        first, *offsets = map(int, position.removeprefix("s").split("-")) if position else [0]
        offsets = offsets or [0] * len(sources)
        with translate_cursor_errors():
            if len(offsets) != len(sources):
                raise ValueError("Not a cursor of this query.")
        for _ in range(MAX_BATCHES):
            batch, following = self._batch(sources, offsets)
            records = [
                *(found if typed_ids and not any(offsets) else ()),
                *(record for record in batch if record["id"] not in typed_ids),
            ]
            matches: list[tuple[int, Record]] = []
            for rank, record in self._ranks(records):
                is_found = record["id"] in typed_ids or sources == [typed]
                if rank is not None and not rank.is_near:
                    matches.append((rank, record))
                elif is_found and not self._query.has_numbers:  # the store finds 25 in 250
                    matches.append((UNRANKED, record))
            ranked = _best_first(matches)[first:]
            self.has_matches |= bool(ranked)
            self._expect(ranked)
            for index, record in enumerate(ranked, first):
                yield _position(index, offsets), record
            if following is None:
                return
            first, offsets = 0, following
        yield _position(0, offsets), None

    def similar(self, position: str) -> Iterator[tuple[str, Record]]:
        """Yield the near matches, or the exact ones that only a part of a noun finds."""
        sources = [self._typed, EVERYTHING, *self._sources()]
        if len(self._page(EVERYTHING, 0)) == PAGE_SIZE:
            parts = [part for noun in self._query.nouns for part in noun.near_fragments]
            for part in parts[:MAX_NEAR_SOURCES]:
                sources.append((("search", part),))
                self._client.prefetch(self._read, sources[-1], 0)
        records = {record["id"]: record for source in sources for record in self._page(source, 0)}
        parents = [record for record in records.values() if record["type"] != "variation"]
        matches = [(rank, record) for rank, record in self._ranks(parents) if rank is not None]
        exact = [(rank, record) for rank, record in matches if not rank.is_near]
        self.is_near, first = not exact, int(position.removeprefix("n") or 0)
        ranked = _best_first(exact or matches)[first:]
        self._expect(ranked)
        for index, record in enumerate(ranked, first):
            yield f"n{index}", record

    def accepts(self, parent: Record, options: Mapping[str, str]) -> bool:
        """Whether a variation matches as well as its parent does with all of its options."""
        matcher = self._matchers[parent["id"]]
        best, rank = (matcher.rank(self._document(parent, chosen)) for chosen in (None, options))
        return best is None or (rank is not None and rank <= max(best, Rank.PREFIX))

    def _ranks(self, records: list[Record]) -> list[tuple[Rank | None, Record]]:
        documents = list(map(self._document, records))
        matcher = Matcher(self._query, documents)
        self._matchers |= {record["id"]: matcher for record in records}
        return list(zip(map(matcher.rank, documents), records, strict=True))

    def _document(self, record: Record, options: Mapping[str, str] | None = None) -> Document:
        attributes = [
            a for a in record.get("attributes") or () if a.get("visible") or a.get("variation")
        ]
        values = [
            plain_name(value)
            for attribute in attributes
            if options is None or not attribute.get("variation")
            for value in attribute["options"]
        ]
        return Document(
            identifiers=(record["sku"], record.get("global_unique_id") or ""),
            names=(plain_name(record["name"]), *values, *(options or {}).values()),
            labels=(
                *(plain_name(attribute["name"]) for attribute in attributes),
                *term_names(record, "brands"),
                *term_names(record, "categories"),
                *sorted(self._ancestors(record)),
            ),
            description=" ".join(
                self._description(record.get(name)) for name in ("short_description", "description")
            ),
        )

    def _sources(self) -> list[Source]:
        """Return lists that together have every match: all of a small store, or those of a noun."""
        if not self._query.terms:
            return []
        if not self._query.nouns or len(self._page(EVERYTHING, 0)) < PAGE_SIZE:
            return [EVERYTHING]
        self._client.prefetch(_read_terms, "brands")
        for noun in self._query.nouns:
            for source in self._sources_of(noun):
                self._client.prefetch(self._read, source, 0)
            if sources := [source for source in self._sources_of(noun) if self._page(source, 0)]:
                return sources
        return []

    def _sources_of(self, noun: Term) -> Iterator[Source]:
        for fragment in noun.fragments:
            yield (("search", fragment),)
        if not noun.text.isalpha():
            yield (("search_sku", noun.text),)
        for parameter, taxonomy in (("category", "categories"), ("brand", "brands")):
            terms = _read_terms(self._client, taxonomy)
            ids = [str(pk) for pk, term in terms.items() if noun.is_in(plain_name(term["name"]))]
            if ids:
                yield ((parameter, ",".join(ids[:PAGE_SIZE])),)

    def _batch(
        self, sources: Sequence[Source], offsets: Sequence[int]
    ) -> tuple[list[Record], list[int] | None]:
        """Merge the sources by id, up to where all were read, so no product is in two batches."""
        pages = list(map(self._page, sources, offsets))
        end = min((page[-1]["id"] for page in pages if len(page) == PAGE_SIZE), default=math.inf)
        taken = [[record for record in page if record["id"] <= end] for page in pages]
        records = {record["id"]: record for page in taken for record in page}
        following = [offset + len(page) for offset, page in zip(offsets, taken, strict=True)]
        # A search by SKU also returns variations.
        parents = [record for record in records.values() if record["type"] != "variation"]
        return parents, None if end == math.inf else following

    def _ancestors(self, record: Record) -> set[str]:
        """A product names only its own categories: "Hoodies", but not "Clothing" above it."""
        found: dict[int, str] = {}
        for category in record.get("categories") or ():
            pk = category["id"]
            while pk in self._categories and pk not in found:
                found[pk] = plain_name(self._categories[pk]["name"])
                pk = self._categories[pk]["parent"]
        return set(found.values())

    @cached_property
    def _categories(self) -> dict[int, Record]:
        return _read_terms(self._client, "categories")


def _best_first(matches: Sequence[tuple[int, Record]]) -> list[Record]:
    ranked = sorted(matches, key=lambda m: (m[0], plain_name(m[1]["name"]).count(" "), m[1]["id"]))
    return [record for _, record in ranked]


def _read_page(client: Client, source: Source, offset: int, *, prices: Source) -> list[Record]:
    return page_of(client, "products", dict(source + prices), offset=offset, size=PAGE_SIZE)


def _read_terms(client: Client, taxonomy: str) -> dict[int, Record]:
    """Older stores have no brands, and so no route for them."""
    route = f"products/{taxonomy}"
    records = client.get_pages(
        route, "id,name,parent", size=PAGE_SIZE, max_pages=MAX_TERM_PAGES, allow="rest_no_route"
    )
    return {record["id"]: record for record in records}


def _position(index: int, offsets: Sequence[int]) -> str:
    return "s" + "-".join(map(str, (index, *offsets)))
