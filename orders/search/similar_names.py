"""Names that are spelt nearly like a misspelt one.

The words of all buyers' names are in a small table. They are noted there a moment after a purchase,
each once for a process, so that no purchase waits for it.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from functools import lru_cache

import structlog

from idempotency.later import LaterWriter
from orders.models import NameWord
from orders.search_words import is_one_letter_off, names_in, neighbours

log = structlog.get_logger(__name__)

MOST = 30  # names that are as near as that


def _write(words: Sequence[str]) -> None:
    rows = [NameWord(word=word, neighbours=neighbours(word)) for word in sorted(set(words))]
    NameWord.objects.bulk_create(rows, ignore_conflicts=True)


_writer: LaterWriter[str] = LaterWriter("names", _write)


def note_names(texts: Iterable[str | None]) -> None:
    """Queue names for the spelling index. Runs inside a settle, so no I/O and no exceptions."""
    for text in filter(None, texts):
        try:
            _note_name(text)
        except Exception:
            log.exception("name_not_indexed")


@lru_cache(maxsize=20_000)
def _note_name(name: str) -> None:
    for word in names_in(name):
        _note_word(word)


@lru_cache(maxsize=50_000)
def _note_word(word: str) -> None:
    _writer.add(word)


def write_names() -> None:
    """Write the names that were noted up to now."""
    _writer.write_out()


def similar_names(text: str) -> dict[str, list[str]]:
    """Return the names that differ by one letter from each word of a text, where there are any."""
    similar = {word: _similar_to(word) for word in names_in(text)}
    return {word: names for word, names in similar.items() if names}


def _similar_to(word: str) -> list[str]:
    rows = NameWord.objects.filter(neighbours__overlap=neighbours(word)).exclude(word=word)
    names = rows.order_by("word").values_list("word", flat=True)
    return [name for name in names if is_one_letter_off(word, name)][:MOST]
