"""Read a product query, and rank a connected store's products by the catalogue's rules."""

from __future__ import annotations

import re
from collections.abc import Iterable
from dataclasses import dataclass, replace
from functools import cache

import orjson

from idempotency.statements import fetch_all
from orders.base.typed_text import plain_digits
from orders.stores.matching.dictionaries import borrowed_connection, languages_of
from orders.stores.matching.ranks import Rank, RankQueries
from orders.stores.matching.terms import Term, read_terms
from orders.stores.quotes import ListedProduct

MAX_QUERY_LENGTH = 200
MAX_TEXT_LENGTH = 5000
_UNSTORABLE = re.compile(r"[\0\ud800-\udfff]")
_WORDS = "SELECT search_vocabulary(%s::text[])"
_DESCRIPTIONS = """
SELECT t, array_to_tsvector(search_description_terms(t))::text FROM unnest(%s::text[]) t
"""
_NAMES = """
SELECT place, array_to_tsvector(search_name_terms(codes, title, labels))::text
FROM json_to_recordset(%s::json) AS document(place int, codes text[], title text, labels text)
"""
_ANY_MATCH = "SELECT 1 WHERE %s::tsquery @@ ANY(%s::tsvector[])"
_RANKS = """
WITH ranks AS MATERIALIZED (
    SELECT rank, query::tsquery FROM unnest(%s::int[], %s::text[]) AS ranks(rank, query)
)
SELECT (SELECT min(rank) FROM ranks WHERE terms @@ query)
FROM unnest(%s::tsvector[]) WITH ORDINALITY AS documents(terms, place) ORDER BY place
"""


@dataclass(frozen=True, slots=True)
class Document:
    """The searchable texts of a product."""

    identifiers: tuple[str, ...]
    names: tuple[str, ...]
    labels: tuple[str, ...]
    description: str

    @classmethod
    def of(cls, product: ListedProduct) -> Document:
        return cls(
            identifiers=(product.sku, product.gtin),
            names=(product.name, *product.options.values()),
            labels=(product.brand, product.category, *product.options),
            description=product.description,
        )


@dataclass(frozen=True, slots=True)
class Query:
    text: str
    terms: tuple[Term, ...]
    fillers: tuple[Term, ...]

    @classmethod
    def of(cls, text: str) -> Query:
        text = _UNSTORABLE.sub("", text[:MAX_QUERY_LENGTH]).strip()
        plain = re.sub(r"\d+", lambda digits: plain_digits(digits[0]), text)
        terms, fillers = read_terms(plain)
        if plain != text:  # a product's name may have the digits as they were typed
            typed = {plain_digits(term.text): term.readings for term in read_terms(text)[0]}
            terms = tuple(
                replace(term, readings=term.readings + typed.get(term.text, ())) for term in terms
            )
        return cls(plain, terms, fillers)

    @property
    def nouns(self) -> list[Term]:
        """The terms to ask a store for, the likeliest first: English puts the noun last."""
        terms = [term for term in reversed(self.terms) if not term.is_option]
        return sorted(terms, key=lambda term: (not term.is_keyword, term.is_context))[:3]


class Matcher:
    """Ranks a batch of products, from which it also takes the shop's language and words."""

    def __init__(self, query: Query, documents: Iterable[Document]) -> None:
        self._queries: dict[Rank, str] = {}
        self._ranks: dict[Document, Rank | None] = {}
        self._descriptions: dict[str, str] = {}
        batch = list(dict.fromkeys(documents))
        if not (batch and query.terms):
            return
        sample = dict.fromkeys(text for d in batch for text in (*d.names, d.description[:400]))
        with borrowed_connection():
            texts = [_joined([*document.names, *document.labels]) for document in batch]
            words = [word for (word,) in fetch_all(_WORDS, [texts])]
            queries = RankQueries(query, languages_of(_joined(sample)), lambda _patterns: words)
            self._queries = queries.exact() | queries.near()
            names = _name_vectors(batch)
            self._rank_all(batch, names)
            if len(query.terms) > 1 and set(self._ranks.values()) == {None}:
                has_match = cache(lambda part: bool(fetch_all(_ANY_MATCH, [part, names])))
                self._queries = queries.partial(has_match)
                self._rank_all(batch, names)

    def rank(self, document: Document) -> Rank | None:
        """Return None for no match. A document from outside the batch costs two statements."""
        if self._queries and document not in self._ranks:
            with borrowed_connection():
                self._rank_all([document], _name_vectors([document]))
        return self._ranks.get(document)

    def _rank_all(self, documents: list[Document], names: list[str]) -> None:
        # All variants of a product share its description.
        descriptions = [_joined([document.description]) for document in documents]
        if new := set(descriptions) - self._descriptions.keys():
            self._descriptions.update(fetch_all(_DESCRIPTIONS, [list(new)]))
        vectors = [f"{n} {self._descriptions[d]}" for n, d in zip(names, descriptions, strict=True)]
        ranks, queries = list(map(int, self._queries)), list(self._queries.values())
        rows = fetch_all(_RANKS, [ranks, queries, vectors])
        for document, (rank,) in zip(documents, rows, strict=True):
            self._ranks[document] = None if rank is None else Rank(rank)


def _name_vectors(documents: list[Document]) -> list[str]:
    records = [
        {
            "place": place,
            "codes": [_joined([code]) for code in document.identifiers],
            "title": _joined(document.names),
            "labels": _joined(document.labels),
        }
        for place, document in enumerate(documents)
    ]
    return [vector for _, vector in sorted(fetch_all(_NAMES, [orjson.dumps(records).decode()]))]


def _joined(texts: Iterable[str]) -> str:
    return _UNSTORABLE.sub("", " , ".join(texts)[:MAX_TEXT_LENGTH])
