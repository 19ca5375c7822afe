"""The parts of a document that is rendered both as HTML and as PDF.

All text is plain, and may have line breaks.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import ClassVar

from orders.currencies import format_amount

Row = tuple[str, ...]


@dataclass(frozen=True, slots=True)
class Heading:
    kind: ClassVar[str] = "heading"
    text: str


@dataclass(frozen=True, slots=True)
class Text:
    kind: ClassVar[str] = "text"
    text: str
    is_strong: bool = False


@dataclass(frozen=True, slots=True)
class Facts:
    """Labels with their values."""

    kind: ClassVar[str] = "facts"
    rows: Sequence[tuple[str, str]]


@dataclass(frozen=True, slots=True)
class Column:
    """`width` is a percentage of the page width."""

    title: str
    width: int
    is_number: bool = False


@dataclass(frozen=True, slots=True, kw_only=True)
class Table:
    """`amounts` are the last column in minor units of `currency`. `footer` has labelled sums."""

    kind: ClassVar[str] = "table"
    columns: Sequence[Column]
    rows: Sequence[Row]
    footer: Sequence[tuple[str, str]] = ()
    amounts: Sequence[int] = ()
    currency: str = ""

    def shortened(self, limit: int) -> Table:
        """Truncate to `limit` rows and lines per cell. A final row sums the omitted rows."""
        rows = [tuple(_first_lines(cell, limit) for cell in row) for row in self.rows[:limit]]
        if omitted := len(self.rows) - len(rows):
            total = format_amount(sum(self.amounts[limit:]), self.currency) if self.amounts else ""
            rows.append((f"and {omitted} more", *[""] * (len(self.columns) - 2), total))
        return replace(self, rows=rows)


Block = Heading | Text | Facts | Table


def _first_lines(text: str, limit: int) -> str:
    lines = text.split("\n")
    if len(lines) <= limit:
        return text
    return "\n".join([*lines[:limit], f"and {len(lines) - limit} more"])
