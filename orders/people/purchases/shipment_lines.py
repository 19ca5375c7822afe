"""What people paste to ship many orders: a line for each, as from a spreadsheet."""

from __future__ import annotations

import csv
from collections.abc import Iterator
from dataclasses import dataclass

from orders.base import storable

MOST_LINES = 500
LONGEST_CARRIER, LONGEST_TRACKING_NUMBER, LONGEST_LINE = 100, 200, 500
# What the first cell of a spreadsheet's own headings begins with.
HEADINGS = ("order", "id", "number")


@dataclass(frozen=True, slots=True, kw_only=True)
class WrittenLine:
    """One line: the order as it was named, its tracking number and its carrier."""

    text: str
    order: str
    tracking_number: str
    carrier: str


def written_lines(text: str) -> list[WrittenLine]:
    """Read order, tracking number and carrier, between tabs, semicolons or commas.

    Empty lines are left out, and so are a spreadsheet's headings.
    """
    lines = list(_lines(text))
    if lines and lines[0].order.lower().startswith(HEADINGS) and not _has_digit(lines[0].text):
        del lines[0]
    return lines


def _lines(text: str) -> Iterator[WrittenLine]:
    for line in storable.text(text).splitlines():
        if not line.strip():
            continue
        separator = next((each for each in "\t;," if each in line), ",")
        cells = [
            cell.strip()
            for cell in next(csv.reader([line], delimiter=separator, skipinitialspace=True))
        ]
        order, tracking_number, carrier = [*cells, "", "", ""][:3]
        yield WrittenLine(
            text=line.strip()[:LONGEST_LINE],
            order=order.removeprefix("…"),
            tracking_number=tracking_number,
            carrier=carrier,
        )


def _has_digit(text: str) -> bool:
    return any(each.isdigit() for each in text)
