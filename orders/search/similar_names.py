"""Spelling suggestions for buyers' names.

The words of all buyers' names are in a small table, which `index_orders` fills. A match within one
letter is more precise than trigrams, and needs no extension.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from functools import lru_cache

import structlog

from idempotency.write_buffer import WriteBuffer
from orders.models import NameWord
from orders.search_words import is_one_letter_off, names_in, neighbours

log = structlog.get_logger(__name__)

MAX_SUGGESTIONS = 30  # the maximum number of suggestions for one word


def _write(words: Sequence[str]) -> None:
    rows = [NameWord(word=word, neighbours=neighbours(word)) for word in sorted(set(words))]
    NameWord.objects.bulk_create(rows, ignore_conflicts=True)


_writer: WriteBuffer[str] = WriteBuffer("names", _write)


def queue_names(texts: Iterable[str | None]) -> None:
    """Queue the names of purchases that bypass the indexer, such as seeded ones."""
    for text in filter(None, texts):
        try:
            _queue_name(text)
        except Exception:
            log.exception("name_not_indexed")


@lru_cache(maxsize=20_000)
def _queue_name(name: str) -> None:
    for word in names_in(name):
        _queue_word(word)


@lru_cache(maxsize=50_000)
def _queue_word(word: str) -> None:
    _writer.add(word)


def write_names() -> None:
    """Flush the queued names to the database."""
    _writer.flush()


def similar_names(text: str, *, also: Collection[str] = ()) -> dict[str, list[str]]:
    """Return the names that differ by one letter from each word of a text, where there are any.

    `also` are names that may not be in the table yet.
    """
    similar = {word: _similar_to(word, also) for word in names_in(text)}
    return {word: names for word, names in similar.items() if names}


def _similar_to(word: str, also: Collection[str]) -> list[str]:
    rows = NameWord.objects.filter(neighbours__overlap=neighbours(word))
    names = sorted({*rows.values_list("word", flat=True), *also} - {word})
    return [name for name in names if is_one_letter_off(word, name)][:MAX_SUGGESTIONS]
