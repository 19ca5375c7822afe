"""Split a file into rows, whichever encoding and delimiter a spreadsheet saved it with."""

from __future__ import annotations

import codecs
import csv
import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from itertools import islice

MAX_FILE_SIZE = 50 * 1024 * 1024
MAX_TITLE_ROWS = 100
MAX_ROWS = 2**20  # as many as a spreadsheet has, since some save their blank rows
MAX_ROW_LENGTH = 4_000_000
MAX_ROW_DELIMITERS = 250_000  # including those inside quoted cells
CHUNK_SIZE = 256 * 1024
DELIMITERS = ",;\t|"
SAVE_AS_CSV = 'In your spreadsheet, choose Save As and the type "CSV UTF-8".'
SAVE_AS_WORKBOOK = 'In your spreadsheet, choose Save As and the type ".xlsx" or "CSV UTF-8".'
ACCEPTED_FILES = ".csv,.tsv,.txt,.xlsx,text/csv"  # for upload fields
OTHER_FORMATS = {
    b"PK\x03\x04": "a workbook (.xlsx, .ods or .numbers) or a ZIP archive",
    b"\xd0\xcf\x11\xe0": "an Excel 97–2003 workbook (.xls)",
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
# Replaces bytes that could not be decoded, so that the error can name their cell.
UNDECODABLE = "\ufffd"

_SEP_LINE = re.compile(r'"?sep=(?P<delimiter>[^\w"\r\n])"?[,;\t ]*(?:\r\n|\r|\n)', re.IGNORECASE)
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
class Sheet:
    """The header and the rows below it that are not blank. Cells are trimmed."""

    header: Row
    rows: list[Row]
    delimiter: str
    notes: list[str]


@dataclass(frozen=True, slots=True, kw_only=True)
class Table:
    """A `Sheet` whose rows are parsed on demand, so that they are never all in memory."""

    header: Row
    delimiter: str
    notes: list[str]
    content: bytes = field(repr=False)
    encoding: str

    def with_columns(self, columns: Mapping[str, int], currency: str) -> Table:
        """Return the table for reading these columns. Only a workbook's cells depend on them."""
        return self

    def rows(self) -> Iterator[Row]:
        """Yield the rows below the header that are not blank. Raises `UnreadableFile`."""
        rows = _rows(_lines(self.content, self.encoding), self.delimiter)
        return (row for row in rows if row[0] > self.header[0])


def read_sheet(
    content: bytes, *, score: Callable[[list[str]], int], delimiters: str = DELIMITERS
) -> Sheet:
    """Return all of a file's table, as `open_table` finds it. Raises `UnreadableFile`."""
    table = open_table(content, score=score, delimiters=delimiters)
    rows = list(table.rows())
    return Sheet(header=table.header, rows=rows, delimiter=table.delimiter, notes=table.notes)


def open_table(
    content: bytes, *, score: Callable[[list[str]], int], delimiters: str = DELIMITERS
) -> Table:
    """Find a file's table. The header is the first of the top rows with the highest `score`.

    Raises:
        UnreadableFile
    """
    encoding, notes = _text_format(content)
    # The default of 128 KiB would fail on a long cell even in an unused column.
    csv.field_size_limit(max(csv.field_size_limit(), MAX_FILE_SIZE))
    if declared := _SEP_LINE.match(content[:1000].decode(encoding, "replace").lstrip("\ufeff")):
        delimiters = declared["delimiter"]
    candidates = [
        (score(cells), -number, len(cells), delimiter)
        for delimiter in delimiters
        for number, cells in islice(
            _rows(_lines(content[:1_000_000], encoding), delimiter, strict=False), MAX_TITLE_ROWS
        )
    ]
    if not candidates:
        raise UnreadableFile("The file is empty.")
    _, negated_number, _, delimiter = max(candidates)
    rows = _rows(_lines(content, encoding), delimiter)
    header = next(row for row in rows if row[0] >= -negated_number)
    return Table(
        header=header, delimiter=delimiter, notes=notes, content=content, encoding=encoding
    )


def column_letter(index: int) -> str:
    """Return a spreadsheet's name for a zero-based column: A to Z, then AA."""
    return (column_letter(index // 26 - 1) if index >= 26 else "") + chr(ord("A") + index % 26)


def trimmed(cell: str) -> str:
    """Return a workbook's cell as it would be read from a CSV file."""
    return _with_newlines(cell).strip(_PADDING)


def too_much_text(max_size: int) -> UnreadableFile:
    return UnreadableFile(f"The workbook has more than {max_size >> 20} MB of text. Split it.")


def decode(content: bytes) -> tuple[str, list[str]]:
    """Return a file's text, and notes on its encoding. Raises `UnreadableFile`."""
    encoding, notes = _text_format(content)
    return content.decode(encoding, "replace").lstrip("\ufeff").rstrip(_END_PADDING), notes


def _text_format(content: bytes) -> tuple[str, list[str]]:
    if len(content) > MAX_FILE_SIZE:
        raise UnreadableFile(f"The file is larger than {MAX_FILE_SIZE >> 20} MB. Split it.")
    for signature, name in OTHER_FORMATS.items():
        if content.startswith(signature):
            if "EncryptedPackage".encode("utf-16-le") in content:
                raise UnreadableFile("The workbook is encrypted. Save a copy without a password.")
            raise UnreadableFile(f"The file is {name}. {SAVE_AS_WORKBOOK}")
    encoding = _encoding(content)
    if encoding != "cp1252":
        return encoding, []
    return encoding, [f"The file was read as Windows-1252. If accents look wrong: {SAVE_AS_CSV}"]


def _encoding(content: bytes) -> str:
    for mark, encoding in BYTE_ORDER_MARKS.items():
        if content.startswith(mark):
            return encoding
    start = content[:16]
    for encoding, high_bytes in (("utf-16-le", start[1::2]), ("utf-16-be", start[::2])):
        if high_bytes.count(0) > len(high_bytes) / 2:
            return encoding
    # UTF-8 with a few damaged bytes stays UTF-8: as Windows-1252, every accent would be wrong.
    damaged, intact = len(content), 0
    for text in codecs.iterdecode(_chunks(content), "utf-8", "ignore"):
        damaged -= len(text.encode())
        intact += len(text) - len(text.encode("ascii", "ignore"))
    return "utf-8" if damaged <= intact else "cp1252"


def _chunks(content: bytes) -> Iterator[bytes]:
    return (content[start : start + CHUNK_SIZE] for start in range(0, len(content), CHUNK_SIZE))


def _lines(content: bytes, encoding: str) -> Iterator[str]:
    """Yield the lines after any byte order mark and `sep=` line."""
    lines = _split_lines(content, encoding)
    first = next(lines, "").lstrip("\ufeff")
    if not _SEP_LINE.match(first):
        yield first
    yield from lines


def _split_lines(content: bytes, encoding: str) -> Iterator[str]:
    decoder, tail = codecs.getincrementaldecoder(encoding)("replace"), ""
    for chunk in _chunks(content):
        text = tail + decoder.decode(chunk)
        # The next chunk may complete a line end of up to three characters.
        end = max(len(text.rstrip("\r")), len(text) - 2)
        *lines, tail = _with_newlines(text[:end]).split("\n")
        yield from (f"{line}\n" for line in lines)
        if len(tail) > MAX_ROW_LENGTH:
            break  # `_rows` refuses it
        tail += text[end:]
    else:
        tail = (tail + decoder.decode(b"", final=True)).rstrip(_END_PADDING)
    if tail:
        yield tail.rstrip("\r")


def _with_newlines(text: str) -> str:
    return text.replace("\r\r\n", "\n").replace("\r\n", "\n").replace("\r", "\n")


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
