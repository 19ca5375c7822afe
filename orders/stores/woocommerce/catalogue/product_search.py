"""Find the products that may match a query, the best first.

The store's own search needs every word as it was typed, in a name or description. So Sarvex also
reads the products with the query's noun there or in a category, brand or tag, and matches them.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from functools import cache, partial
from itertools import chain
from typing import Any

from django.utils.functional import cached_property

from orders.core.paging import translate_cursor_errors
from orders.stores.matching.dictionaries import unaccented
from orders.stores.matching.ranks import Rank
from orders.stores.matching.terms import Term
from orders.stores.search_terms import Document, Matcher, Query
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
TAXONOMIES = {"categories": "category", "brands": "brand", "tags": "tag"}  # with their filters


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
        self._fragments = {noun: noun.fragments for noun in query.nouns}
        # The results for "sofa" include those for "Sofas".
        text, stems = query.text.lower(), chain(*self._fragments.values())
        text = next((stem for stem in stems if stem in (text[:-1], text[:-2])), text)
        self._typed: Source = (("search", text),)
        self._read = partial(_read_page, prices=prices)
        self._page = cache(partial(self._read, client))
        self._matchers: dict[int, Matcher] = {}  # by product
        self.has_matches = self.is_near = False
        self._description = cache(partial(plain_text, max_length=5000))

    def read_ahead(self) -> None:
        """Start all lists at once, by the terms that the store had at the last search."""
        self._prefetch([self._typed, *self._sources(self._query.nouns[:1], _last_terms)])
        for taxonomy in TAXONOMIES:
            pages = len(_last_terms(self._client, taxonomy)) // PAGE_SIZE + 1
            for query in _term_queries()[:pages]:
                self._client.prefetch(
                    Client.setting, f"products/{taxonomy}", query, may_be_blocked=True
                )

    def parents(self, position: str) -> Iterator[tuple[str, Record | None]]:
        """Yield each product with its position, starting at `position`. None ends the page."""
        typed = self._typed
        found = self._page(typed, 0)
        if not position:
            self._expect(found)
        if len(found) == PAGE_SIZE:
            sources, typed_ids = [typed], set()
        else:
            sources = self._prefetch(self._sources(self._query.nouns[:1], _read_terms))
            sources = [source for source in sources if self._page(source, 0)]
            typed_ids = {record["id"] for record in found}
        first, *offsets = map(int, position.removeprefix("s").split("-")) if position else [0]
        offsets = offsets if any(offsets) else [0] * len(sources)
        with translate_cursor_errors():
            if len(offsets) != len(sources):
                raise ValueError("Not a cursor of this query.")
        for _ in range(MAX_BATCHES):
            batch, following = self._batch(sources, offsets)
            records = [
                *(found if typed_ids and not any(offsets) else ()),
                *(record for record in batch if record["id"] not in typed_ids),
            ]
            ranked = _best_first([m for m in self._matches(records) if not m[0].is_near])[first:]
            self.has_matches |= bool(ranked)
            self._expect(ranked)
            for index, record in enumerate(ranked, first):
                yield _position(index, offsets), record
            if following is None:
                return
            first, offsets = 0, following
        yield _position(0, offsets), None

    def similar(self, position: str) -> Iterator[tuple[str, Record]]:
        """Yield the near matches, or the exact ones that the likeliest noun did not find."""
        parts = [part for noun in self._query.nouns for part in noun.near_fragments]
        sources = [self._typed, *self._sources(self._query.nouns, _read_terms)]
        sources += [(("search", part),) for part in parts[:MAX_NEAR_SOURCES]]
        self._prefetch(sources)
        # A store that fits one page can also be searched by its attributes.
        beyond = {"status": "publish", "offset": PAGE_SIZE, "per_page": 1, "_fields": "id"}
        if not self._client.setting("products", beyond):
            sources = [EVERYTHING]
        records = {record["id"]: record for source in sources for record in self._page(source, 0)}
        parents = [record for record in records.values() if record["type"] != "variation"]
        matches = self._matches(parents)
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
        return best is not None and rank is not None and rank <= max(best, Rank.PREFIX)

    def _matches(self, records: list[Record]) -> list[tuple[Rank, Record]]:
        documents = list(map(self._document, records))
        matcher = Matcher(self._query, documents)
        self._matchers |= {record["id"]: matcher for record in records}
        ranks = zip(map(matcher.rank, documents), records, strict=True)
        return [(rank, record) for rank, record in ranks if rank is not None]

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
                *(name for taxonomy in TAXONOMIES for name in term_names(record, taxonomy)),
                *sorted(self._ancestors(record)),
            ),
            description=" ".join(
                self._description(record.get(name)) for name in ("short_description", "description")
            ),
        )

    def _sources(
        self, nouns: list[Term], read_terms: Callable[[Client, str], list[Record]]
    ) -> Iterator[Source]:
        """Yield lists that together have every product with one of the nouns."""
        if self._query.terms and not nouns:
            yield EVERYTHING  # the store cannot search for a colour or size
        fragments = [fragment for noun in nouns for fragment in self._fragments[noun]]
        yield from ((("search", fragment),) for fragment in fragments)
        yield from ((("search_sku", noun.text),) for noun in nouns if not noun.text.isalpha())
        for taxonomy, parameter in TAXONOMIES.items():
            ids = [
                str(term["id"])
                for term in read_terms(self._client, taxonomy)
                if any(unaccented(text) in unaccented(term["name"]) for text in fragments)
            ]
            if ids:
                yield ((parameter, ",".join(ids[:PAGE_SIZE])),)

    def _prefetch(self, sources: Iterable[Source]) -> list[Source]:
        distinct = list(dict.fromkeys(sources))
        for source in distinct:
            self._client.prefetch(self._read, source, 0)
        return distinct

    def _batch(
        self, sources: Sequence[Source], offsets: Sequence[int]
    ) -> tuple[list[Record], list[int] | None]:
        """Merge the sources by id, up to where all were read, so no product is in two batches."""
        pages = list(map(self._page, sources, offsets, strict=False))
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
        return {term["id"]: term for term in _read_terms(self._client, "categories")}


def _best_first(matches: Sequence[tuple[int, Record]]) -> list[Record]:
    ranked = sorted(matches, key=lambda m: (m[0], plain_name(m[1]["name"]).count(" "), m[1]["id"]))
    return [record for _, record in ranked]


def _read_page(client: Client, source: Source, offset: int, *, prices: Source) -> list[Record]:
    return page_of(client, "products", dict(source + prices), offset=offset, size=PAGE_SIZE)


def _read_terms(client: Client, taxonomy: str) -> list[Record]:
    """Older stores have no brands, and so no route for them."""
    return _terms(partial(client.setting, f"products/{taxonomy}", may_be_blocked=True))


def _last_terms(client: Client, taxonomy: str) -> list[Record]:
    return _terms(partial(client.last_setting, f"products/{taxonomy}"))


def _terms(read_page: Callable[[Record], Any]) -> list[Record]:
    terms: list[Record] = []
    for query in _term_queries():
        terms += (page := read_page(query) or [])
        if len(page) < PAGE_SIZE:
            break
    return terms


def _term_queries() -> list[Record]:
    query = {"per_page": PAGE_SIZE, "_fields": "id,name,parent"}
    return [{**query, "page": page + 1} for page in range(MAX_TERM_PAGES)]


def _position(index: int, offsets: Sequence[int]) -> str:
    return "s" + "-".join(map(str, (index, *offsets)))
