"""Stems, stop words and trigram similarity, as PostgreSQL defines them."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from functools import lru_cache

from django.db import connection

from idempotency.statements import fetch_all
from orders.search_words import plain_words

# Assumed for a shop whose texts are too short to show their language.
COMMON_LANGUAGES = frozenset({"dutch", "french", "german", "italian", "portuguese", "spanish"})
# These write a compound as one word, whose last part names the thing.
COMPOUNDING_LANGUAGES = frozenset(
    {"danish", "dutch", "finnish", "german", "hungarian", "norwegian", "swedish"}
)
NOUN_FIRST_LANGUAGES = frozenset({"french", "italian", "portuguese", "spanish"})
# Articles that PostgreSQL's stop words lack.
MORE_STOP_WORDS = {"bir": "turkish", "unas": "spanish", "umas": "portuguese", "uns": "portuguese"}
MIN_STOP_WORDS = 3
MAX_SAMPLE_WORDS = 400

_DICTIONARIES = """
SELECT oid::regdictionary AS dictionary, left(dictname, -5) AS language FROM pg_ts_dict
WHERE dictnamespace = 'pg_catalog'::regnamespace AND right(dictname, 5) = '_stem'
"""
_STEMS = f"""
SELECT word, (ts_lexize(dictionary, word))[1], string_agg(language, ' ')
FROM ({_DICTIONARIES}) dictionaries, unnest(%s::text[]) word GROUP BY 1, 2
"""  # noqa: S608
_STOP_WORDS = f"""
SELECT language, array_agg(word) FROM ({_DICTIONARIES}) dictionaries, unnest(%s::text[]) word
WHERE ts_lexize(dictionary, word) = '{{}}' GROUP BY 1 ORDER BY language <> 'english', 1
"""  # noqa: S608
_TRIGRAM_SCHEMA = """
SELECT extnamespace::regnamespace::text FROM pg_extension
WHERE extname = 'pg_trgm' AND has_schema_privilege(extnamespace, 'USAGE')
"""


@dataclass(frozen=True, slots=True)
class Word:
    """A word without its accents, and the languages in which it has each stem or is a stop word."""

    plain: str
    stems: Mapping[str, set[str]]
    stop_word_in: set[str]

    def stems_in(self, languages: frozenset[str] | None) -> set[str]:
        """None stands for every language. A stem of one or two letters would match too much."""
        min_length = 4 if languages is None else 3
        return {self.plain} | {
            stem
            for stem, known_in in self.stems.items()
            if len(stem) >= min_length and (languages is None or known_in & languages)
        }

    def shared_stems(self, other: Word, languages: frozenset[str] | None) -> set[str]:
        """One language must give a stem to both: Turkish and English agree only by chance."""
        return {
            stem
            for stem in self.stems_in(languages) & other.stems_in(languages)
            if stem in (self.plain, other.plain) or self.stems[stem] & other.stems[stem]
        }


@lru_cache(maxsize=16384)
def unaccented(word: str) -> str:
    return "".join(plain_words(word))


def look_up(words: Iterable[str]) -> dict[str, Word]:
    """Stem lower-case words both with their accents and without, as buyers type either."""
    plain = {word: unaccented(word) for word in words}
    rows = _stem_rows(frozenset([*plain, *plain.values()])) if plain else {}
    entries = {}
    for word, spelling in plain.items():
        stems: dict[str, set[str]] = {}
        for stem, languages in [*rows[word].items(), *rows[spelling].items()]:
            if stem:
                stems.setdefault(unaccented(stem), set()).update(languages.split())
            # The Dutch stemmer leaves most doubled consonants: tas, tassen.
            if stem and "dutch" in languages and spelling == f"{stem[:-1]}{stem[-2:-1]}en":
                stems.setdefault(stem[:-1], set()).add("dutch")
        stop_word_in = f"{rows[word].get(None, '')} {MORE_STOP_WORDS.get(word, '')}"
        entries[word] = Word(spelling, stems, set(stop_word_in.split()))
    return entries


@lru_cache(maxsize=64)
def _stem_rows(words: frozenset[str]) -> dict[str, dict[str | None, str]]:
    rows: dict[str, dict[str | None, str]] = {word: {} for word in words}
    for word, stem, languages in fetch_all(_STEMS, [list(words)]):
        rows[word][stem] = languages
    return rows


@lru_cache(maxsize=128)
def languages_of(sample: str) -> frozenset[str]:
    """Return the languages whose stop words the text uses. Empty if it has too few."""
    words = list(dict.fromkeys(re.findall(r"\b[^\W\d_]{2,5}\b", sample.lower())))
    rows = fetch_all(_STOP_WORDS, [words[:MAX_SAMPLE_WORDS]])
    stop_words = {language: set(found) for language, found in rows}
    needed = max([MIN_STOP_WORDS, *(len(found) // 4 for found in stop_words.values())])
    languages = set()
    # Related languages share stop words, so each word counts for only one of them.
    while stop_words:
        best, explained = max(stop_words.items(), key=lambda entry: len(entry[1]))
        if len(explained) < needed:
            break
        languages.add(best)
        stop_words = {language: found - explained for language, found in stop_words.items()}
    return frozenset(languages)


def similar_words(word: str, candidates: list[str], *, at_least: float) -> list[str]:
    """Return the three most similar candidates, or none if `pg_trgm` is not installed."""
    if not candidates:
        return []
    with connection.cursor() as cursor:
        cursor.execute(_TRIGRAM_SCHEMA)
        if not (row := cursor.fetchone()):
            return []
        cursor.execute(
            f"SELECT word FROM unnest(%s::text[]) word, {row[0]}.similarity(word, %s) score"  # noqa: S608
            " WHERE score >= %s ORDER BY score DESC, word LIMIT 3",
            [candidates, word, at_least],
        )
        return [found for (found,) in cursor.fetchall()]


@contextmanager
def borrowed_connection() -> Iterator[None]:
    """Return the connection to the pool afterwards, so that it does not wait for a slow store."""
    try:
        yield
    finally:
        if not connection.in_atomic_block:
            connection.close()
