"""Find the table in an .xlsx workbook."""

from __future__ import annotations

import csv
from collections.abc import Callable, Iterable, Iterator
from dataclasses import dataclass
from io import StringIO
from itertools import chain, islice

from orders.base.spreadsheets.spreadsheet import (
    DELIMITERS,
    MAX_FILE_SIZE,
    MAX_TITLE_ROWS,
    Row,
    UnreadableFile,
    too_much_text,
)
from orders.base.spreadsheets.workbook_cells import Cell, HiddenRow, text_of

Score = Callable[[list[str]], int]
TypedRow = tuple[int, list[Cell]]
Header = tuple[int, Row, bool]


@dataclass(frozen=True, slots=True, kw_only=True)
class Worksheet:
    """`rows` includes the header, and can be read once. `is_csv` means CSV lines in one column."""

    header: Row
    rows: Iterator[TypedRow]
    is_csv: bool
    notes: list[str]

    def as_csv(self) -> str:
        """Return the sheet as a CSV file with the same row numbers. Raises `UnreadableFile`."""
        text, previous = StringIO(), 0
        writer = csv.writer(text, delimiter="\t", lineterminator="\n")
        text.write("" if self.is_csv else "sep=\t\n")
        for number, cells in self.rows:
            text.write("\n" * (number - previous - 1))
            previous = number
            if not self.is_csv:
                writer.writerow(map(text_of, cells))
            elif len(cells) == 1:
                text.write(f"{text_of(cells[0])}\n")
            else:
                raise UnreadableFile(
                    "The sheet has a CSV file in column A, but this row is split over several"
                    " columns. Use the CSV file itself.",
                    row=number,
                )
        return text.getvalue()


def is_workbook(content: bytes) -> bool:
    return content.startswith(b"PK\x03\x04")


def open_worksheet(
    content: bytes,
    *,
    score: Score,
    choose: Callable[[list[str]], str],
    reads_hidden_row: Callable[[], bool],
    max_size: int = MAX_FILE_SIZE,
    progress: Callable[[int, int], None] | None = None,
) -> Worksheet:
    """Return the visible sheet with a table. Among several, `choose` picks one by name.

    `score` counts a row's known headings. `max_size` limits the file, and the sheet's text.
    `reads_hidden_row` is called for each hidden row below the headings, as the rows are read.

    Raises:
        UnreadableFile
    """
    from orders.base.spreadsheets.workbook_reader import (
        WorkbookReader,
    )  # openpyxl is slow to import

    reader = WorkbookReader(content, max_size=max_size)

    def start(name: str) -> tuple[Header | None, Iterator[TypedRow]]:
        """Read the top of a sheet. Return its header and all its rows."""
        rows = _limited(reader.rows(name, progress), max_size)
        top = list(islice(rows, MAX_TITLE_ROWS))
        return _find_header(top, score), chain(top, rows)

    scores: dict[str, int] = {}
    best_score, best = -1, {}  # only the likeliest sheet stays in memory
    for name in reader.sheets:
        found, rows = start(name)
        if found:
            if found[0] > best_score:
                best_score, best = found[0], {name: (found, rows)}
            scores[name] = found[0]
    if not scores:
        raise UnreadableFile("The workbook's visible sheets are empty.")
    tables = [name for name, count in scores.items() if count > 1] or list(scores)
    name = choose(tables) if len(tables) > 1 else tables[0]
    found, rows = best.get(name) or start(name)
    assert found is not None
    others = [f"“{other}”" for other in scores if other != name]
    others += [f"“{other}” (hidden)" for other in reader.hidden]
    header_number = found[1][0] if found[0] else 0
    return Worksheet(
        header=found[1],
        is_csv=found[2],
        rows=(
            (number, cells)
            for number, cells in rows
            if not isinstance(cells, HiddenRow) or number <= header_number or reads_hidden_row()
        ),
        notes=[f"The sheet “{name}” was read, and not {', '.join(others)}."] if others else [],
    )


def _find_header(rows: Iterable[TypedRow], score: Score) -> Header | None:
    """Return the best score, the first row that has it, and whether that row is a line of CSV."""

    def readings() -> Iterator[Header]:
        for number, cells in rows:
            texts = list(map(text_of, cells))
            yield score(texts), (number, texts), False
            for delimiter in DELIMITERS if len(texts) == 1 else ():
                parts = [part.strip('" ') for part in texts[0].split(delimiter, 1000)]
                if (count := score(parts)) > 1:
                    yield count, (number, texts), True

    # A title can list the columns, so a row of several headings wins over any line of CSV.
    return max(
        readings(), key=lambda found: (found[0] > 1 and not found[2], found[0]), default=None
    )


def _limited(rows: Iterable[TypedRow], max_size: int) -> Iterator[TypedRow]:
    """Apply a CSV file's size limit. Many cells can refer to one long text."""
    size = 0
    for number, cells in rows:
        length = len(cells) + sum(len(text_of(cell)) for cell in cells if cell)
        if (size := size + length) > max_size:
            raise too_much_text(max_size)
        yield number, cells
