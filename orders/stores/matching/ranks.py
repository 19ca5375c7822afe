"""Build one text search query for each rank. The SQL functions `search_*_terms` write these terms:

    s:mug-1    the SKU, the shop's own SKU and the GTIN
    n:mug      the English stem of a word in the name or in an option's value
    n:#25mg    a number there with the next word; also n:#25, and n:# for any number
    l:kitchen  the same for the labels: SKUs, GTIN, brand, category, tags and the names of options
    d:dishwash the same for the description
    mugs       a word of the name, options or labels in each spelling, for prefixes

No term depends on the shop's language. A query lists the shop's own forms of each word instead.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable
from enum import IntEnum
from functools import cache
from itertools import pairwise
from typing import Protocol

from idempotency.statements import fetch_all
from orders import search_words
from orders.stores.matching.dictionaries import (
    COMMON_LANGUAGES,
    COMPOUNDING_LANGUAGES,
    NOUN_FIRST_LANGUAGES,
    look_up,
    unaccented,
)
from orders.stores.matching.partial import best_parts
from orders.stores.matching.related_words import (
    ENGLISH,
    MIN_PART,
    Vocabulary,
    is_slip,
    relatives,
    respellings,
    with_articles,
    without_article,
)
from orders.stores.matching.terms import SIZE_WORDS, Reading, Term
from orders.stores.matching.word_lists import EVERYDAY, EVERYDAY_ENGLISH, NEGATIONS, PREPOSITIONS

MAX_EXPANDED_WORDS = 8
MAX_PARTIAL_WORDS = 12
MAX_READINGS = 200
_STEMS = """
SELECT left(search_folded(%s), 200), ARRAY(SELECT search_stem(word) FROM unnest(%s::text[]) word)
"""
# Stands for a word's stem, until one statement has fetched them all. No word has a brace.
_UNSTEMMED = re.compile(r"\{([^{}]+)\}")


class Rank(IntEnum):
    """The fields in which a product matches a query's terms, best rank first."""

    IDENTIFIER = 0  # The query is its SKU or GTIN.
    WHOLE_QUERY = 1  # In the name and options, even the fillers.
    NAME = 2  # In the name and options, in any inflection.
    LABELS = 3  # Also in compounds, and in the SKU, brand, categories, tags and option names.
    PREFIX = 4  # Also as prefixes of those words.
    NAME_AND_DESCRIPTION = 5  # Also in the description, with at least one in the name.
    DESCRIPTION = 6
    NEAR = 7  # In the name with typos, or by the rules of another language than the shop's.
    NEAR_LABELS = 8
    DISTANT = 9  # Also in the description, or with part of a word or number.
    PART_AND_DESCRIPTION = 10  # The query's best part in the name, and another word anywhere.
    PART_IN_NAME = 11
    PART = 12  # Also in the labels, in compounds and with typos.
    OTHER_PART = 13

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
    before it, except `IDENTIFIER`.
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
            if not self._is_stop_word(term, self._languages)
            or (self._is_guess and len(term.word) > 2)
        ]
        expanded = [term for term in self._required if len(term.word) >= MIN_PART]
        self._expanded = expanded[:MAX_EXPANDED_WORDS]
        self._inflected = {
            t: {*t.readings, *_readings(without_article(t.word))} for t in self._required
        }
        self._compounded = {term: set(readings) for term, readings in self._inflected.items()}
        for term in self._expanded if self._languages else ():
            if not (self._is_guess and term.word in EVERYDAY_ENGLISH):  # a printer is no print
                self._add_relatives(term)
        self._near_readings = cache(self._close_and_loose_readings)
        self._stems: dict[str, str] = {}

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
        identifier = self._fetch_stems(ranks.values())
        return {Rank.IDENTIFIER: quoted(f"s:{identifier}"), **self._distinct(ranks)}

    def near(self) -> dict[Rank, str]:
        """Match every term. A loose reading counts only if another keyword confirms the product."""
        distant, confirming = [], []
        for term in self._required:
            close, loose = self._near_readings(term)
            # A prefix reads all the entries of its words, so use the shop's words where possible.
            prefix = "" if term in self._expanded or term.is_size else _prefix(term)
            # Most long descriptions have both halves of some word: week-day.
            whole = {words for words in close if len(words) == 1} | self._compounded[term]
            anywhere = any_of([_has(close, "nl"), _has(whole, "d"), prefix, *self._described(term)])
            distant.append(any_of([anywhere, _has(loose, "nld" if term.is_number else "nl")]))
            if term.is_keyword:
                confirming.append(anywhere)
        if confirming and not set(confirming) & set(distant):
            distant.append(any_of(confirming))
        ranks = {}
        if any(self._near_readings(term)[0] != self._compounded[term] for term in self._required):
            ranks[Rank.NEAR] = self._nearly(self._required, "n")
            ranks[Rank.NEAR_LABELS] = self._nearly(self._required)
        return self._distinct(ranks | {Rank.DISTANT: all_of(distant)})

    def partial(self, has_match: Callable[[str], bool]) -> dict[Rank, str]:
        """Match some of the terms. `has_match` says whether any product matches a query."""
        pairs = pairwise(self._required)
        unwanted = {t for pair in pairs if pair[0].readings[0][0] in NEGATIONS for t in pair}
        terms = [term for term in self._required if term not in unwanted][:MAX_PARTIAL_WORDS]
        keywords = [t for t in terms if t.is_keyword and not self._is_stop_word(t, ENGLISH)]
        is_noun_first = not self._is_guess and self._languages & NOUN_FIRST_LANGUAGES
        if not (is_noun_first or with_articles(self._query.text)):
            keywords.reverse()
        keywords.sort(key=lambda term: term.is_context)
        details = [term for term in terms if term not in keywords and term.word not in PREPOSITIONS]
        parts = best_parts(
            keywords, details, lambda part: has_match(self._stemmed(self._nearly(part)))
        )
        if not parts:
            return {}
        named = all_of(_has(self._inflected[term], "n") for term in parts[0])
        others = any_of(self._nearly((term,), "d") for term in keywords if term not in parts[0])
        ranks = {
            Rank.PART_AND_DESCRIPTION: all_of([named, others]) if others else named,
            Rank.PART_IN_NAME: named,
            Rank.PART: self._nearly(parts[0]),
            Rank.OTHER_PART: any_of(map(self._nearly, parts)),
        }
        return self._distinct(ranks)

    def _nearly(self, terms: Iterable[Term], marks: str = "nl") -> str:
        return all_of(_has(self._near_readings(term)[0], marks) for term in terms)

    def _is_stop_word(self, term: Term, languages: frozenset[str]) -> bool:
        """An article or preposition never ends a query. The D of "vitamine D bio" is neither."""
        if not term.word or term is self._query.terms[-1]:
            return False
        word = self._words[term.word]
        has_meaning = word.plain in NEGATIONS or re.fullmatch("[b-df-hj-np-tv-xz]", word.plain)
        return bool(word.stop_word_in & languages) and not has_meaning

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

    def _close_and_loose_readings(self, term: Term) -> tuple[set[Reading], set[Reading]]:
        close = set(self._compounded[term])
        if term.is_number:
            return close, {tuple(re.findall(r"[0-9]+|[^0-9#.]+", "".join(term.readings[0])))}
        if term not in self._expanded:
            return close, set()
        word = self._words[term.word]
        found = relatives(word, self._vocabulary, None)
        close |= found.splits | _readings(with_articles(word.plain))
        is_english = word.plain in EVERYDAY_ENGLISH or (
            word.plain.isascii() and not self._languages
        )
        # Rain-coat is an English compound, and vege-table is not.
        root = min(word.stems_in(ENGLISH), key=len).removesuffix("i")
        likely = {other for other in found.compounds if other.rpartition(root)[0] in EVERYDAY}
        foreign = set() if is_english else set(found.inflections)
        if not is_english and self._languages & COMPOUNDING_LANGUAGES:
            # Some stemmers cut deep, so compare the letters too: "thermal" is not in "leather".
            longer = found.compounds | found.containing
            foreign |= {other for other in longer if word.plain[:-2] in other}
            lasts = {last for first, last in found.splits if min(len(first), len(last)) > 3}
            foreign |= {last for last in lasts if last[: 5 if self._is_guess else 4] in word.plain}
        # A shop in an unknown language may be English, where a pumpkin is no pump.
        likely |= foreign - EVERYDAY_ENGLISH if self._is_guess else foreign
        loose = found.inflections | found.compounds | found.containing
        if word.plain not in EVERYDAY:
            typos = respellings(word, self._vocabulary)
            loose |= typos | found.completions
            # A word that the shop uses, or once used, is less likely to be a typo.
            if word.plain not in found.inflections:
                likely |= {other for other in typos if is_slip(word.plain, other)}
        return close | _readings(likely), _readings(loose - likely - {word.plain})

    def _described(self, term: Term) -> list[str]:
        """Return queries for a description's words that start with the term's stem."""
        if not (term.word and self._languages) or term.word in EVERYDAY_ENGLISH:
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
        return any_of([_has(readings, f"n{marks}"), _prefix(term) if prefix else ""])

    def _distinct(self, ranks: dict[Rank, str]) -> dict[Rank, str]:
        """Return the ranks that add matches, with their stems filled in."""
        distinct = {self._stemmed(query): rank for rank, query in reversed(ranks.items())}
        return dict(sorted((rank, query) for query, rank in distinct.items()))

    def _stemmed(self, query: str) -> str:
        if set(_UNSTEMMED.findall(query)) - self._stems.keys():
            self._fetch_stems([query])
        return _UNSTEMMED.sub(lambda match: self._stems[match[1]], query)

    def _fetch_stems(self, queries: Iterable[str]) -> str:
        """Return the query's folded text, which the same statement reads."""
        words = list({word for query in queries for word in _UNSTEMMED.findall(query)})
        [(folded, stems)] = fetch_all(_STEMS, [self._query.text, words])
        # "Silver ring" may be written as one word, but the stem of "silverring" is "silver".
        pairs = pairwise(unaccented(term.word) for term in self._query.terms)
        first_words = {left + right: left for left, right in pairs if right}
        for word, stem in zip(words, stems, strict=True):
            self._stems[word] = stem if len(stem) > len(first_words.get(word, "")) else word
        return str(folded)


def all_of(queries: Iterable[str]) -> str:
    return f"({' & '.join(f'({query})' for query in queries)})"


def any_of(queries: Iterable[str]) -> str:
    """Empty queries are left out."""
    alternatives = list(filter(None, queries))
    return f"({' | '.join(alternatives)})" if len(alternatives) > 1 else "".join(alternatives)


def quoted(term: str) -> str:
    escaped = term.replace("\\", "\\\\").replace("'", "''")
    return f"'{escaped}'"


def _prefix(term: Term) -> str:
    return search_words.query(term.text, whole=unaccented(term.word) in EVERYDAY)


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
