"""The ways to write an order's number: the store's or merchant's own, and Sarvex's serial."""

from __future__ import annotations

import re

_SERIAL = re.compile(r"#?([1-9][0-9]{0,17})")


def format_number(number: str) -> str:
    """Return a number as it is written in a sentence, such as #1001."""
    return f"#{number}" if number.isdecimal() else number


def serial_in(text: str) -> int | None:
    match = _SERIAL.fullmatch(text)
    return int(match[1]) if match else None


def toggle_hash_prefix(number: str) -> str:
    """Add or drop the # of a number such as #1001. Shops store it either way."""
    return number[1:] if number.startswith("#") else f"#{number}"
