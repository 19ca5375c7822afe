"""Read a product query, and rank a connected store's products against it. Pure functions."""

from __future__ import annotations

import re
from collections.abc import Iterable
from dataclasses import dataclass
from enum import IntEnum
from functools import lru_cache

from orders.search_words import plain_words
from orders.stores.quotes import ListedProduct

MAX_QUERY_LENGTH = 200
# A product need not have these words, unless the query has no others.
FILLERS = frozenset(
    """a an the some any and or of in on for with to from by that is are do you have i i'm i'd me my
    am want need would like looking find show get buy please size sized colour color""".split()  # noqa: SIM905
)
SIZES = (
    ("xs", "extra small", "xsmall"),
    ("s", "small"),
    ("m", "medium"),
    ("l", "large"),
    ("xl", "extra large", "xlarge"),
    ("xxl", "2xl"),
)
SYNONYMS = (*SIZES, ("grey", "gray"), ("tee", "t shirt", "tshirt"))
# Words that usually name an option, which a store's own search does not cover.
OPTION_WORDS = frozenset(
    """beige black blue brown gold gray green grey navy olive orange pink purple red silver teal
    white yellow""".split()  # noqa: SIM905
).union(*SIZES)
_PHRASE = re.compile(
    r"\b(t|extra) +(?=(?<=t )shirts?\b|(?<=extra )(?:small|large)\b)", re.IGNORECASE
)
_POSSESSIVE = re.compile(r"['\u2019]s\b", re.IGNORECASE)


class Rank(IntEnum):
    """The fields in which a product matches all of a query's terms, best rank first."""

    IDENTIFIER = 0  # The query is its SKU or GTIN.
    WHOLE_QUERY = 1  # In the name and options, even the fillers.
    NAME = 2  # In the name and options.
    LABELS = 3  # Also in the SKU, brand, categories and the names of options.
    PREFIX = 4  # Also as prefixes of those words.
    NAME_AND_DESCRIPTION = 5  # Also in the description, with at least one in the name.
    DESCRIPTION = 6


@dataclass(frozen=True, slots=True)
class Term:
    """One word of a query. A product must have all the words of one of its `readings`."""

    text: str
    readings: tuple[tuple[str, ...], ...]

    @property
    def is_option(self) -> bool:
        return " ".join(self.readings[0]) in OPTION_WORDS

    @property
    def fragments(self) -> list[str]:
        """Texts for a store that searches by substring, which cover singular and plural."""
        if not self.text.isascii():
            return [self.text]
        stems = (_stem(max(words, key=len)) for words in self.readings)
        found = {stem.removesuffix("i") if len(stem) > 3 else stem: None for stem in stems}
        return [text for text in found if not any(other in text for other in found.keys() - {text})]

    def is_in(self, text: str) -> bool:
        words = _words([text])
        return self.is_among(set(map(_stem, words))) or _matches_prefix(self, words)

    def is_among(self, stems: set[str]) -> bool:
        return any(all(_stem(word) in stems for word in words) for words in self.readings)


@dataclass(frozen=True, slots=True)
class Query:
    text: str
    terms: tuple[Term, ...]
    fillers: tuple[Term, ...]

    @classmethod
    def of(cls, text: str) -> Query:
        text = re.sub(r"[\0\ud800-\udfff]", "", text[:MAX_QUERY_LENGTH]).strip()
        pieces = dict.fromkeys(_PHRASE.sub(r"\1-", " ".join(text.split())).split())
        terms = [term for piece in pieces if (term := _term(piece))]
        required = [term for term in terms if term.text.lower().strip(",.?!") not in FILLERS]
        fillers = [term for term in terms if required and term not in required]
        return cls(text, tuple(required or terms), tuple(fillers))

    @property
    def nouns(self) -> list[Term]:
        """The terms to ask a store for, the likeliest first: English puts the noun last."""
        return [term for term in reversed(self.terms) if not term.is_option][:3]

    def rank(
        self,
        *,
        identifiers: Iterable[str],
        names: Iterable[str],
        labels: Iterable[str],
        description: str,
    ) -> Rank | None:
        """Return None unless the texts have every term."""
        identifiers = [text for text in identifiers if text]
        if self.text.casefold() in map(str.casefold, identifiers):
            return Rank.IDENTIFIER
        name_words, label_words = _words(names), _words([*identifiers, *labels])
        in_name = set(map(_stem, name_words))
        missing = [term for term in self.terms if not term.is_among(in_name)]
        if not missing:
            has_fillers = all(term.is_among(in_name) for term in self.fillers)
            return (Rank.WHOLE_QUERY if has_fillers else Rank.NAME) if self.terms else None
        is_named = len(missing) < len(self.terms)
        stems = in_name | set(map(_stem, label_words))
        if not (missing := [term for term in missing if not term.is_among(stems)]):
            return Rank.LABELS
        if not (
            missing := [t for t in missing if not _matches_prefix(t, name_words | label_words)]
        ):
            return Rank.PREFIX
        stems |= _stems(description)
        if all(term.is_among(stems) for term in missing):
            return Rank.NAME_AND_DESCRIPTION if is_named else Rank.DESCRIPTION
        return None

    def rank_product(self, product: ListedProduct) -> Rank | None:
        return self.rank(
            identifiers=(product.sku, product.gtin),
            names=(product.name, *product.options.values()),
            labels=(product.brand, product.category, *product.options),
            description=product.description,
        )


def _term(piece: str) -> Term | None:
    if not (words := plain_words(piece)):
        return None
    joined = "".join(words)
    readings = [tuple(words), (joined,)]
    for group in SYNONYMS:
        if _stem(joined) in (_stem(phrase.replace(" ", "")) for phrase in group):
            readings += [tuple(phrase.split()) for phrase in group]
    return Term(piece, tuple(dict.fromkeys(readings)))


def _words(texts: Iterable[str]) -> set[str]:
    """Return the texts' words. "T-shirt" is t, shirt and tshirt."""
    pieces = map(plain_words, set(_POSSESSIVE.sub("", " ".join(texts)).split()))
    return {word for words in pieces if words for word in (*words, "".join(words))}


@lru_cache(maxsize=16)
def _stems(description: str) -> frozenset[str]:
    """All variants of a product share its description."""
    return frozenset(map(_stem, _words([description])))


def _matches_prefix(term: Term, words: set[str]) -> bool:
    prefix = "".join(term.readings[0])
    return len(prefix) > 1 and any(word.startswith(prefix) for word in words)


@lru_cache(maxsize=16384)
def _stem(word: str) -> str:
    """Return the stem shared by an English noun's singular and plural."""
    if len(word) < 3:
        return word
    word = re.sub(r"(?<=[^s])s$", "", word)
    return re.sub(r"(?<=..[^aeiou])y$", "i", re.sub(r"(?<=..[hiosxz])e$", "", word))
