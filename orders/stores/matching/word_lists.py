"""The lists in `words/`, in lower case. Only prepositions keep their accents: "für" is not fur."""

from __future__ import annotations

from pathlib import Path


def _read(name: str) -> frozenset[str]:
    return frozenset((Path(__file__).parent / "words" / f"{name}.txt").read_text("utf-8").split())


COLOURS, NEGATIONS, PREPOSITIONS = map(_read, ("colours", "negations", "prepositions"))
# Everyday words mean what they say: "car" is not the start of "card", nor "boots" a typo.
EVERYDAY_ENGLISH = frozenset(word + ending for word in _read("english") for ending in ("", "s"))
EVERYDAY = EVERYDAY_ENGLISH | {word + ending for word in _read("other") for ending in ("", "s")}
