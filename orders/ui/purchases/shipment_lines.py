"""Read the rows of a shipment: pasted text, a CSV file or a workbook, with or without headings."""

from __future__ import annotations

import csv
import re
from dataclasses import dataclass, replace

from django.core.exceptions import ValidationError

from orders.base import storable
from orders.base.spreadsheets.spreadsheet import (
    DELIMITERS,
    UNDECODABLE,
    Row,
    UnreadableFile,
    open_table,
)
from orders.base.spreadsheets.spreadsheet_damage import formula_error, restored_number
from orders.base.spreadsheets.workbook import open_worksheet
from orders.base.tracking_links import LINK
from orders.base.typed_text import plain_digits
from orders.fulfilment.tracking_numbers import tracking_error, tracking_warning
from orders.ui.forms.parcel_form import link_field
from orders.ui.purchases.shipment_columns import (
    MORE_TRACKING,
    VOID,
    Columns,
    FindOrders,
    columns_by_heading,
    columns_by_position,
    columns_named,
    has_link,
    known_headings,
    may_be_tracking_number,
)

MAX_LINES, MAX_COLUMNS = 500, 300
MAX_CARRIER_LENGTH, MAX_TRACKING_LENGTH, MAX_LINE_LENGTH = 100, 200, 500
# Exports write '0123 or ="0123" to keep a spreadsheet from reading a number.
_KEPT_AS_TEXT = re.compile(r"""(?:="(.*)"|'(.*?)'?)""", re.DOTALL)
# "2.000" could be two or two thousand.
_QUANTITY = re.compile(r"([0-9]{1,7})(?:[.,](?:00?|0{4,}))?")
_YES = {"y", "yes", "true", "1", "x", "void", "voided", "ja", "wahr"}


@dataclass(frozen=True, slots=True, kw_only=True)
class ParsedLine:
    """One row. `number` is the one that a spreadsheet shows, and `error` keeps it from shipping."""

    text: str
    order: str
    tracking_number: str
    carrier: str
    number: int = 0
    error: str = ""
    more_numbers: tuple[str, ...] = ()
    sku: str = ""
    quantity: int | None = None
    is_void: bool = False
    links: tuple[str, ...] = ()  # an invalid one is empty

    @property
    def boxes(self) -> list[tuple[str, str]]:
        """Each box's number and link. A link goes with the number in it, or else by position."""
        if not self.tracking_number:
            return [("", link) for link in self.links or [""]]
        numbers = (self.tracking_number, *self.more_numbers)
        own = {each: link for link in self.links for each in numbers if each in link}
        others = (link for link in self.links if link not in own.values())
        return [(each, own.get(each) or next(others, "")) for each in numbers]

    @property
    def tracking(self) -> str:
        """The number that identifies the row's parcel, or else its link."""
        return self.tracking_number or self.boxes[0][1]

    @property
    def warning(self) -> str:
        """Why the user should check the tracking number."""
        numbers = list(filter(None, (self.tracking_number, *self.more_numbers)))
        if not all(self.links):
            return "The tracking link is not valid, and is left out."
        if not all(map(may_be_tracking_number, numbers)):
            return "This does not look like a tracking number."
        return next(filter(None, map(tracking_warning, numbers)), "")


@dataclass(frozen=True, slots=True, kw_only=True)
class ShipmentTable:
    """The rows that are not blank. `headings` is empty if there are none."""

    headings: list[str]
    rows: list[Row]

    @property
    def width(self) -> int:
        return len(self.headings) or max(len(cells) for _, cells in self.rows)

    def values(self, index: int) -> list[str]:
        return [_cell(cells, index) for _, cells in self.rows]

    def with_first_row_as_headings(self) -> ShipmentTable:
        (_, headings), *rows = self.rows
        return replace(self, headings=headings + [""] * (self.width - len(headings)), rows=rows)

    def columns(self, find_orders: FindOrders) -> Columns:
        """Raises `UnclearColumns`."""
        values = [self.values(index) for index in range(self.width)]
        if self.headings:
            return columns_by_heading(self.headings, values, find_orders)
        return columns_by_position(values)

    def lines(self, columns: Columns) -> list[ParsedLine]:
        more = columns_named(MORE_TRACKING, self.headings)
        tracking = [] if columns.tracking_number is None else [columns.tracking_number, *more]
        void = columns_named(VOID, self.headings)
        return [self._line(row, columns, tracking, void) for row in self.rows]

    def _line(self, row: Row, columns: Columns, tracking: list[int], void: list[int]) -> ParsedLine:
        number, cells = row
        order, carrier = _cell(cells, columns.order), _cell(cells, columns.carrier)
        sku, quantity = _cell(cells, columns.sku), _cell(cells, columns.quantity)
        texts = [_cell(cells, index) for index in tracking]
        numbers = [each for text in texts for each in _tracking_numbers(plain_digits(text))]
        texts.insert(0, _cell(cells, columns.tracking_url))
        errors = [
            _cell_error("order number", order, MAX_LINE_LENGTH),
            *(_cell_error("tracking number", each, MAX_TRACKING_LENGTH) for each in numbers),
            _cell_error("carrier", carrier, MAX_CARRIER_LENGTH),
            _cell_error("SKU", sku, MAX_LINE_LENGTH),
            *map(tracking_error, numbers),
            *(
                f"{cell}: {advice}"
                for cell in (order, *numbers, carrier, sku, quantity)
                if (advice := formula_error(cell))
            ),
        ]
        count = _QUANTITY.fullmatch(plain_digits(quantity))
        if quantity and not count:
            errors.append(f"The quantity {quantity[:20]} is not a whole number, such as 2.")
        elif sku and not count and columns.quantity is not None:
            errors.append("The quantity is missing. Enter 0 for an item that has not shipped.")
        error = next(filter(None, errors), "")
        if any(cells[self.width :]):
            error = "It has more cells than there are headings. Put quotes around text with commas."
        return ParsedLine(
            number=number,
            text=order[:MAX_LINE_LENGTH],
            order=order[:MAX_LINE_LENGTH].removeprefix("…"),
            tracking_number=numbers[0] if numbers else "",
            more_numbers=tuple(numbers[1:]),
            links=tuple(_link(each) for text in texts for each in _links(text)),
            sku=sku,
            quantity=int(count[1]) if count else None,
            is_void=any(_cell(cells, index).casefold() in _YES for index in void),
            carrier=carrier,
            error=error,
        )


def read_table(text: str) -> ShipmentTable:
    """Split text into headings and rows. Titles above the headings are dropped.

    Raises:
        UnreadableFile: also without rows, or with too many.
    """
    text = storable.text(text)
    # Cells copied from a spreadsheet are separated by tabs, and their commas are not quoted.
    first_line = text.lstrip("\r\n").partition("\n")[0]
    delimiters = "\t" if "\t" in first_line.strip() else DELIMITERS
    sheet = open_table(text.encode(), score=_heading_score, delimiters=delimiters)
    first = sheet.header[1]
    if _heading_score(first) or (known_headings(first) and not re.search(r"\d", "".join(first))):
        table = ShipmentTable(headings=first, rows=list(sheet.rows()))
    else:
        rows = [(number, _split_again(cells)) for number, cells in (sheet.header, *sheet.rows())]
        table = ShipmentTable(headings=[], rows=rows)
    if not table.rows:
        raise UnreadableFile("There are no rows below the headings.")
    if len(table.rows) > MAX_LINES:
        count = len(table.rows)
        raise UnreadableFile(f"There are {count:,} rows. Ship at most {MAX_LINES} at a time.")
    if table.width > MAX_COLUMNS:
        raise UnreadableFile(f"There are more than {MAX_COLUMNS} columns. Remove the unused ones.")
    return table


def workbook_text(content: bytes, *, max_size: int) -> tuple[str, int]:
    """Return a workbook's visible rows as text for `read_table`, and the number of hidden ones.

    Raises:
        UnreadableFile
    """
    hidden_count = 0

    def skip() -> bool:
        nonlocal hidden_count
        hidden_count += 1
        return False

    def refuse(names: list[str]) -> str:
        sheets = " or ".join(f"“{name}”" for name in names)
        raise UnreadableFile(
            f"The parcels could be in the sheet {sheets}. Hide the other sheets, or paste the rows."
        )

    text = open_worksheet(
        content, score=_heading_score, choose=refuse, reads_hidden_row=skip, max_size=max_size
    ).as_csv()
    return text, hidden_count


def _tracking_numbers(cell: str) -> list[str]:
    """Split a cell that lists several numbers. The groups of one number are too short for that."""
    if LINK.match(cell):
        return []
    if tracking_error(cell):
        cell = restored_number(cell)
    for separator, min_length in ((r"[,;|\n]", 4), (r"[/+&\s]", 10)):
        parts = [part.strip() for part in re.split(separator, cell) if part.strip()]
        if (
            len(parts) > 1
            and not tracking_error(cell)
            and all(len(part) >= min_length and may_be_tracking_number(part) for part in parts)
        ):
            return parts
    return [cell] if cell else []


def _links(cell: str) -> list[str]:
    """Text such as "n/a" is no link. A comma ends a link only if another one follows."""
    return re.split(r"(?<![\s,;|])[\s,;|]+(?=https?://|www\.)", cell) if has_link(cell) else []


def _link(text: str) -> str:
    url = text if "://" in text else f"https://{text}"
    try:
        return str(link_field().clean(url.replace(" ", "%20")))
    except ValidationError:
        return ""


def _heading_score(cells: list[str]) -> int:
    """One match is not enough: a data row may have a cell such as "Courier"."""
    count = known_headings(cells[:MAX_COLUMNS])
    return count if count > 1 and not any(re.search(r"\d{4}", cell) for cell in cells) else 0


def _split_again(cells: list[str]) -> list[str]:
    """Typed rows may each use another delimiter."""
    delimiter = next((each for each in "\t;," if each in cells[0]), None)
    if len(cells) > 1 or delimiter is None or "\n" in cells[0]:
        return cells
    reader = csv.reader(cells, delimiter=delimiter, skipinitialspace=True)
    return [cell.strip() for cell in next(reader)]


def _cell(cells: list[str], index: int | None) -> str:
    cell = cells[index] if index is not None and index < len(cells) else ""
    cell = cell.replace("\xa0", " ")
    match = _KEPT_AS_TEXT.fullmatch(cell)
    return (match[1] or match[2] or "") if match else cell


def _cell_error(label: str, cell: str, max_length: int) -> str:
    if len(cell) > max_length:
        return f"The {label} is too long: {len(cell):,} characters, and the limit is {max_length}."
    if "\n" in cell:
        return f"The {label} has a line break. Check the row's quotation marks."
    if UNDECODABLE in cell:
        return f'The {label} has unreadable characters. Save the file as "CSV UTF-8".'
    return ""
