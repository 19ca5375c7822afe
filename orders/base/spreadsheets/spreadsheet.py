"""Split a file into rows, whichever delimiter a spreadsheet saved it with."""

from __future__ import annotations

import csv
import io
import json
import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field
from functools import partial
from itertools import islice
from typing import TextIO

MAX_FILE_SIZE = 50 * 1024 * 1024
MAX_TITLE_ROWS = 100
MAX_ROWS = 2**20  # as many as a spreadsheet has, since some save their blank rows
MAX_ROW_LENGTH = 4_000_000
MAX_ROW_DELIMITERS = 250_000  # including those inside quoted cells
DELIMITERS = ",;\t|"
SAVE_AS_CSV = 'In your spreadsheet, choose Save As and the type "CSV UTF-8".'
SAVE_AS_WORKBOOK = 'In your spreadsheet, choose Save As and the type ".xlsx" or "CSV UTF-8".'
ACCEPTED_FILES = ".csv,.tsv,.txt,.xlsx,text/csv"  # for upload fields
OTHER_FORMATS = {
    b"PK\x03\x04": "a workbook (.xlsx, .ods or .numbers) or a ZIP archive",
    b"\xd0\xcf\x11\xe0": "an Excel 97–2003 workbook (.xls)",
    b"%PDF": "a PDF document",
}
UNDECODABLE = "\ufffd"  # what another program left of a character that it could not read

_SEP_LINE = re.compile(r'"?sep=(?P<delimiter>[^\w"\r\n])"?[,;\t ]*\n', re.IGNORECASE)
_PADDING = " \t\r\n\xa0\u202f\u3000\u200b\u200e\u200f\u2060\ufeff"
_END_PADDING = "\0\x1a"  # old programs pad files with NULs or end them with Ctrl-Z

Row = tuple[int, list[str]]


@dataclass(frozen=True, slots=True)
class Problem:
    """An error in a file. `row` is the number that a spreadsheet shows."""

    row: int | None
    column: str
    message: str

    def __str__(self) -> str:
        if self.row is None:
            return self.message
        column = f", column {self.column}" if self.column else ""
        return f"Row {self.row}{column}: {self.message}"


class UnreadableFile(Exception):
    """The file cannot be split into rows, or its rows cannot be interpreted."""

    def __init__(self, message: str, *, row: int | None = None, column: str = "") -> None:
        super().__init__(message)
        self.problem = Problem(row, column, message)


@dataclass(frozen=True, slots=True, kw_only=True)
class Table:
    """A header, and rows that are parsed on demand to save memory. Cells are trimmed."""

    header: Row
    delimiter: str
    notes: list[str]
    content: bytes = field(repr=False)

    def with_columns(self, columns: Mapping[str, int], currency: str) -> Table:
        """Return the table for reading these columns. Only a workbook's cells depend on them."""
        return self

    def rows(self) -> Iterator[Row]:
        """Yield the rows below the header that are not blank. Raises `UnreadableFile`."""
        rows = _rows(_lines(self.content), self.delimiter)
        return (row for row in rows if row[0] > self.header[0])


def open_table(
    content: bytes, *, score: Callable[[list[str]], int], delimiters: str = DELIMITERS
) -> Table:
    """Find a file's table. The header is the first of the top rows with the highest `score`.

    Raises:
        UnreadableFile
    """
    start = read_text(content, max_length=1_000_000)
    # The default of 128 KiB would fail on a long cell even in an unused column.
    csv.field_size_limit(max(csv.field_size_limit(), MAX_FILE_SIZE))
    if declared := _SEP_LINE.match(start):
        delimiters = declared["delimiter"]
    candidates = [
        (score(cells), -number, len(cells), delimiter)
        for delimiter in delimiters
        for number, cells in islice(
            _rows(_lines(start.encode()), delimiter, strict=False), MAX_TITLE_ROWS
        )
    ]
    if not candidates:
        raise UnreadableFile("The file is empty.")
    _, negated_number, _, delimiter = max(candidates)
    rows = _rows(_lines(content), delimiter)
    header = next(row for row in rows if row[0] >= -negated_number)
    return Table(header=header, delimiter=delimiter, notes=[], content=content)


def column_letter(index: int) -> str:
    """Return a spreadsheet's name for a zero-based column: A to Z, then AA."""
    return (column_letter(index // 26 - 1) if index >= 26 else "") + chr(ord("A") + index % 26)


def trimmed(cell: str) -> str:
    """Return a workbook's cell as it would be read from a CSV file."""
    return cell.replace("\r\n", "\n").replace("\r", "\n").strip(_PADDING)


def too_much_text(max_size: int) -> UnreadableFile:
    return UnreadableFile(f"The workbook has more than {max_size >> 20} MB of text. Split it.")


def read_text(content: bytes, *, max_length: int = MAX_FILE_SIZE) -> str:
    """Return the start of a file's text. Raises `UnreadableFile`."""
    if len(content) > MAX_FILE_SIZE:
        raise UnreadableFile(f"The file is larger than {MAX_FILE_SIZE >> 20} MB. Split it.")
    for signature, name in OTHER_FORMATS.items():
        if content.startswith(signature):
            if "EncryptedPackage".encode("utf-16-le") in content:
                raise UnreadableFile("The workbook is encrypted. Save a copy without a password.")
            raise UnreadableFile(f"The file is {name}. {SAVE_AS_WORKBOOK}")
    with _opened(content) as file:
        return file.read(max_length).lstrip("\ufeff").rstrip(_END_PADDING)


@contextmanager
def _opened(content: bytes) -> Iterator[TextIO]:
    try:
        yield io.TextIOWrapper(io.BytesIO(content), json.detect_encoding(content))
    except UnicodeError as error:
        raise UnreadableFile(f"The file is not UTF-8 or UTF-16 text. {SAVE_AS_CSV}") from error


def _lines(content: bytes) -> Iterator[str]:
    """Yield the lines after any `sep=` line. One that is too long for `_rows` is cut short."""
    with _opened(content) as file:
        for index, line in enumerate(iter(partial(file.readline, MAX_ROW_LENGTH + 1), "")):
            text = line.lstrip("\ufeff").rstrip(_END_PADDING)
            if index or not _SEP_LINE.match(text):
                yield text


def _rows(lines: Iterable[str], delimiter: str, *, strict: bool = True) -> Iterator[Row]:
    number = length = delimiters = 0

    def checked_lines() -> Iterator[str]:
        """Refuse a huge row before the parser builds its cells."""
        nonlocal length, delimiters
        for line in lines:
            length += len(line)
            delimiters += line.count(delimiter)
            if strict and (length > MAX_ROW_LENGTH or delimiters > MAX_ROW_DELIMITERS):
                raise UnreadableFile(
                    "The row is too long. Look for surplus cells or an unclosed quotation mark.",
                    row=number + 1,
                )
            yield line

    reader = csv.reader(checked_lines(), delimiter=delimiter, skipinitialspace=True, strict=strict)
    try:
        for number, padded in enumerate(reader, start=1):
            length = delimiters = 0
            if number > MAX_ROWS:
                raise UnreadableFile(
                    f"The file has more than {MAX_ROWS:,} rows, including blank ones. Split it."
                )
            if any(padded) and any(cells := [cell.strip(_PADDING) for cell in padded]):
                yield number, cells
    except csv.Error as error:
        raise UnreadableFile(
            "A cell starts with a quotation mark but does not end with one. Write a quotation mark"
            ' inside a quoted cell twice, as in "12"" ruler".',
            row=number + 1,
        ) from error
