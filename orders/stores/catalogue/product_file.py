"""Turn a CSV file into validated product values. Pure: no database."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from functools import cache, partial
from typing import Any

from orders.base.spreadsheet import (
    SAVE_AS_CSV,
    UNDECODABLE,
    Problem,
    Sheet,
    UnreadableFile,
    read_sheet,
)
from orders.stores.catalogue import cells
from orders.stores.catalogue.columns import (
    column_label,
    excerpt,
    find_columns,
    header_score,
    heading_key,
    is_currency_name,
)
from orders.stores.catalogue.fields import clean
from orders.stores.catalogue.shop_exports import without_shop_layout

# Called with a stage's name, the rows done and the total.
Progress = Callable[[str, int, int], None]
PROGRESS_INTERVAL = 1000
# Columns that are not named after their `Product` field.
FIELDS = {"price": "unit_amount", "active": "is_active"}


@dataclass(slots=True, kw_only=True)
class ProductFile:
    """A file's valid rows, as SKU → row number and `Product` values. Empty cells have no value."""

    labels: dict[str, str]
    notes: list[str]
    rows: dict[str, tuple[int, dict[str, Any]]] = field(default_factory=dict)
    problems: list[Problem] = field(default_factory=list)


def read_products(content: bytes, *, currency: str, progress: Progress) -> ProductFile:
    """Read every row, collecting the errors in `problems`. Raises `UnreadableFile`."""
    sheet = read_sheet(content, score=header_score)
    columns, headings = find_columns(sheet.header, currency), sheet.header[1]
    sheet = without_shop_layout(sheet, columns)
    rows = [row for row in sheet.rows if row[1] != headings]  # pasted files repeat the header
    notes = [*sheet.notes, *_ignored_columns(headings, columns)]
    if rows and _is_total(rows[-1][1], columns):
        notes.append(f"Row {rows.pop()[0]} was skipped as a total.")
    if not rows:
        raise UnreadableFile("The file has no products below its header.", row=sheet.header[0])
    labels = {column: column_label(headings, index) for column, index in columns.items()}
    file = ProductFile(labels=labels, notes=notes)
    price = columns.get("price", len(headings))
    mark = cells.decimal_mark(texts[price] for _, texts in rows if price < len(texts))
    readers = _readers(currency, mark)
    shifted = {problem.row: problem for problem in _shifted_rows(sheet, price)}
    file.problems += shifted.values()
    first_rows: dict[str, int] = {}
    for done, (number, texts) in enumerate(rows):
        if not done % PROGRESS_INTERVAL:
            progress("Reading", done, len(rows))
        if number in shifted:
            continue
        values, errors = _read_row(texts, columns, readers)
        if (sku := values.get("sku")) and (first := first_rows.setdefault(sku, number)) != number:
            errors["sku"] = f"The SKU {excerpt(sku)} is also in row {first}. Keep one of the rows."
        if errors:
            file.problems += [Problem(number, labels[name], text) for name, text in errors.items()]
        else:
            file.rows[values["sku"]] = number, values
    progress("Reading", len(rows), len(rows))
    return file


def _read_row(
    texts: list[str], columns: dict[str, int], readers: dict[str, Callable[[str], Any]]
) -> tuple[dict[str, Any], dict[str, str]]:
    values, errors = {}, {}
    for column, index in columns.items():
        text = texts[index] if index < len(texts) else ""
        if UNDECODABLE in text:
            errors[column] = f"{excerpt(text)} has a damaged character. Retype it. {SAVE_AS_CSV}"
        elif text:
            try:
                values[FIELDS.get(column, column)] = readers[column](text)
            except ValueError as error:
                errors[column] = f"{excerpt(text)} is not valid. {error}"
        elif column == "sku":
            errors[column] = "The SKU is empty. Enter one, or delete the row."
    values.pop("currency", None)
    return values, errors


def _readers(currency: str, mark: str) -> dict[str, Callable[[str], Any]]:
    def reader(name: str, read: Callable[[str], Any]) -> Callable[[str], Any]:
        return lambda text: clean(name, read(text), currency)

    def check_currency(text: str) -> None:
        if not is_currency_name(text, currency):
            raise ValueError(f"Prices must be in {currency.upper()}, the merchant's currency.")

    read_price = partial(cells.read_price, currency=currency, mark=mark)
    return {
        "sku": reader("sku", cells.read_sku),
        "name": reader("name", cells.read_text),
        "price": cache(reader("unit_amount", read_price)),
        "stock": cache(reader("stock", partial(cells.read_stock, mark=mark))),
        "description": reader("description", cells.read_text),
        "image_url": reader("image_url", cells.read_image),
        "active": cells.read_flag,
        "currency": cache(check_currency),
    }


def _shifted_rows(sheet: Sheet, price: int) -> Iterator[Problem]:
    """Find rows in which an unquoted delimiter has pushed cells to the right."""
    headings = sheet.header[1]
    named = max(index for index, heading in enumerate(headings) if heading) + 1
    width = max(len(headings), min(len(texts) for _, texts in sheet.rows))
    advice = f"Put quotation marks around any cell that contains {sheet.delimiter!r}"
    for number, texts in sheet.rows:
        if any(texts[named:]):
            index = next(index for index in range(named, len(texts)) if texts[index])
            message = f"{excerpt(texts[index])} has no heading. {advice}, or add a heading."
            yield Problem(number, column_label(headings, index), message)
        elif len(texts) > width and sheet.delimiter == ",":
            # Only an empty cell was pushed out, as in `TEE,T-shirt,12,50,`.
            joined = ",".join(texts[price : price + 2])
            if re.fullmatch(r"\D*[0-9]+,[0-9][0-9.]*\D*", joined):
                message = f"The row has an extra cell, so the price may be {excerpt(joined)}."
                yield Problem(number, column_label(headings, price), f"{message} {advice}.")


def _is_total(texts: list[str], columns: dict[str, int]) -> bool:
    """Whether a row's SKU and name together say only "Total"."""
    indexes = {columns["sku"], columns.get("name")}
    label = "".join(text for index, text in enumerate(texts) if index in indexes)
    return heading_key(label) in {"total", "totals", "grandtotal", "summe"}


def _ignored_columns(headings: list[str], columns: dict[str, int]) -> list[str]:
    ignored = [
        column_label(headings, index)
        for index, heading in enumerate(headings)
        if heading and index not in columns.values()
    ]
    return [f"Ignored columns: {', '.join(ignored[:100])}."] if ignored else []
