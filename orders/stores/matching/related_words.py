"""Find the words of a shop that are inflections, compounds or respellings of a query's word."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass, field
from itertools import product
from os.path import commonprefix

from orders.search_words import is_one_letter_off
from orders.stores.matching.dictionaries import (
    COMMON_LANGUAGES,
    COMPOUNDING_LANGUAGES,
    Word,
    look_up,
    similar_words,
    unaccented,
)
from orders.stores.matching.terms import Reading

MIN_PART = 3  # letters in a part of a compound
MAX_ENDING = 5  # letters that an inflection adds to a root
MIN_SIMILARITY = 0.35
MIN_SIMILAR_LENGTH = 7  # a shorter word with two mistakes resembles too many others
ENGLISH = frozenset({"english"})
SPLIT_LANGUAGES = COMPOUNDING_LANGUAGES | ENGLISH
# Neighbours here are adjacent keys, or sound alike.
CONFUSED_LETTERS = "qwertyuiop asdfghjkl zxcvbnm aeiy aou eo kcsz gj"
# Arabic and Hebrew join the article, and a preposition before it, to the word.
ARTICLES = {"[\u0621-\u064a]": ("ال", "بال", "وال", "لل"), "[\u05d0-\u05ea]": ("ה",)}
# Arabic letters that are written for one another at the start and at the end of a word.
ALEFS, FINAL_LETTERS = "اأإآ", ("ةه", "ىي")

# Returns at least the shop's words that contain one of the patterns. In a pattern, "__" is the
# start or end of the word, and a space stands for any letters.
Vocabulary = Callable[[set[str]], Iterable[str]]


@dataclass(slots=True)
class Relatives:
    inflections: set[str] = field(default_factory=set)  # schwarzer: schwarz
    compounds: set[str] = field(default_factory=set)  # Tasse: Kaffeetasse
    splits: set[Reading] = field(default_factory=set)  # Kaffeetasse: Kaffee and Tasse
    completions: set[str] = field(default_factory=set)  # Leder: Ledergürtel
    containing: set[str] = field(default_factory=set)  # Leder: Kunstledergürtel


def relatives(word: Word, vocabulary: Vocabulary, languages: frozenset[str] | None) -> Relatives:
    """Compare the stems that words have in `languages`, or in any language for None."""
    stems = word.stems_in(languages)
    roots = _roots(word.plain, stems)
    root = max(commonprefix(list(stems)), word.plain[:-3], key=len)  # noqa: RUF071
    cuts = range(MIN_PART, len(word.plain) - MIN_PART + 1)
    tails = {cut: word.plain[cut : max(len(root), cut + MIN_PART)] for cut in cuts}
    others = list(vocabulary(roots | {f"__{tail}" for tail in tails.values()}))
    found = Relatives(splits=_splits(word.plain, tails, others, languages or SPLIT_LANGUAGES))
    # A text that must be an inflection of the word, and the shop's word that ends with it.
    trials: list[tuple[str, str]] = []
    for other in others:
        plain = unaccented(other)
        spelling = other if len(other) == len(plain) else plain
        for text in roots:
            start = plain.rfind(text)
            if (start == 0 or start >= MIN_PART) and len(plain) - start <= len(text) + MAX_ENDING:
                trials.append((spelling[start:], plain))
        if plain.startswith(word.plain):
            found.completions.add(plain)
        if len(word.plain) > 4 and word.plain in plain[MIN_PART:]:
            found.containing.add(plain)
    entries = look_up(text for text, _ in trials)
    known = set(map(unaccented, others))
    for text, plain in trials:
        if not (shared := word.shared_stems(entries[text], languages)):
            continue
        if len(text) == len(plain):
            found.inflections.add(plain)
        else:
            is_short = min(map(len, shared)) <= MIN_PART
            is_doubtful = is_short and _is_false_suffix(plain, len(text), known)
            (found.containing if is_doubtful else found.compounds).add(plain)
    return found


def _splits(
    word: str, tails: dict[int, str], others: list[str], languages: frozenset[str]
) -> set[Reading]:
    """Stem the last part alone, because "trampoline" and "trampolive" lose their difference."""
    trials = [
        (cut, other)
        for other, (cut, tail) in product(others, tails.items())
        if (plain := unaccented(other)).startswith(tail) and len(plain) <= len(tail) + MIN_PART
    ]
    entries = look_up(text for cut, other in trials for text in (word[cut:], other))
    return {
        (first, unaccented(other))
        for cut, other in trials
        if entries[word[cut:]].shared_stems(entries[other], languages)
        # Without the letters that link the parts: Arbeit-s-hose, Sonne-n-brille.
        for first in map(word[:cut].removesuffix, ("", "s", "n", "e", "en"))
        if len(first) >= MIN_PART
    }


def _is_false_suffix(compound: str, length: int, known: set[str]) -> bool:
    """Whether the last part probably starts a letter earlier: Basmati-reis, Vollkorn-brot.

    Few words end in b, and many start with bl or br.
    """
    longer = compound[-length - 1 :]
    return longer in known or longer.startswith(("bl", "br"))


def respellings(word: Word, vocabulary: Vocabulary) -> set[str]:
    """Return the words that are one letter off or, if there are none, have similar trigrams.

    Trigrams alone miss most typos in a short word: "lmap" and "lamp" share one of nine.
    """
    typed = word.plain
    if len(typed) < 4:
        return set()
    forms = {typed} | {stem for stem in word.stems_in(COMMON_LANGUAGES | ENGLISH) if len(stem) > 5}
    forms |= {typed.removesuffix("s")} if len(typed) > 5 else set()
    start = typed[:3] if len(typed) >= MIN_SIMILAR_LENGTH else typed
    patterns = {f"__{start}", *(pattern for form in forms for pattern in _typo_patterns(form))}
    others = {unaccented(other) for other in vocabulary(patterns)}
    others = {other for other in others if abs(len(other) - len(typed)) <= 3}
    close = {other for other in others for form in forms if _is_typo(form, other)}
    if close or len(typed) < MIN_SIMILAR_LENGTH:
        return close
    candidates = [
        other for other in others if other.startswith(start) and abs(len(other) - len(typed)) <= 1
    ]
    return set(similar_words(typed, candidates, at_least=MIN_SIMILARITY))


def is_slip(typed: str, other: str) -> bool:
    """Whether a respelling is likelier a slip than another word, as "cable" is for "table"."""
    pairs = [left + right for left, right in zip(typed, other, strict=False) if left != right]
    other = other if typed.endswith("s") or len(other) <= len(typed) else other.removesuffix("s")
    if sorted(typed) == sorted(other) or _undoubled(typed) == _undoubled(other):
        return True
    if typed[0] != other[0]:
        return len(typed) > MIN_SIMILAR_LENGTH and is_one_letter_off(typed, other)
    if len(typed) >= MIN_SIMILAR_LENGTH:
        return is_one_letter_off(typed, other) or _sounds(typed) == _sounds(other)
    if len(typed) == len(other):
        return all(pair in CONFUSED_LETTERS or pair[::-1] in CONFUSED_LETTERS for pair in pairs)
    return len(typed) < len(other) or len(other) > 4


def _undoubled(word: str) -> str:
    return re.sub(r"(.)\1+", r"\1", word)


def _sounds(word: str) -> str:
    return _undoubled(re.sub("[aeiouy]", "", re.sub("c(?=[ei])|z", "s", word))).removesuffix("s")


def with_articles(word: str) -> set[str]:
    """Return the word's spellings with each article of its script, and without one."""
    for script, articles in ARTICLES.items():
        if re.match(script, word):
            bare = re.sub(f"^(?:{'|'.join(articles)})(?=..)", "", word)
            firsts = ALEFS if bare[0] in ALEFS else bare[0]
            lasts = next((group for group in FINAL_LETTERS if bare[-1] in group), bare[-1])
            return set(map("".join, product(("", *articles), firsts, [bare[1:-1]], lasts)))
    return set()


def without_article(word: str) -> list[str]:
    return re.findall("^ال(...+)", word)


def _roots(word: str, stems: set[str]) -> set[str]:
    """Return texts of which every inflection has one: cheva(l, ux), and boom or bom(en)."""
    roots = {*stems, word[: max(len(word) - 1, 4)]}
    roots |= {re.sub(r"([aeou])\1(?=.$)", r"\1", root) for root in roots if len(root) > MIN_PART}
    return {root for root in roots if not any(other in root for other in roots - {root})}


def _typo_patterns(word: str) -> Iterator[str]:
    for index in range(len(word) - 1):
        before, after = word[:index], word[index + 2 :]
        yield f"__{before} {after}__"
        yield f"__{before} {after}s__"


def _is_typo(typed: str, other: str) -> bool:
    if len(typed) == 4:
        # One other letter makes another word of most short ones: sofa, soft, soda.
        return is_one_letter_off(typed, other) and (len(other) > 4 or set(typed) == set(other))
    return is_one_letter_off(typed, other) or is_one_letter_off(typed, other.removesuffix("s"))
