"""Turn a CSV file or a workbook into validated product values. Pure: no database."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, MutableMapping
from dataclasses import dataclass, field
from datetime import datetime
from typing import Any

from django.utils import timezone

from orders.base.spreadsheets.spreadsheet import Problem, Row, Table, UnreadableFile, open_table
from orders.base.spreadsheets.workbook import is_workbook
from orders.stores.catalogue.product_import import cells
from orders.stores.catalogue.product_import.columns import (
    SALE_PERIOD,
    column_label,
    excerpt,
    heading_key,
)
from orders.stores.catalogue.product_import.dates import FileDates
from orders.stores.catalogue.product_import.layout import MAX_PRODUCTS, Layout, Texts
from orders.stores.catalogue.product_import.missing_counts import MissingCounts
from orders.stores.catalogue.product_import.product_workbook import Number, open_workbook
from orders.stores.catalogue.product_import.questions import Questions
from orders.stores.catalogue.product_import.row_values import RowReader
from orders.stores.catalogue.product_import.spool import SpooledDict
from orders.stores.catalogue.shop_formats.shared_skus import SharedSkus
from orders.stores.catalogue.shop_formats.shop_exports import find_layout, layout_score
from orders.stores.catalogue.shop_formats.shopify_counts import CountMatcher
from orders.stores.catalogue.shop_formats.shopify_inventory import ShopifyInventory, is_inventory
from orders.stores.catalogue.shop_formats.variants import Catalogue

# Called with a stage's name, the rows done and the total.
Progress = Callable[[str, int, int], None]
PROGRESS_INTERVAL = 1000
MAX_PROBLEMS = 1000


@dataclass(slots=True, kw_only=True)
class ProductFile:
    """A file's valid rows, as SKU → row number and `Product` values. Empty cells have no value.

    `problems` has at least the first `MAX_PROBLEMS` of `problem_count`. `replaced` has the SKUs
    that others have replaced, which are deactivated if they exist. `predecessors` maps a new SKU
    to the replaced one, whose values apply where the row has none.
    """

    labels: dict[str, str]
    notes: list[str]
    rows: MutableMapping[str, tuple[int, dict[str, Any]]] = field(default_factory=SpooledDict)
    replaced: set[str] = field(default_factory=set)
    predecessors: dict[str, str] = field(default_factory=dict)
    problems: list[Problem] = field(default_factory=list)
    problem_count: int = 0
    invalid_rows: set[int] = field(default_factory=set)
    invalid_skus: set[str] = field(default_factory=set)
    missing_counts: MissingCounts = field(default_factory=MissingCounts)
    gift_card_rows: set[int] = field(default_factory=set)
    is_inventory: bool = False
    lacks_attributes: bool = False
    has_regular_prices: bool = False
    optional_rows: set[int] = field(default_factory=set)
    unidentified_rows: set[int] = field(default_factory=set)

    def reject(self, *problems: Problem) -> None:
        self.problems += problems
        self.problem_count += len(problems)
        self.invalid_rows.update(problem.row or 0 for problem in problems)
        if len(self.problems) > 2 * MAX_PROBLEMS:
            self.problems = self.first_problems()

    def first_problems(self) -> list[Problem]:
        return sorted(self.problems, key=lambda problem: problem.row or 0)[:MAX_PROBLEMS]


@dataclass(slots=True, kw_only=True)
class _Survey:
    """File-wide properties that are needed to parse each row."""

    products: int = 0
    other_rows: int = 0
    min_width: int | None = None
    total_row: int | None = None
    mark: str = ""
    dates: FileDates = field(default_factory=FileDates)


def read_products(
    content: bytes,
    *,
    currency: str,
    progress: Progress,
    now: datetime | None = None,
    shop_url: str = "",
    skip_invalid: bool = False,
    questions: Questions | None = None,
    catalogue: Catalogue | None = None,
) -> ProductFile:
    """Read every row, collecting the errors in `problems`. Raises `UnreadableFile`.

    Sale dates are compared with `now`, in its time zone. With `skip_invalid`, rows that share a
    SKU but differ are all invalid, so that `rows` is safe to import.
    """
    table = (
        open_workbook(content, score=layout_score, questions=questions, progress=progress)
        if is_workbook(content)
        else open_table(content, score=layout_score)
    )
    headings = table.header[1]
    if is_inventory(headings):
        return _read_inventory(table, catalogue)
    layout = find_layout(
        table.header,
        currency=currency,
        shop_url=shop_url,
        questions=questions,
        rows=lambda: _body(table),
    )
    table = table.with_columns(layout.columns, currency)
    layout.shared = SharedSkus(catalogue)
    survey = _survey(table, layout)
    rows = ((number, layout.texts(row)) for number, row in _body(table))
    layout.plan(rows, capacity=MAX_PRODUCTS - survey.products, mark=survey.mark)
    labels = {column: column_label(headings, index) for column, index in layout.columns.items()}
    if SALE_PERIOD in labels:
        labels = dict.fromkeys(("sale_starts", "sale_ends"), labels[SALE_PERIOD]) | labels
    file = ProductFile(labels=labels, notes=[], missing_counts=layout.missing_counts)
    reader = RowReader(
        layout, currency=currency, mark=survey.mark, now=now or timezone.now(), dates=survey.dates
    )
    collector = _Collector(file, layout, skip_invalid=skip_invalid)
    shifted = _shift_check(table, layout, width=max(len(headings), survey.min_width or 0))
    done = 0
    for number, row in _body(table):
        if number == survey.total_row or not layout.is_product(texts := layout.texts(row)):
            continue
        if not done % PROGRESS_INTERVAL:
            progress("Reading", done, survey.products)
        done += 1
        misplaced = shifted(number, row)
        for product in layout.products(number, texts):
            values, errors = reader.read(number, product)
            problems = misplaced or [
                Problem(number, labels.get(name, ""), text) for name, text in errors.items()
            ]
            if layout.is_export and values.get("is_active") is False and not misplaced:
                collector.add_draft(number, values, is_valid=not problems)
            else:
                collector.add(number, values, problems)
                if problems:
                    break  # the row's other products have the same ones
    file.replaced = {sku for sku in layout.replaced if sku not in file.rows}
    file.optional_rows, file.unidentified_rows = layout.optional_rows, layout.unidentified_rows
    file.lacks_attributes, file.gift_card_rows = layout.lacks_attributes, layout.gift_card_rows
    file.has_regular_prices = layout.has_regular_prices
    progress("Reading", done, done)
    file.notes += [*table.notes, *layout.notes.sentences()]
    file.notes += _file_notes(headings, layout, survey)
    return file


def _read_inventory(table: Table, catalogue: Catalogue | None) -> ProductFile:
    file = ProductFile(labels={}, notes=[], is_inventory=True)
    inventory = ShopifyInventory(table.header[1])
    inventory.survey(_body(table))
    for problem in inventory.read(_body(table)):
        file.reject(problem)
    matcher = CountMatcher(inventory.variants)
    file.rows.update(matcher.rows(catalogue() if catalogue else ()))
    file.notes += [*table.notes, *inventory.notes(), *matcher.notes()]
    return file


def _body(table: Table) -> Iterator[Row]:
    return (row for row in table.rows() if row[1] != table.header[1])  # pasted files repeat it


def _survey(table: Table, layout: Layout) -> _Survey:
    """Read the file once without validating it, so that one above the limit is refused quickly."""
    survey, prices = _Survey(), set()
    number, texts = 0, Texts()
    dated = layout.columns.keys() & {"sale_starts", "sale_ends", SALE_PERIOD}
    for number, row in _body(table):  # noqa: B007 (the last row may be a total)
        texts = layout.texts(row)
        layout.survey(texts)
        for column in dated:
            if text := texts[column]:
                survey.dates.survey(text, is_period=column == SALE_PERIOD)
        if layout.is_product(texts):
            survey.products += 1
            for column in ("price", "sale_price"):
                price = texts.get(column, "")
                if len(price) <= cells.MAX_NUMBER_LENGTH and type(price) is not Number:
                    prices.add(price)
        else:
            survey.other_rows += 1
        if max(survey.products, layout.parent_count()) > MAX_PRODUCTS:
            raise UnreadableFile(f"The file has more than {MAX_PRODUCTS:,} products. Split it.")
        survey.min_width = min(len(row), survey.min_width or len(row))
    if _is_total(texts):
        survey.total_row = number
        survey.products -= layout.is_product(texts)
    if not survey.products:
        raise UnreadableFile("The file has no products below its header.", row=table.header[0])
    survey.mark = cells.decimal_mark(prices)
    return survey


class _Collector:
    """Adds rows to a file, and decides between those that share a SKU."""

    def __init__(self, file: ProductFile, layout: Layout, *, skip_invalid: bool) -> None:
        self._file, self._layout, self._skip_invalid = file, layout, skip_invalid
        self._first_rows: dict[str, int] = {}
        self._drafts: set[str] = set()

    def add(self, number: int, values: dict[str, Any], problems: list[Problem]) -> None:
        file, sku = self._file, values.get("sku", "")
        # A draft copy of a product keeps its SKUs, but only the original is for sale.
        if sku in self._drafts:
            self._drafts.remove(sku)
            del file.rows[sku]
        if sku and (first := self._first_rows.setdefault(sku, number)) != number:
            if (
                self._skip_invalid
                and sku in file.rows
                and (problems or file.rows[sku][1] != values)
            ):
                del file.rows[sku]
                file.reject(self._duplicate(sku, first, other=number))
            problems = [*problems, self._duplicate(sku, number, other=first)]
        for problem in problems:
            file.reject(problem)
        if problems:
            file.invalid_skus.add(sku)
        else:
            file.rows[sku] = number, values

    def add_draft(self, number: int, values: dict[str, Any], *, is_valid: bool) -> None:
        """Deactivate the product, even if the row's other values are invalid."""
        self._layout.notes.add("Drafts and other products that are not for sale", number)
        sku = values.get("sku")
        if sku and sku not in self._first_rows:
            if not is_valid or sku in self._drafts:
                values = {"sku": sku, "is_active": False}
            self._drafts.add(sku)
            self._file.rows[sku] = number, values

    def _duplicate(self, sku: str, number: int, *, other: int) -> Problem:
        message = f"The SKU {excerpt(sku)} is also in row {other}. Keep one of the rows."
        if number in self._layout.unidentified_rows:
            message = f"Row {other} has the same name. Export the ID and SKU columns too."
        return Problem(number, self._file.labels.get("sku", ""), message)


def _shift_check(
    table: Table, layout: Layout, *, width: int
) -> Callable[[int, list[str]], list[Problem]]:
    """Return a check for a row in which an unquoted delimiter has pushed cells to the right."""
    headings = table.header[1]
    price = layout.columns.get("price", len(headings))
    named = max(index for index, heading in enumerate(headings) if heading) + 1
    advice = f"Put quotation marks around any cell that contains {table.delimiter!r}"
    if not table.delimiter:  # a workbook
        advice = "Delete the cell"

    def check(number: int, row: list[str]) -> list[Problem]:
        if any(row[named:]):
            index = next(index for index in range(named, len(row)) if row[index])
            message = f"{excerpt(row[index])} has no heading. {advice}, or add a heading."
            return [Problem(number, column_label(headings, index), message)]
        if len(row) > width and table.delimiter == ",":
            # Only an empty cell was pushed out, as in `TEE,T-shirt,12,50,`.
            joined = ",".join(row[price : price + 2])
            if re.fullmatch(r"\D*[0-9]+,[0-9][0-9.]*\D*", joined):
                message = f"The row has an extra cell, so the price may be {excerpt(joined)}."
                return [Problem(number, column_label(headings, price), f"{message} {advice}.")]
        return []

    return check


def _is_total(texts: Texts) -> bool:
    """Whether a row's identifying cells together say only "Total"."""
    label = "".join(texts.get(column, "") for column in ("sku", "name", "handle", "id"))
    return heading_key(label) in {"total", "totals", "grandtotal", "summe"}


def _file_notes(headings: list[str], layout: Layout, survey: _Survey) -> Iterator[str]:
    if survey.other_rows:
        yield f"Rows skipped because they are not items for sale: {survey.other_rows:,}."
    if survey.total_row:
        yield f"Row {survey.total_row} was skipped as a total."
    if layout.is_export and not {"active", "status"} & layout.columns.keys():
        yield "The export does not say which products are drafts, so all new ones are for sale."
    if layout.is_export and not layout.shop_url and "url" not in layout.columns:
        yield "Product feeds need page URLs, which exports lack. Give the shop's URL to add them."
    if layout.shop_url and not layout.is_export:
        yield "The shop's URL was not used, because the file is not a shop's export."
    used = set(layout.columns.values())
    ignored = [index for index, heading in enumerate(headings) if heading and index not in used]
    if ignored:
        shown = 10 if layout.is_export else 100  # an export can have hundreds
        labels = ", ".join(column_label(headings, index) for index in ignored[:shown])
        labels += f" and {len(ignored) - shown:,} more" if len(ignored) > shown else ""
        yield f"Ignored columns: {labels}."
