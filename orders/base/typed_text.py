"""Read numbers and codes as they look, whichever keyboard or clipboard they came from."""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Mapping
from typing import Any

# Japanese keyboards type the long vowel mark for a dash.
_DASH = re.compile(r"[\u2010-\u2015\u2212]|(?<=\d)\u30fc")
# Besides format characters: a joiner, the variation selectors of emoji, and a filler.
_INVISIBLE = "\u034f\ufe0e\ufe0f\u3164"


def plain_digits(text: str) -> str:
    """Return the text without invisible characters, and with ASCII digits, dashes and spaces.

    Full-width forms become ASCII too. Unlike in NFKC, 10² does not become 102.
    """
    return text if text.isascii() else _DASH.sub("-", "".join(map(_plain, text)))


def plain_contact(fields: Mapping[str, Any]) -> dict[str, Any]:
    """Return a buyer or an address with `plain_digits` in its postal code and phone number."""
    numbers = (name for name in ("postal_code", "phone") if fields.get(name))
    return {**fields, **{name: plain_digits(fields[name]).strip() for name in numbers}}


def _plain(char: str) -> str:
    category = unicodedata.category(char)
    if category == "Zs" or unicodedata.east_asian_width(char) == "F":
        narrow = unicodedata.normalize("NFKC", char)
        return narrow if len(narrow) == 1 else char  # lengths have been checked by now
    return "" if category == "Cf" or char in _INVISIBLE else str(unicodedata.decimal(char, char))
