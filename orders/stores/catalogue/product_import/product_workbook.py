"""Read a workbook as a table of products."""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from functools import lru_cache, partial

from orders import currencies
from orders.base.spreadsheets.spreadsheet import Row, Table, UnreadableFile, open_table
from orders.base.spreadsheets.spreadsheet_damage import DATE_AS_IDENTIFIER
from orders.base.spreadsheets.workbook import Score, TypedRow, open_worksheet
from orders.base.spreadsheets.workbook_cells import TypedCell
from orders.stores.catalogue.product_import.columns import column_label
from orders.stores.catalogue.product_import.questions import Questions
from orders.stores.catalogue.product_import.spool import SpooledList

PRICES = ("price", "sale_price")


class Number(str):
    """A numeric cell. Its decimal point says nothing about the mark in the file's texts."""

    __slots__ = ()


@dataclass(frozen=True, slots=True, kw_only=True)
class WorkbookTable(Table):
    """A sheet that was parsed once. A number is a value or an identifier, by its column."""

    body: Sequence[TypedRow] = field(repr=False)
    rounded: set[int]
    columns: Mapping[int, str] = field(default_factory=dict)
    currency: str = ""

    def with_columns(self, columns: Mapping[str, int], currency: str) -> WorkbookTable:
        notes = [
            f"The formulas in column {column_label(self.header[1], columns[name])} were rounded as"
            " the sheet shows them."
            for name in PRICES
            if columns.get(name) in self.rounded
        ]
        names = {index: name for name, index in columns.items()}
        return replace(self, columns=names, currency=currency, notes=[*self.notes, *notes])

    def rows(self) -> Iterator[Row]:
        for number, cells in self.body:
            texts = [
                cell if isinstance(cell, str) else self._text(cell, self.columns.get(index, ""))
                for index, cell in enumerate(cells)
            ]
            yield number, texts

    def _text(self, cell: TypedCell, column: str) -> str:
        if "amount" not in cell:
            return DATE_AS_IDENTIFIER if column == "sku" else cell["text"]
        if column in PRICES:
            return Number(cell["amount"] + _currency_suffix(cell.get("label", ""), self.currency))
        return cell["amount"] if column == "stock" else cell["text"]


def open_workbook(
    content: bytes,
    *,
    score: Score,
    questions: Questions | None,
    progress: Callable[[str, int, int], None],
) -> Table:
    """Raises `UnreadableFile`."""

    def ask(key: str, text: str, choices: dict[str, str]) -> str:
        if questions and (answer := questions.ask(key, text, choices)):
            return answer
        raise UnreadableFile(text)

    def choose(names: list[str]) -> str:
        text = "The workbook has several sheets. Which one do you want to import?"
        return ask("sheet", text, {name: name for name in names})

    def reads_hidden_row() -> bool:
        text = "The sheet has hidden rows, as after a filter. Do you want to import them?"
        choices = {"skip": "Import only the visible rows", "import": "Import the hidden rows too"}
        return ask("hidden_rows", text, choices) == "import"

    sheet = open_worksheet(
        content,
        score=score,
        choose=choose,
        reads_hidden_row=reads_hidden_row,
        progress=partial(progress, "Unpacking kilobyte"),
    )
    if sheet.is_csv:
        return replace(open_table(sheet.as_csv().encode(), score=score), notes=sheet.notes)
    body: SpooledList[TypedRow] = SpooledList()
    rounded: set[int] = set()
    for number, cells in sheet.rows:
        if number > sheet.header[0]:
            body.append((number, cells))
            rounded.update(
                index
                for index, cell in enumerate(cells)
                if not isinstance(cell, str) and "is_rounded" in cell
            )
    return WorkbookTable(
        header=sheet.header,
        notes=sheet.notes,
        body=body,
        rounded=rounded,
        delimiter="",
        content=b"",
    )


@lru_cache(maxsize=100)
def _currency_suffix(label: str, currency: str) -> str:
    """Return the currency that a number format shows, for the price's reader to check."""
    if not label or label == _local_sign(currency):
        return ""
    for word in (label, *re.findall(r"\w+|\S", label)):
        if unicodedata.category(word[0]) == "Sc" and len(word) == 1:
            return f" {word}"
        if not re.search(r"\d", word) and currencies.amounts_in(f"1 {word}"):
            return f" {word}"
    return ""


def _local_sign(currency: str) -> str:
    """Return a currency's sign in its own country, such as $ for the Chilean peso."""
    from babel import Locale, UnknownLocaleError  # only needed here

    code = currency.upper()
    with suppress(UnknownLocaleError):
        locale = Locale.parse(f"und_{code[:2]}")
        if locale.territory == code[:2]:
            return str(locale.currency_symbols.get(code, ""))
    return ""
