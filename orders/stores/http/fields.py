"""Typed access to the fields of a store's JSON response."""

from __future__ import annotations

from typing import Any, TypeVar

from orders.base import storable
from orders.base.text import single_line
from orders.currencies import MAX_AMOUNT, is_currency
from orders.stores.transport import MAX_ENTRIES

MAX_TEXT_READ = 100_000  # characters, of which most may be white space

T = TypeVar("T")


class Malformed(Exception):
    """The response breaks the contract. The message names the field, and quotes no value."""


class Fields:
    """A JSON object. Unknown fields are ignored, and null in an optional one means omitted."""

    def __init__(self, value: object, path: str = "") -> None:
        if not isinstance(value, dict):
            raise Malformed(f"{path or 'the body'} must be a JSON object")
        self._values: dict[str, Any] = value
        self._prefix = f"{path}." if path else ""

    def error(self, name: str, rule: str) -> Malformed:
        return Malformed(f"{self._prefix}{name} {rule}")

    def has(self, name: str) -> bool:
        return self._values.get(name) is not None

    def is_null(self, name: str) -> bool:
        """Whether a required field is null. An omitted field does not count as null."""
        if name not in self._values:
            raise self.error(name, "is required, but may be null")
        return self._values[name] is None

    def boolean(self, name: str) -> bool:
        value = self._values.get(name)
        if not isinstance(value, bool):
            raise self.error(name, "must be true or false")
        return value

    def added(self, name: str, default: T) -> T:
        """Return a field that the contract gained later, or the default if it has another type.

        A store may have used the name for something else while Sarvex ignored it.
        """
        value = self._values.get(name)
        return value if isinstance(value, type(default)) else default

    def integer(self, name: str, *, default: int | None = None, minimum: int = 0) -> int:
        """Reject 19.0 too: a float suggests major units."""
        value = self._values[name] if self.has(name) else default
        if type(value) is not int or not minimum <= value <= MAX_AMOUNT:
            raise self.error(name, f"must be an integer from {minimum} to {MAX_AMOUNT}")
        return value

    def text(self, name: str, *, max_length: int, required: bool = True) -> str:
        """Return display text as one line, cut to `max_length` characters."""
        text = single_line(self._string(name)[:MAX_TEXT_READ])
        if required and not text:
            raise self.error(name, "is required")
        return storable.text(text, max_length=max_length)

    def key(self, name: str, *, max_length: int, required: bool = True) -> str:
        """Return an identifier or cursor unchanged, since truncation would change its meaning."""
        key = self._string(name)
        if required and not key.strip():
            raise self.error(name, "is required")
        if key != storable.text(key, max_length=max_length):
            raise self.error(name, f"must have at most {max_length} characters, and no NUL")
        return key

    def currency(self, name: str) -> str:
        code = self._string(name).lower()
        if not is_currency(code):
            raise self.error(name, "must be an ISO 4217 code")
        return code

    def nested(self, name: str) -> Fields:
        return Fields(self._values.get(name), self._prefix + name)

    def array(self, name: str, *, required: bool = True) -> list[Any]:
        value = self._values.get(name) if required or self.has(name) else []
        if not isinstance(value, list):
            raise self.error(name, "must be an array")
        if len(value) > MAX_ENTRIES:
            raise self.error(name, f"must have at most {MAX_ENTRIES:,} entries")
        return value

    def objects(self, name: str, *, required: bool = True) -> list[Fields]:
        values = enumerate(self.array(name, required=required))
        return [Fields(value, f"{self._prefix}{name}[{index}]") for index, value in values]

    def _string(self, name: str) -> str:
        """Accept an integer too, since most stores number their rows."""
        value = self._values.get(name)
        if value is not None and type(value) not in (str, int):
            raise self.error(name, "must be a string")
        return "" if value is None else str(value)
