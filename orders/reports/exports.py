"""Lists as CSV that a spreadsheet opens right and does not execute.

UTF-8 with a byte-order mark, every cell in quotes. Money is decimals of the main unit, with its
currency beside it, and times are in the reader's zone with their offset. Any other cell that a
spreadsheet would calculate or round begins with an apostrophe: formulas, and ids that read as
numbers of which it would lose digits.
"""

from __future__ import annotations

import csv
import io
import re
import unicodedata
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from datetime import datetime
from operator import attrgetter
from typing import Any, TypeVar
from zoneinfo import ZoneInfo

from django.db import connection, transaction
from django.db.models import QuerySet

from audit.models import MutationAttempt
from orders.core.paging import place_of, rows_after
from orders.core.purchase_states import UTC
from orders.currencies import decimal_text
from orders.models import BalanceTransaction, Operation, Order
from orders.purchases.purchase_facts import states_of_orders
from orders.reports.csv_columns import (
    MUTATION_COLUMNS,
    OPERATION_COLUMNS,
    ORDER_COLUMNS,
    SHORT_ORDER_COLUMNS,
)
from orders.search.order_lists import NEWEST_FIRST


class Figure(str):
    """A number or a time that was spelt here, and is no text of somebody else's."""

    __slots__ = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class Spelling:
    """How a reader's spreadsheet writes numbers and times.

    With a decimal comma cells are separated by semicolons, as spreadsheets of those countries
    expect.
    """

    zone: ZoneInfo = UTC
    has_decimal_comma: bool = False

    @property
    def separator(self) -> str:
        return ";" if self.has_decimal_comma else ","

    def money(self, amount: int, currency: str) -> Figure:
        text = decimal_text(amount, currency)
        return Figure(text.replace(".", ",") if self.has_decimal_comma else text)

    def time(self, moment: datetime) -> Figure:
        return Figure(moment.astimezone(self.zone).isoformat(timespec="seconds"))


PLAIN = Spelling()


Row = TypeVar("Row", Order, Operation, MutationAttempt, BalanceTransaction)
OLDEST_FIRST = ("mutation_id",)
BYTE_ORDER_MARK = b"\xef\xbb\xbf"
AT_ONCE = 2_000  # rows that are fetched at a time
# What spreadsheets take for the beginning of a formula, in ASCII and in its full-width twins.
_FORMULA = "=+-@|%\uff1d\uff0b\uff0d\uff20"
# What they take for a number, and would not keep: leading zeros are dropped, digits beyond the
# fifteenth become zeros, and 65e3 is calculated. Most tracking numbers are none of these.
_NUMBER = re.compile(r"0\d+|\d{16,}|\d+(?:\.\d+)?[eE][+-]?\d+")


def safe_cell(text: str | None) -> str:
    """Return a text as a cell that no spreadsheet calculates or rewrites."""
    if not text or isinstance(text, Figure):
        return text or ""
    begins = next((letter for letter in text if not _is_unseen(letter)), "")
    if begins in _FORMULA or _is_unseen(text[0]) or _NUMBER.fullmatch(text):
        return f"'{text}"
    return text


def _is_unseen(letter: str) -> bool:
    """Whether a spreadsheet may pass over it before it reads a formula: blanks, marks, controls."""
    return unicodedata.category(letter)[0] in "ZC"


def order_rows(rows: QuerySet[Order], *, spelling: Spelling = PLAIN) -> Iterator[list[str]]:
    """Yield the header and a line for each order, with the state that people see."""
    yield list(ORDER_COLUMNS)
    for portion in portions(rows.select_related("checkout"), NEWEST_FIRST):
        states = states_of_orders(portion, zone=spelling.zone)
        for order in portion:
            values = {"state.word": states[order.id].word}
            yield _cells(order, ORDER_COLUMNS, spelling, values)


def short_order_rows(rows: QuerySet[Order], *, spelling: Spelling = PLAIN) -> Iterator[list[str]]:
    """Yield the header and a line for each order, with the columns of version 0.1.0."""
    return _lines(rows, SHORT_ORDER_COLUMNS, NEWEST_FIRST, spelling)


def operation_rows(rows: QuerySet[Operation], *, spelling: Spelling = PLAIN) -> Iterator[list[str]]:
    """Yield the header and a line for each operation."""
    return _lines(rows, OPERATION_COLUMNS, NEWEST_FIRST, spelling)


def mutation_rows(
    rows: QuerySet[MutationAttempt], *, spelling: Spelling = PLAIN
) -> Iterator[list[str]]:
    """Yield the header and a line for each attempt of the audit log."""
    return _lines(rows, MUTATION_COLUMNS, OLDEST_FIRST, spelling)


def _lines(
    rows: QuerySet[Row], columns: dict[str, str], order: tuple[str, ...], spelling: Spelling
) -> Iterator[list[str]]:
    yield list(columns)
    for portion in portions(rows, order):
        for row in portion:
            yield _cells(row, columns, spelling, {})


def _cells(
    row: Any, columns: dict[str, str], spelling: Spelling, values: dict[str, str]
) -> list[str]:
    """Return a line; `values` has those columns that are no attributes of the row."""
    return [
        values[attribute] if attribute in values else _cell(row, name, attribute, spelling)
        for name, attribute in columns.items()
    ]


def _cell(row: Any, name: str, attribute: str, spelling: Spelling) -> str:
    if attribute.startswith("buyer."):
        return row.buyer.get(attribute.removeprefix("buyer.")) or ""
    value = attrgetter(attribute)(row)
    if name.startswith("amount"):
        return spelling.money(value, row.currency)
    if attribute == "currency":
        return str(value).upper()
    if isinstance(value, datetime):
        return spelling.time(value)
    return Figure(value) if isinstance(value, int) else value or ""


def csv_lines(rows: Iterable[list[str]], *, separator: str = ",") -> Iterator[bytes]:
    """Yield the bytes of a CSV file, a row at a time, the byte-order mark before the first one."""
    yield BYTE_ORDER_MARK
    line = io.StringIO()
    write = csv.writer(
        line, delimiter=separator, lineterminator="\r\n", quoting=csv.QUOTE_ALL
    ).writerow
    for row in rows:
        write(map(safe_cell, row))
        yield line.getvalue().encode()
        line.seek(0)
        line.truncate()


def portions(rows: QuerySet[Row], order: tuple[str, ...]) -> Iterator[list[Row]]:
    """Yield all rows in order, a portion at a time, each by a query of its own.

    Who downloads slowly then holds neither a cursor nor a connection of the pool, and an export of
    any size stays within what one statement may take. Rows that are added meanwhile may be in it.
    """
    portion = list(rows.order_by(*order)[:AT_ONCE])
    while portion:
        yield portion
        if not transaction.get_connection().in_atomic_block:
            connection.close()
        later = rows_after(rows, place_of(portion[-1], order), order)
        portion = list(later.order_by(*order)[:AT_ONCE])
