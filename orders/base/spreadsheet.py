"""Split a file into rows, whichever encoding and delimiter a spreadsheet saved it with."""

from __future__ import annotations

import codecs
import csv
import io
import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from itertools import islice

MAX_FILE_SIZE = 50 * 1024 * 1024
MAX_TITLE_ROWS = 100
DELIMITERS = ",;\t|"
SAVE_AS_CSV = 'In your spreadsheet, choose Save As and the type "CSV UTF-8".'
OTHER_FORMATS = {
    b"PK\x03\x04": "a workbook (.xlsx, .ods or .numbers) or a ZIP archive",
    b"\xd0\xcf\x11\xe0": "an Excel workbook (.xls)",
    b"%PDF": "a PDF document",
}
# UTF-32's little-endian mark starts with UTF-16's, so it comes first.
BYTE_ORDER_MARKS = {
    codecs.BOM_UTF32_LE: "utf-32",
    codecs.BOM_UTF32_BE: "utf-32",
    codecs.BOM_UTF16_LE: "utf-16",
    codecs.BOM_UTF16_BE: "utf-16",
    codecs.BOM_UTF8: "utf-8",
}
# Stands for bytes that could not be decoded, so that the error can name their cell.
UNDECODABLE = "\ufffd"

_SEP_LINE = re.compile(r'"?sep=(?P<delimiter>[^\w"\r\n])"?[,;\t ]*(?:\r\n|\r|\n)', re.IGNORECASE)
_PADDING = " \t\r\n\xa0\u202f\u3000\u200b\u200e\u200f\u2060\ufeff"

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
    """The rows of a file cannot be told apart, or there is no way to interpret them."""

    def __init__(self, message: str, *, row: int | None = None, column: str = "") -> None:
        super().__init__(message)
        self.problem = Problem(row, column, message)


@dataclass(frozen=True, slots=True, kw_only=True)
class Sheet:
    """The header and the rows below it that are not blank. Cells are trimmed."""

    header: Row
    rows: list[Row]
    delimiter: str
    notes: list[str]


def read_sheet(
    content: bytes, *, score: Callable[[list[str]], int], delimiters: str = DELIMITERS
) -> Sheet:
    """Return a file's table. The header is the first of the top rows with the highest `score`.

    Raises:
        UnreadableFile
    """
    text, notes = decode(content)
    # The default of 128 KiB would fail on a long cell even in a column that nobody reads.
    csv.field_size_limit(max(csv.field_size_limit(), MAX_FILE_SIZE))
    if declared := _SEP_LINE.match(text):
        text, delimiters = text[declared.end() :], declared["delimiter"]
    top = text[:1_000_000]
    candidates = [
        (score(cells), -number, len(cells), delimiter)
        for delimiter in delimiters
        for number, cells in islice(_rows(top, delimiter, strict=False), MAX_TITLE_ROWS)
    ]
    if not candidates:
        raise UnreadableFile("The file is empty.")
    _, negated_number, _, delimiter = max(candidates)
    header, *rows = [row for row in _rows(text, delimiter) if row[0] >= -negated_number]
    return Sheet(header=header, rows=rows, delimiter=delimiter, notes=notes)


def column_letter(index: int) -> str:
    """Return a spreadsheet's name for a zero-based column: A to Z, then AA."""
    return (column_letter(index // 26 - 1) if index >= 26 else "") + chr(ord("A") + index % 26)


def decode(content: bytes) -> tuple[str, list[str]]:
    """Return a file's text, and notes on its encoding. Raises `UnreadableFile`."""
    if len(content) > MAX_FILE_SIZE:
        raise UnreadableFile(f"The file is larger than {MAX_FILE_SIZE >> 20} MB. Split it.")
    for signature, name in OTHER_FORMATS.items():
        if content.startswith(signature):
            raise UnreadableFile(f"The file is {name}, not a CSV file. {SAVE_AS_CSV}")
    encoding = _encoding(content)
    # Old programs pad files with NULs or end them with Ctrl-Z.
    text = content.decode(encoding, "replace").lstrip("\ufeff").rstrip("\0\x1a")
    if encoding != "cp1252":
        return text, []
    return text, [f"The file was read as Windows-1252. If accents look wrong: {SAVE_AS_CSV}"]


def _encoding(content: bytes) -> str:
    for mark, encoding in BYTE_ORDER_MARKS.items():
        if content.startswith(mark):
            return encoding
    start = content[:16]
    for encoding, high_bytes in (("utf-16-le", start[1::2]), ("utf-16-be", start[::2])):
        if high_bytes.count(0) > len(high_bytes) / 2:
            return encoding
    # UTF-8 with a few damaged bytes stays UTF-8: as Windows-1252, every accent would be wrong.
    text = content.decode("utf-8", "ignore")
    damaged = len(content) - len(text.encode())
    intact = len(text) - len(text.encode("ascii", "ignore"))
    return "utf-8" if damaged <= intact else "cp1252"


def _rows(text: str, delimiter: str, *, strict: bool = True) -> Iterator[Row]:
    lines = io.StringIO(text.replace("\r\r\n", "\n"), newline=None)
    reader = csv.reader(lines, delimiter=delimiter, skipinitialspace=True, strict=strict)
    number = 0
    try:
        for number, padded in enumerate(reader, start=1):
            cells = [cell.strip(_PADDING) for cell in padded]
            if any(cells):
                yield number, cells
    except csv.Error as error:
        raise UnreadableFile(
            "A cell starts with a quotation mark but does not end with one. Write a quotation mark"
            ' inside a quoted cell twice, as in "12"" ruler".',
            row=number + 1,
        ) from error
