"""Build one text search query for each rank. The SQL functions `search_*_terms` write these terms:

    s:mug-1    the SKU, the shop's own SKU and the GTIN
    n:mug      the English stem of a word in the name or in an option's value
    n:#25mg    a number there with the next word; also n:#25, and n:# for any number
    l:kitchen  the same for the labels: SKUs, GTIN, brand, category and the names of options
    d:dishwash the same for the description
    mugs       a word of the name, options or labels in each spelling, for prefixes

No term depends on the shop's language. A query lists the shop's own forms of each word instead.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from enum import IntEnum
from typing import Protocol

from django.db import connection

from orders import search_words
from orders.stores.matching.dictionaries import (
    COMMON_LANGUAGES,
    COMPOUNDING_LANGUAGES,
    look_up,
    unaccented,
)
from orders.stores.matching.related_words import (
    ENGLISH,
    MIN_PART,
    Vocabulary,
    relatives,
    respellings,
)
from orders.stores.matching.terms import SIZE_WORDS, Reading, Term

MAX_EXPANDED_WORDS = 8
MAX_READINGS = 200
# Stop words and short words that reverse a query's meaning.
NEGATIONS = frozenset(
    """bez ei ej geen ikke inte kein keine nao nelkul nem nicht nie niet no non not nu ohne pas sem
    sin uten utan zonder без не""".split()  # noqa: SIM905
)
_SHORT_WORD = re.compile(r"[a-\u04ff]{1,3}")  # Latin, Greek or Cyrillic
_STEMS = """
SELECT left(search_folded(%s), 200), ARRAY(SELECT search_stem(word) FROM unnest(%s::text[]) word)
"""
# Stands for a word's stem, until one statement has fetched them all. No word has a brace.
_UNSTEMMED = re.compile(r"\{([^{}]+)\}")


class Rank(IntEnum):
    """The fields in which a product matches all of a query's terms, best rank first."""

    IDENTIFIER = 0  # The query is its SKU or GTIN.
    WHOLE_QUERY = 1  # In the name and options, even the fillers.
    NAME = 2  # In the name and options, in any inflection.
    LABELS = 3  # Also in compounds, and in the SKU, brand, categories and the names of options.
    PREFIX = 4  # Also as prefixes of those words.
    NAME_AND_DESCRIPTION = 5  # Also in the description, with at least one in the name.
    DESCRIPTION = 6
    NEAR = 7  # With typos, or by the rules of another language than the shop's.
    DISTANT = 8  # Also in the description, with part of a word or number, or lacking a short one.

    @property
    def is_near(self) -> bool:
        return self >= Rank.NEAR


class ParsedQuery(Protocol):
    @property
    def text(self) -> str: ...
    @property
    def terms(self) -> tuple[Term, ...]: ...
    @property
    def fillers(self) -> tuple[Term, ...]: ...


class RankQueries:
    """For a query with at least one term. `languages` is empty if the shop's are unknown.

    In each result the best rank comes first. Every rank but `NAME_AND_DESCRIPTION` includes those
    between `IDENTIFIER` and itself.
    """

    def __init__(
        self, query: ParsedQuery, languages: frozenset[str], vocabulary: Vocabulary
    ) -> None:
        self._query, self._vocabulary, self._is_guess = query, vocabulary, not languages
        # The index has English stems already.
        self._languages = (languages or COMMON_LANGUAGES) - ENGLISH
        self._words = look_up(term.word for term in query.terms if term.word)
        # In an unknown language, "hat" and "door" may be nouns.
        self._required = [
            term
            for term in query.terms
            if not self._stop_word_in(term) & self._languages
            or (self._is_guess and len(term.word) > 2)
        ]
        expanded = [term for term in self._required if len(term.word) >= MIN_PART]
        self._expanded = expanded[:MAX_EXPANDED_WORDS]
        self._inflected = {term: set(term.readings) for term in self._required}
        self._compounded = {term: set(term.readings) for term in self._required}
        for term in self._expanded if self._languages else ():
            self._add_relatives(term)

    def exact(self) -> dict[Rank, str]:
        terms, everything = self._required, (*self._query.terms, *self._query.fillers)
        named = [_has(self._inflected[term], "n") for term in terms]
        prefixes = all_of(self._exactly(term, "l", prefix=True) for term in terms)
        anywhere = all_of(self._exactly(term, "ld", prefix=True) for term in terms)
        partly_named = all_of([anywhere, any_of(named)])
        ranks = {
            Rank.WHOLE_QUERY: all_of(_has(term.readings, "n") for term in everything),
            Rank.NAME: all_of(named),
            Rank.LABELS: all_of(self._exactly(term, "l") for term in terms),
            Rank.PREFIX: prefixes,
            Rank.NAME_AND_DESCRIPTION: partly_named if len(terms) > 1 else prefixes,
            Rank.DESCRIPTION: anywhere,
        }
        identifier, stemmed = self._stemmed(ranks)
        return {Rank.IDENTIFIER: quoted(f"s:{identifier}"), **stemmed}

    def near(self) -> dict[Rank, str]:
        near, distant = [], []
        terms = [term for term in self._required if not self._stop_word_in(term) - ENGLISH]
        for term in terms:
            close, loose = self._near_readings(term)
            # A prefix reads all the entries of its words, so use the shop's words where possible.
            is_listed = term in self._expanded or term.is_size
            prefixes = ["" if is_listed else search_words.query(term.text), *self._described(term)]
            near.append(_has(close, "nl"))
            if not self._may_be_missing(term, terms):
                distant.append(any_of([_has(close | loose, "nld"), *prefixes]))
        return self._stemmed({Rank.NEAR: all_of(near), Rank.DISTANT: all_of(distant)})[1]

    def _stop_word_in(self, term: Term) -> set[str]:
        return self._words[term.word].stop_word_in if self._may_be_stop_word(term) else set()

    def _may_be_stop_word(self, term: Term) -> bool:
        """An article or preposition never ends a query. The D of "vitamine D bio" is neither."""
        if not term.word or term is self._query.terms[-1]:
            return False
        plain = self._words[term.word].plain
        return not (plain in NEGATIONS or re.fullmatch("[b-df-hj-np-tv-xz]", plain))

    def _may_be_missing(self, term: Term, terms: list[Term]) -> bool:
        """Guess by its length, as PostgreSQL has no stop words for Romanian, Polish and others."""
        if not (_SHORT_WORD.fullmatch(term.word) and self._may_be_stop_word(term)):
            return False
        nouns = sum(len(other.word) > MIN_PART and not other.is_option for other in terms)
        if len(term.word) < MIN_PART:
            return nouns > 0
        # Three letters may name the product itself: "sac noir".
        plain = self._words[term.word].plain
        if nouns < 2 or term.is_option:
            return False
        return plain not in map(unaccented, self._vocabulary({f"__{plain}__"}))

    def _add_relatives(self, term: Term) -> None:
        word = self._words[term.word]
        found = relatives(word, self._vocabulary, self._languages)
        self._inflected[term] |= _readings(found.inflections)
        self._compounded[term] |= self._inflected[term]
        if not self._is_guess:
            # The vocabulary lacks the words of descriptions, but a stem is often a word itself.
            stems = word.stems_in(self._languages)
            self._compounded[term] |= _readings(stem for stem in stems if len(stem) > 4)
        if self._languages & COMPOUNDING_LANGUAGES:
            # A short word ends many others by chance, as "ring" does "watering".
            min_length = 5 if self._is_guess else MIN_PART
            if len(word.plain) >= min_length:
                self._compounded[term] |= _readings(found.compounds)
            self._compounded[term] |= {parts for parts in found.splits if min(map(len, parts)) > 3}

    def _near_readings(self, term: Term) -> tuple[set[Reading], set[Reading]]:
        close = set(self._compounded[term])
        if term.is_number:
            return close, {tuple(re.findall(r"[0-9]+|[^0-9#.]+", "".join(term.readings[0])))}
        if term not in self._expanded:
            return close, set()
        word = self._words[term.word]
        found = relatives(word, self._vocabulary, None)
        close |= _readings(found.inflections | found.completions) | found.splits
        if len(word.plain) > MIN_PART:
            close |= _readings(found.compounds)
        loose = _readings(found.containing)
        if self._languages & COMPOUNDING_LANGUAGES:
            loose |= _readings(found.compounds)
            loose |= {(last,) for first, last in found.splits if min(len(first), len(last)) > 3}
        # A word that the shop uses, or once used, is less likely to be a typo.
        is_known = word.plain in found.inflections
        (loose if is_known else close).update(_readings(respellings(word, self._vocabulary)))
        return close, loose

    def _described(self, term: Term) -> list[str]:
        """Return queries for a description's words that start with the term's stem."""
        if not (term.word and self._languages):
            return []
        stems = self._words[term.word].stems_in(self._languages)
        return [f"{quoted(f'd:{stem}')}:*" for stem in sorted(stems) if len(stem) > 4]

    def _exactly(self, term: Term, marks: str, *, prefix: bool = False) -> str:
        """Match the name and the fields in `marks`."""
        readings = self._compounded[term]
        # A shared description lists every size, so the one in the name decides.
        if term.is_size:
            other = all_of([_has(readings, marks), f"!{_has(_readings(SIZE_WORDS), 'n')}"])
            return any_of([_has(readings, "n"), other])
        if term.is_number:
            other = all_of([_has(readings, "d"), "!'n:#'"]) if "d" in marks else ""
            return any_of([_has(readings, "nl"), other])
        # B1 is not the start of B12.
        prefix = prefix and not term.readings[0][-1][-1].isdecimal()
        return any_of(
            [_has(readings, f"n{marks}"), search_words.query(term.text) if prefix else ""]
        )

    def _stemmed(self, ranks: dict[Rank, str]) -> tuple[str, dict[Rank, str]]:
        """Return the folded query, and the ranks that add matches with their stems filled in."""
        words = list({word for query in ranks.values() for word in _UNSTEMMED.findall(query)})
        with connection.cursor() as cursor:
            cursor.execute(_STEMS, [self._query.text, words])
            folded, found = cursor.fetchone()
        stems = dict(zip(words, found, strict=True))
        distinct: dict[str, Rank] = {}
        for rank, query in ranks.items():
            distinct.setdefault(_UNSTEMMED.sub(lambda match: stems[match[1]], query), rank)
        return folded, {rank: query for query, rank in distinct.items()}


def all_of(queries: Iterable[str]) -> str:
    return f"({' & '.join(f'({query})' for query in queries)})"


def any_of(queries: Iterable[str]) -> str:
    """Empty queries are left out."""
    alternatives = " | ".join(filter(None, queries))
    return alternatives and f"({alternatives})"


def quoted(term: str) -> str:
    escaped = term.replace("\\", "\\\\").replace("'", "''")
    return f"'{escaped}'"


def _readings(words: Iterable[str]) -> set[Reading]:
    shortest = sorted(words, key=lambda word: (len(word), word))[:MAX_READINGS]
    return {(word,) for word in shortest}


def _has(readings: Iterable[Reading], marks: str) -> str:
    return any_of(
        all_of(
            any_of(
                quoted(f"{mark}:{word}" if word[0] == "#" else f"{mark}:{{{word}}}")
                for mark in marks
            )
            for word in reading
        )
        for reading in sorted(readings)
    )
