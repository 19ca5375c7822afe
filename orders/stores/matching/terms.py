"""Split a product query into terms."""

from __future__ import annotations

import re
import unicodedata
from dataclasses import dataclass, replace
from itertools import pairwise
from os.path import commonprefix

from orders.search_words import MAX_WORD_LENGTH, plain_words
from orders.stores.matching.dictionaries import (
    COMMON_LANGUAGES,
    borrowed_connection,
    look_up,
    unaccented,
)
from orders.stores.matching.word_lists import COLOURS, EVERYDAY, PREPOSITIONS

# A product need not have these words, unless the query has no others. PostgreSQL's English stop
# words would include "can", "down" and "no".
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
    ("xxl", "2xl", "xxlarge", "2xlarge"),
)
SYNONYMS = (*SIZES, ("grey", "gray"), ("tee", "t shirt", "tshirt"))
# Words that usually name an option, which a store's own search does not cover.
OPTION_WORDS = COLOURS.union(*SIZES)
_PHRASE = re.compile(
    r"\b(t|extra) +(?=(?<=t )shirts?\b|(?<=extra )(?:small|large)\b)", re.IGNORECASE
)
SIZE_WORDS = frozenset(size.replace(" ", "") for group in SIZES for size in group)
# A number must stand directly before its unit: "50 mg, 25 tablets" is not 25 mg.
UNITS = {
    unit: group.split("/")
    for group in """mg mcg/ug/\u03bcg g/gr/gram/grams/gramm/grammes/grammi/gramos/gramas
    kg/kilo/kilos oz/ounce/ounces lb/lbs ml cl l/lt/litre/litres/liter/liters/litro/litros/litri mm
    cm m/metre/metres/meter/meters/metro/metros/metri inch/inches/zoll ft mb gb tb w/watt/watts kw
    v/volt/volts mah ah hz iu/ie/ui""".split()  # noqa: SIM905
    for unit in group.split("/")
}
_NUMBER = "[0-9]+(?:[.,][0-9]+)?"
_QUANTITY = re.compile(rf"({_NUMBER})[ -]?([a-z\u03b1-\u045f]*)")
_PIECE = re.compile(rf"\S*[0-9] (?:{'|'.join(UNITS)})[,.;?!)]*(?!\S)|\S+", re.IGNORECASE)
_ELISION = re.compile(r"^(?:[dl]|\w{1,2}ll|un)['\u2019](?=\w\w)")

# A product must have all the words of a reading. "#25" is a whole number, and "#25mg" a quantity.
Reading = tuple[str, ...]


@dataclass(frozen=True, slots=True)
class Term:
    """One word or quantity of a query. A product must have one of its `readings`.

    `word` is the term in lower case, if it is a word that dictionaries may know.
    """

    text: str
    readings: tuple[Reading, ...]
    word: str = ""
    is_context: bool = False  # from a preposition on: "a clock for the kitchen"

    @property
    def is_keyword(self) -> bool:
        """Whether it may say what the product is."""
        plain = unaccented(self.text)
        is_short = plain not in EVERYDAY and re.fullmatch("[a-\u06ff]{1,2}", plain)
        return not (self.is_option or self.is_number or is_short or self.word in PREPOSITIONS)

    @property
    def is_option(self) -> bool:
        return " ".join(self.readings[0]) in OPTION_WORDS

    @property
    def is_size(self) -> bool:
        return unaccented(self.text) in SIZE_WORDS

    @property
    def is_number(self) -> bool:
        return self.readings[0][0].startswith("#")

    @property
    def fragments(self) -> list[str]:
        """Texts for a store that searches by substring, which cover the term's inflections."""
        if self.is_number:
            return re.findall("[0-9]+", self.readings[0][0])[:1]
        if not (self.word or self.text.isascii()):
            return [self.text]
        words = plain_words(self.text)
        readings = [(self.word,)] if self.word else [tuple(words), ("".join(words),)]
        readings += _synonyms("".join(words))
        with borrowed_connection():
            entries = look_up(max(reading, key=len) for reading in readings)
        found: dict[str, None] = {}
        for word, entry in entries.items():
            stems = {stem for stem in entry.stems_in(COMMON_LANGUAGES) if len(stem) > 3}
            stems |= entry.stems_in(frozenset({"english"}))
            root = word[: max(len(commonprefix(list(stems))), 3)]  # noqa: RUF071
            found[root.removesuffix("i") if len(root) > 3 else root] = None
        return [text for text in found if not any(other in text for other in found.keys() - {text})]

    @property
    def near_fragments(self) -> list[str]:
        """The start and end of a word. A typo leaves one intact, and a compound has two parts."""
        length = min(max(len(self.word) // 2, 3), 5)
        may_be_wrong = len(self.word) > 3 and self.word not in EVERYDAY
        return [self.word[:length], self.word[-length:]] if may_be_wrong else []


def read_terms(text: str) -> tuple[tuple[Term, ...], tuple[Term, ...]]:
    """Return the required terms and the fillers."""
    required: dict[str, Term] = {}
    fillers: dict[str, Term] = {}
    is_context = False
    for term in filter(
        None, map(_term, _PIECE.findall(_PHRASE.sub(r"\1-", " ".join(text.split()))))
    ):
        is_context |= bool(required) and term.word in PREPOSITIONS
        group = fillers if term.text.lower().strip(",.?!") in FILLERS else required
        group.setdefault(term.text, replace(term, is_context=is_context))
    if not required:
        required, fillers = fillers, {}
    return _with_neighbours(list(required.values())), tuple(fillers.values())


def _term(piece: str) -> Term | None:
    if not (words := plain_words(piece)):
        return None
    joined = "".join(words)
    bare = unicodedata.normalize("NFKC", piece).casefold().strip("\"'()#,.;:?!%\u201c\u201d")
    if joined not in SIZE_WORDS and not _QUANTITY.sub("", bare):
        return Term(piece, _quantities(bare))
    readings = [tuple(words), *_synonyms(joined)]
    if not re.search(r"[0-9]\W[0-9]", bare):
        readings.append((joined,))
    if model := re.fullmatch("([a-z]+)([0-9]+)", bare):
        readings.append((model[1], f"#{model[2]}"))
    word = _ELISION.sub("", bare)
    if word != bare and plain_words(word):
        readings.append(tuple(plain_words(word)))
    is_word = len(plain_words(word)) == 1 and all(unicodedata.category(c)[0] in "LM" for c in word)
    is_word = is_word and joined not in SIZE_WORDS and len(word) <= MAX_WORD_LENGTH
    return Term(piece, tuple(dict.fromkeys(readings)), word if is_word else "")


def _synonyms(word: str) -> list[Reading]:
    return [
        reading
        for group in SYNONYMS
        if {word, word.removesuffix("s") if len(word) > 3 else word}
        & {phrase.replace(" ", "") for phrase in group}
        for phrase in group
        for reading in (tuple(phrase.split()), (phrase.replace(" ", ""),))
    ]


def _quantities(text: str) -> tuple[Reading, ...]:
    """Read "25", "0,5 l" or "30x40cm"."""
    *first, (number, unit) = _QUANTITY.findall(text.replace(",", "."))
    numbers = [number]
    if thousands := re.fullmatch(r"([1-9][0-9]{0,2})\.?([0-9]00)", number):
        numbers += [thousands.expand(r"\1\2"), thousands.expand(r"\1.\2")]
    readings = [
        (*(f"#{''.join(quantity)}" for quantity in first), f"#{spelling}{name}")
        for spelling in dict.fromkeys(numbers)
        for name in UNITS.get(unit, [unit])
    ]
    # Part of a SKU, or a name such as "3D".
    if unit not in UNITS and text.isalnum() and (unit or len(text) > 3):
        readings.append((text,))
    return tuple(readings)


def _with_neighbours(terms: list[Term]) -> tuple[Term, ...]:
    """Let two terms match one word: "rain coat", "B 12" and "6 pack"."""
    joins: dict[Term, list[Reading]] = {term: [] for term in terms}
    for left, right in pairwise(terms):
        if left.word and (len(right.word) > 2 or right.text.isdecimal()):
            word = unaccented(left.word + right.text)
        elif left.is_number and right.word:
            word = left.readings[0][-1] + right.word
        else:
            continue
        joins[right].append((word,))
        if left.word:
            joins[left].append((word,))
    return tuple(replace(term, readings=(*term.readings, *joins[term])) for term in terms)
