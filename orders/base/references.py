"""Normalise references such as invoice numbers, so that two spellings of one compare equal."""

from __future__ import annotations

import re
import unicodedata
from itertools import groupby

DIGIT, LETTER, SEPARATOR = "digit", "letter", "separator"
# Symbols that are typed as punctuation. Any other symbol can tell references apart, as in `A+`.
PUNCTUATION = re.compile(
    "[|~=<>`\N{NUMERO SIGN}\N{DEGREE SIGN}\N{MINUS SIGN}\N{MODIFIER LETTER MINUS SIGN}"
    "\N{HEAVY MINUS SIGN}\N{DIVISION SLASH}\N{BOX DRAWINGS LIGHT HORIZONTAL}\N{ARABIC TATWEEL}]"
)
# Japanese keyboards type the long vowel mark for a dash. It is a letter only after kana.
JAPANESE_DASH = re.compile("(?<![\u3041-\u30fa])\u30fc")
TURKISH_I = re.compile("i\N{COMBINING DOT ABOVE}|\N{LATIN SMALL LETTER DOTLESS I}")


def normalise(reference: str) -> str:
    """Return a reference without case, width, spaces and punctuation.

    Numbers stay apart and keep their zeros, so `1-11`, `11-1`, `111` and `0111` all differ. A
    reference of punctuation only keeps its punctuation.
    """
    compact = re.sub(r"(?<!\d) | (?!\d)", "", " ".join(tokens(reference)))
    return compact or "".join(reference.split())


def tokens(text: str) -> list[str]:
    """Split text of any script into lower-case words, and numbers in ASCII digits."""
    text = PUNCTUATION.sub(" ", text)
    # NFKC would join a superscript or circled digit to the number before it.
    text = "".join(f" {char} " if unicodedata.category(char) == "No" else char for char in text)
    text = unicodedata.normalize("NFKC", unicodedata.normalize("NFKC", text).casefold())
    text = TURKISH_I.sub("i", JAPANESE_DASH.sub(" ", PUNCTUATION.sub(" ", text)))
    return [
        "".join(str(unicodedata.decimal(char, char)) for char in run)
        for kind, run in groupby(text, _kind)
        if kind != SEPARATOR
    ]


def _kind(char: str) -> str:
    if char.isdecimal():
        return DIGIT
    category = unicodedata.category(char)
    return SEPARATOR if category[0] in "PZ" or category in ("Cc", "Cf") else LETTER
