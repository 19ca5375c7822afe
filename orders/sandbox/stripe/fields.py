"""Helpers for declaring and rendering records."""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import Any


@dataclass(slots=True)
class StripeObject:
    """The first two fields of a record."""

    id: str
    created: int


def internal(default: Any = None) -> Any:
    """Declare a field that the journal stores and the API does not show under this name."""
    return field(default=default, metadata={"internal": True})


def nulls(names: str, **values: Any) -> dict[str, Any]:
    """Return a document with the given values, and null for each of the names."""
    return {**dict.fromkeys(names.split()), **values}
