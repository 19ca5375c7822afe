"""Compare discount codes, and spell them for a store."""

from __future__ import annotations

import unicodedata
from collections.abc import Iterable

from orders.base.references import TURKISH_I
from orders.base.typed_text import plain_digits

_JOINERS = "\u200c\u200d"  # they shape Persian words and emoji


def fold_code(code: str) -> str:
    """Return a value that is equal for all spellings of a code. Accents and punctuation count.

    `DiscountCode.folded` stores it, so a change needs a migration.
    """
    lower = unicodedata.normalize("NFKC", plain_digits(code)).casefold()
    return unicodedata.normalize("NFKC", TURKISH_I.sub("i", lower)).strip()


def distinct_codes(codes: Iterable[str]) -> tuple[str, ...]:
    """Return each code once, in its last spelling, and without the blank ones."""
    spellings = {fold_code(code): code.strip() for code in codes}
    return tuple(code for folded, code in spellings.items() if folded)


def without_marks(code: str) -> str:
    """Remove the invisible characters that are pasted with a code."""
    kept = (char for char in code if char in _JOINERS or unicodedata.category(char) != "Cf")
    return "".join(kept).strip()


def store_spelling(code: str) -> str:
    """Return the code to send to a connected store, which compares codes by its own rules.

    Its code may be İNDİRİM or have Persian digits, so only full-width ASCII is converted.
    """
    plain, typed = plain_digits(code).strip(), without_marks(code)
    visible = unicodedata.normalize("NFKC", "".join(filter(plain_digits, code))).strip()
    is_ascii = plain.isascii() and plain == visible
    return plain if is_ascii else unicodedata.normalize("NFC", typed)
