"""Stream the cells of an .xlsx workbook with openpyxl. Import this module on first use.

`load_workbook` keeps every row's attributes in memory, trusts a sheet's declared dimensions and
reads a formula without a result as an empty cell. So its parser is given one row at a time.
"""

from __future__ import annotations

import re
from array import array
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from io import BytesIO
from itertools import islice
from typing import Any
from xml.etree.ElementTree import Element, TreeBuilder, XMLParser
from zipfile import ZIP_DEFLATED, ZIP_STORED, ZipFile, ZipInfo

from defusedxml.ElementTree import iterparse
from openpyxl.reader.excel import ExcelReader
from openpyxl.styles.numbers import BUILTIN_FORMATS, is_date_format
from openpyxl.utils.datetime import from_excel
from openpyxl.utils.escape import unescape
from openpyxl.worksheet._reader import WorkSheetParser
from openpyxl.xml.constants import ARC_CONTENT_TYPES, ARC_STYLE, SHARED_STRINGS, SHEET_MAIN_NS

from orders.base.spreadsheets.spreadsheet import (
    MAX_FILE_SIZE,
    MAX_ROW_LENGTH,
    MAX_ROWS,
    SAVE_AS_WORKBOOK,
    UnreadableFile,
    too_much_text,
    trimmed,
)
from orders.base.spreadsheets.spreadsheet_damage import UNCALCULATED, formula_error
from orders.base.spreadsheets.workbook_blanks import SKIPPED, without_blanks
from orders.base.spreadsheets.workbook_cells import (
    Cell,
    HiddenRow,
    NumberFormat,
    date_cell,
    number_cell,
)

MAX_MARKUP_RATIO = 10  # of the parsed XML to the limit for text
MAX_UNPACKED_SIZE = MAX_MARKUP_RATIO * MAX_FILE_SIZE  # including blank rows and cells
MAX_PARTS, MAX_STYLES, MAX_COLUMNS = 50_000, 2**16, 2**14
# Rows that show nothing but are not blank. Each takes as long to read as a row of values.
MAX_UNUSED_ROWS = 150_000
CHUNK_SIZE = 16 * 1024
DAMAGED = f"The workbook is damaged, or is not an ordinary .xlsx file. {SAVE_AS_WORKBOOK}"
# Built-in formats that openpyxl does not list.
EAST_ASIAN_DATES = frozenset({*range(27, 37), *range(50, 59)})

_FORMULA, _VALUE, _INLINE, _TEXT, _RUN = (
    f"{{{SHEET_MAIN_NS}}}{name}" for name in ("f", "v", "is", "t", "r")
)
_GENERAL = NumberFormat()


@contextmanager
def _reading() -> Iterator[None]:
    try:
        yield
    except UnreadableFile:
        raise
    except Exception as error:  # zipfile, zlib, expat and openpyxl share no narrower class
        raise UnreadableFile(DAMAGED) from error


class WorkbookReader:
    """`sheets` has the visible sheets' paths by name. Every method raises `UnreadableFile`."""

    def __init__(self, content: bytes, *, max_size: int) -> None:
        with _reading():
            self._archive = _open_archive(content, max_size)
            package = ExcelReader(BytesIO(content), read_only=True, keep_links=False)
            package.archive = self._archive
            package.read_manifest()
            package.read_workbook()
            sheets = {
                link.target: sheet
                for sheet, link in package.parser.find_sheets()
                if link.Type.endswith("/worksheet")
            }
            if not sheets:
                raise UnreadableFile(DAMAGED)
            self.sheets: dict[str, str] = {
                sheet.name: path for path, sheet in sheets.items() if sheet.state == "visible"
            }
            self.hidden = [sheet.name for sheet in sheets.values() if sheet.state != "visible"]
            self._epoch = package.wb.epoch
            # Programs that cannot calculate store 0 for each result, and set this flag.
            settings = self._archive.read(package.parser.workbook_part_name)
            self._has_placeholders = bool(re.search(rb'fullCalcOnLoad="(1|true)"', settings))
            self._formats = dict(enumerate(self._number_formats()))
            self._strings = _Strings(max_size)
            if part := package.package.find(SHARED_STRINGS):
                for element in self._archive.children(part.PartName[1:], "."):
                    self._strings.append(_text(element))

    def rows(
        self, name: str, progress: Callable[[int, int], None] | None = None
    ) -> Iterator[tuple[int, list[Cell]]]:
        """Yield the rows that are not blank. `progress` gets the kilobytes read and their total."""
        parser = WorkSheetParser(None, self._strings, data_only=True)
        previous = last_used = unused_count = 0
        with _reading():
            for row in self._archive.children(self.sheets[name], "{*}sheetData", progress):
                number = int(row.get("r", previous + int(row.get(SKIPPED, 1))))
                if not previous < number <= MAX_ROWS:
                    raise UnreadableFile(DAMAGED)
                previous, parser.col_counter, length = number, 0, 0
                cells: list[Cell] = []
                has_content = any(map(len, row))  # reading a cell can empty it
                for element in row:
                    if skipped := element.get(SKIPPED):
                        parser.col_counter += int(skipped)
                    elif cell := self._cell(parser, element):
                        length += len(cell)
                        if length > MAX_ROW_LENGTH or parser.col_counter > MAX_COLUMNS:
                            raise UnreadableFile("The row is too long.", row=number)
                        cells += [""] * (parser.col_counter - len(cells))
                        cells[parser.col_counter - 1] = cell
                if cells:
                    last_used = number
                    yield number, HiddenRow(cells) if _is_hidden(row) else cells
                elif (unused_count := unused_count + has_content) > MAX_UNUSED_ROWS:
                    raise UnreadableFile(
                        f"The sheet “{name}” has more than {MAX_UNUSED_ROWS:,} rows of empty texts"
                        f" or formulas. Delete the unused rows below row {last_used}."
                    )

    def _cell(self, parser: Any, element: Element) -> Cell:
        if (inline := element.find(_INLINE)) is not None:
            element.remove(inline)  # openpyxl is slow to read its fonts
            parser.parse_cell(element)
            return _text(inline)
        parsed = parser.parse_cell(element)
        value, kind = parsed["value"], parsed["data_type"]
        is_formula = element.find(_FORMULA) is not None
        if value is None:
            is_empty_text = kind == "str" and element.find(_VALUE) is not None
            return UNCALCULATED if is_formula and not is_empty_text else ""
        if kind == "n":
            return self._number(value, parsed["style_id"], is_formula=is_formula)
        if kind == "b":
            return "TRUE" if value else "FALSE"
        if kind == "e":
            return value if formula_error(value) else "#VALUE!"
        if kind == "d":
            return date_cell(value)
        return value if element.get("t") == "s" else _unescaped(value)

    def _number(self, value: float, style_id: int, *, is_formula: bool) -> Cell:
        if is_formula and not value and self._has_placeholders:
            return UNCALCULATED
        if style := self._formats.get(style_id, _GENERAL):
            return number_cell(value, style, is_formula=is_formula)
        try:
            return date_cell(from_excel(value, self._epoch))
        except OverflowError, ValueError:
            return "#VALUE!"

    def _number_formats(self) -> Iterator[NumberFormat | None]:
        """Yield the format of each style, or None for a date."""
        if ARC_STYLE not in self._archive.namelist():
            return
        # A built-in format shows the currency of whichever computer opens the file.
        codes = {key: code.replace('"$"', "") for key, code in BUILTIN_FORMATS.items()}
        codes |= dict.fromkeys(EAST_ASIAN_DATES, "yyyy")
        for element in islice(self._archive.children(ARC_STYLE, "{*}numFmts"), MAX_STYLES):
            codes[int(element.attrib["numFmtId"])] = element.get("formatCode", "")[:255]
        formats = {
            key: None if is_date_format(code) else NumberFormat.parse(code)
            for key, code in codes.items()
        }
        for element in islice(self._archive.children(ARC_STYLE, "{*}cellXfs"), MAX_STYLES):
            yield formats.get(int(element.get("numFmtId", 0)), _GENERAL)


class _Archive(ZipFile):
    """Never holds more than `MAX_ROW_LENGTH` bytes of a part in memory."""

    max_parsed = parsed = 0

    def read(self, name: str | ZipInfo, pwd: bytes | None = None) -> bytes:
        with self.open(name) as part:
            return part.read(MAX_ROW_LENGTH)  # a longer part fails to parse

    def children(
        self, name: str, path: str, progress: Callable[[int, int], None] | None = None
    ) -> Iterator[Element]:
        """Yield the children of the element at `path` below a part's root, and forget them."""
        builder = TreeBuilder()
        document, pending = builder.start("document", {}), 0
        parser = XMLParser(target=builder)  # noqa: S314 (a DTD is refused below)
        with self.open(name) as part:
            next(iterparse(BytesIO(part.read(CHUNK_SIZE)), ["start"], forbid_dtd=True))
            part.seek(0)
            while chunk := part.read(CHUNK_SIZE):
                parser.feed(markup := without_blanks(chunk))
                self.parsed += len(markup)
                if self.parsed > self.max_parsed:
                    raise _too_large(self.max_parsed)
                if (pending := pending + len(markup)) > MAX_ROW_LENGTH:
                    raise UnreadableFile("The workbook has a row or a style that is too long.")
                if progress:
                    progress(part.tell() >> 10, self.getinfo(name).file_size >> 10)
                root = document[0]
                wanted = root.find(path)
                for parent in [root] if wanted is root else root:
                    if complete := parent[:-1]:
                        del parent[:-1]
                        pending = 0
                        yield from complete if parent is wanted else ()
                root[:-1] = [child for child in root[:-1] if child is wanted]
        parser.close()
        yield from document[0].findall(f"{path}/*")


class _Strings:
    """The texts that cells refer to by position. A list would take several times the memory."""

    def __init__(self, max_size: int) -> None:
        self._max_size, self._texts, self._ends = max_size, bytearray(), array("I", [0])

    def append(self, text: str) -> None:
        self._texts += text.encode()
        self._ends.append(len(self._texts))
        if max(len(self._texts), len(self._ends) * self._ends.itemsize) > self._max_size:
            raise too_much_text(self._max_size)

    def __getitem__(self, index: int) -> str:
        return self._texts[self._ends[index] : self._ends[index + 1]].decode()


def _open_archive(content: bytes, max_size: int) -> _Archive:
    if len(content) > max_size:
        raise UnreadableFile(f"The file is larger than {max_size >> 20} MB. Split it.")
    if content.count(b"PK\x01\x02") > MAX_PARTS:  # the start of each entry in the directory
        raise UnreadableFile(f"The workbook has more than {MAX_PARTS:,} sheets and pictures.")
    archive = _Archive(BytesIO(content))
    if ARC_CONTENT_TYPES not in archive.namelist():
        raise UnreadableFile(
            "The file is a ZIP archive, or a workbook of another type (.ods or .numbers). Unzip an"
            f" archive first. {SAVE_AS_WORKBOOK}"
        )
    # zipfile stops at a part's declared size, but unpacks other methods without a limit first.
    if any(part.compress_type not in (ZIP_STORED, ZIP_DEFLATED) for part in archive.infolist()):
        raise UnreadableFile(DAMAGED)
    if sum(part.file_size for part in archive.infolist()) > MAX_UNPACKED_SIZE:
        raise _too_large(MAX_UNPACKED_SIZE)
    archive.max_parsed = MAX_MARKUP_RATIO * max_size
    return archive


def _too_large(limit: int) -> UnreadableFile:
    return UnreadableFile(
        f"The workbook is larger than {limit >> 20} MB when unpacked. Delete its unused sheets,"
        " rows and columns, or split it."
    )


def _is_hidden(row: Element) -> bool:
    return row.get("hidden") in ("1", "true") or float(row.get("ht") or 1) == 0


def _text(element: Element) -> str:
    """Join a text's runs, without its pronunciation guides."""
    return _unescaped("".join(run.findtext(_TEXT, "") for run in (element, *element.findall(_RUN))))


def _unescaped(text: str) -> str:
    if "_x" in text:  # an emoji may be escaped as two surrogates
        text = unescape(text).encode("utf-16", "surrogatepass").decode("utf-16", "replace")
    return trimmed(text)
