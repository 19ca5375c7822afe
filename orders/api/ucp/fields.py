"""Read a UCP request's JSON. Unknown fields are ignored; null and blank text count as absent."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any

from orders.api.ucp.errors import ProtocolError, invalid_field


@dataclass(frozen=True, slots=True)
class Field:
    """A JSON value and its JSONPath. Each reader raises `ProtocolError` for another type."""

    value: Any
    path: str = "$"

    def __getitem__(self, name: str) -> Field:
        if self.value is not None and not isinstance(self.value, dict):
            raise self.error("Must be an object.")
        return Field((self.value or {}).get(name), f"{self.path}.{name}")

    def items(self, max_length: int) -> list[Field]:
        if self.value is None:
            return []
        if not isinstance(self.value, list):
            raise self.error("Must be an array.")
        if len(self.value) > max_length:
            raise self.error(f"Must have at most {max_length} items.")
        return [Field(item, f"{self.path}[{index}]") for index, item in enumerate(self.value)]

    def text(self, max_length: int, *, required: bool = False) -> str:
        """Return trimmed text. Ids and postal codes sometimes arrive as integers."""
        if self.value is not None and type(self.value) not in (str, int):
            raise self.error("Must be a string.")
        text = "" if self.value is None else str(self.value).strip()
        if required and not text:
            raise self.error("This field is required.")
        if len(text) > max_length:
            raise self.error(f"Must be at most {max_length} characters.")
        return text

    def texts(self, max_lengths: dict[str, int]) -> dict[str, str]:
        """Return those of the named fields that have text."""
        return {
            name: text
            for name, max_length in max_lengths.items()
            if (text := self[name].text(max_length))
        }

    def integer(self, minimum: int, maximum: int) -> int:
        if type(self.value) not in (int, float) or self.value % 1:
            raise self.error("Must be an integer.")
        if not minimum <= self.value <= maximum:
            raise self.error(f"Must be between {minimum} and {maximum}.")
        return int(self.value)

    def error(self, problem: str) -> ProtocolError:
        return invalid_field(self.path, problem)
