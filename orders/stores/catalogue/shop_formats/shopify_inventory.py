"""Read how many of each variant are available from Shopify's inventory export.

"All states" has a row for each variant and location. "Available" has a column for each location.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from typing import TypedDict

from orders.base.spreadsheets.spreadsheet import Problem, Row, UnreadableFile
from orders.stores.catalogue.fields import clean
from orders.stores.catalogue.product_import import cells
from orders.stores.catalogue.product_import.columns import (
    column_label,
    excerpt,
    find_headings,
    header_score,
    heading_key,
)
from orders.stores.catalogue.product_import.layout import MAX_PRODUCTS, Texts
from orders.stores.catalogue.product_import.spool import SpooledDict
from orders.stores.catalogue.shop_formats.shopify_export import HEADINGS, OPTIONS, ShopifyExport
from orders.stores.catalogue.shop_formats.variants import Variant

STATES = {
    "available": "Available (not editable)|Available",
    "committed": "Committed (not editable)|Committed",
    "unavailable": "Unavailable (not editable)|Unavailable",
    "on_hand": "On hand (current)|On hand",
    "recount": "On hand (new)",
}
_COUNTS = frozenset({"available", "on_hand", "recount"})
_HEADINGS = STATES | {
    **{column: HEADINGS[column] for column in ("handle", "name", "sku", "gtin")},
    **{column: column for pair in OPTIONS for column in pair},
    "incoming": "Incoming (not editable)|Incoming",
    "tariff": "HS Code",
    "origin": "COO",
    "location": "Location",
    "bin": "Bin name",
}
_NOT_A_LOCATION = re.compile(r"|variant.*|(?:grand)?totals?|sum|tags|weight.*|cost(?:peritem)?")
_COUNT_PATTERN = re.compile(r"'?[-−]?[0-9][0-9.,\s]*|not stocked", re.IGNORECASE)
MAX_NAMED_LOCATIONS = 20


class VariantCounts(TypedDict):
    """A variant, its first row, and its count in each place. An invalid row makes that None."""

    variant: Variant
    row: int
    places: dict[str, int] | None


def is_inventory(headings: list[str]) -> bool:
    """A merchant's own spreadsheet can have "On hand" too, and is not an inventory export."""
    columns, keys = find_headings(headings, _HEADINGS), set(map(heading_key, headings))
    if not columns.keys() & {"handle", "sku"} or keys & {"price", "variantprice"}:
        return False
    others = [heading for index, heading in enumerate(headings) if index not in columns.values()]
    has_product_columns = bool(header_score(others) or find_headings(others, HEADINGS))
    if columns.keys() & _COUNTS:
        if keys & {"availablenoteditable", "onhandcurrent", "onhandnew"}:
            return True
        is_typical = "handle" in columns and bool(columns.keys() & {"option1_value", "location"})
        return (is_typical or "committed" in columns) and not has_product_columns
    if not {"handle", "sku", "option1value"} <= keys or not _other_columns(headings, columns):
        return False
    return "origin" in columns or not has_product_columns


def _other_columns(headings: list[str], columns: dict[str, int]) -> list[int]:
    return [
        index
        for index, heading in enumerate(headings)
        if index not in columns.values() and not _NOT_A_LOCATION.fullmatch(heading_key(heading))
    ]


class ShopifyInventory:
    """Call `survey` and then `read`, each with all rows, to fill `variants`."""

    def __init__(self, headings: list[str]) -> None:
        self._headings = headings
        self._columns = find_headings(headings, _HEADINGS)
        self._export = ShopifyExport(self._columns)
        self._has_states = bool(self._columns.keys() & _COUNTS)
        self._location_columns: set[int] = set()
        self._locations: set[str] = set()
        self._min_width = 0
        self.variants: SpooledDict[VariantCounts] = SpooledDict()

    def survey(self, rows: Iterable[Row]) -> None:
        """Raises `UnreadableFile`."""
        others = [] if self._has_states else _other_columns(self._headings, self._columns)
        for _, row in rows:
            self._min_width = min(len(row), self._min_width or len(row))
            self._export.add_parent(self._export.texts(row))
            _check_size(self._export.parent_count())
            self._location_columns.update(
                index for index in others if _COUNT_PATTERN.fullmatch(_cell(row, index))
            )
        self._locations.update(self._headings[index] for index in self._location_columns)

    def read(self, rows: Iterable[Row]) -> Iterator[Problem]:
        """Yield the rows' errors. Raises `UnreadableFile`."""
        has_counts = False
        for number, row in rows:
            texts = self._export.texts(row)
            variant = self._export.variant(texts)
            if not (variant["key"] or variant["sku"]):
                continue
            name = f"{variant['key']}\t{variant['sku']}"
            counted = self.variants.get(name) or VariantCounts(
                variant=variant, row=number, places={}
            )
            try:
                self._add(counted["places"], number, row, texts)
            except UnreadableFile as error:
                counted["places"] = None
                yield error.problem
            has_counts |= counted["places"] != {}
            self.variants[name] = counted
            _check_size(len(self.variants))
        if not has_counts:
            raise UnreadableFile("The inventory export has no counts.")

    def notes(self) -> list[str]:
        names = sorted(self._locations - {""})
        listed = ", ".join(map(excerpt, names[:MAX_NAMED_LOCATIONS]))
        more = ", …" if len(names) > MAX_NAMED_LOCATIONS else ""
        return [
            "This is an inventory export, so only stock changes.",
            *([f"Stock is the sum available at these locations: {listed}{more}."] if names else []),
            *self._export.notes.sentences(),
        ]

    def _add(
        self, places: dict[str, int] | None, number: int, row: list[str], texts: Texts
    ) -> None:
        if len(row) > max(len(self._headings), self._min_width) or any(row[len(self._headings) :]):
            message = "The row has more cells than the header. Check its quotation marks."
            raise UnreadableFile(message, row=number)
        if self._has_states:
            count = self._available(number, row)
        else:
            counts = [self._count(number, row, index) for index in self._location_columns]
            count = sum(filter(None, counts)) if set(counts) - {None} else None
        if places is None or count is None:
            return
        location = texts.get("location", "")
        if len(self._locations) <= MAX_NAMED_LOCATIONS:
            self._locations.add(location)
        if places.setdefault(f"{location}\t{texts.get('bin', '')}", count) != count:
            message = "An earlier row has another count for this variant and location. Keep one."
            raise UnreadableFile(message, row=number)

    def _available(self, number: int, row: list[str]) -> int | None:
        available, committed, unavailable, on_hand, recount = (
            self._count(number, row, self._columns.get(state, len(row))) for state in STATES
        )
        notes, reserved = self._export.notes, (committed or 0) + (unavailable or 0)
        if available is not None and on_hand is not None and None in (committed, unavailable):
            reserved = max(reserved, on_hand - available)
        if recount is not None:
            notes.add('Counts from "On hand (new)", less committed and unavailable items', number)
            on_hand = recount
        elif available is not None:
            if on_hand not in {None, available + reserved}:
                notes.add('Rows whose "On hand" disagrees with "Available" and is ignored', number)
            return available
        if on_hand is not None and available is None and committed is None:
            notes.add("Counts on hand that may include items which are already sold", number)
        return None if on_hand is None else on_hand - reserved

    def _count(self, number: int, row: list[str], index: int) -> int | None:
        """A location that has oversold has a negative count, which the others have to cover."""
        if not (text := _cell(row, index)):
            return None
        if text.lower() == "not stocked":
            return 0
        digits = re.sub(r"\A'?[-−]", "", text)
        try:
            count = int(clean("stock", cells.read_stock(digits, mark=""), ""))
        except (ValueError, TypeError) as error:
            message = f'{excerpt(text)} is not valid. Must be a whole number, or "not stocked".'
            column = column_label(self._headings, index)
            raise UnreadableFile(message, row=number, column=column) from error
        return count if digits == text else -count


def _cell(row: list[str], index: int) -> str:
    return row[index] if index < len(row) else ""


def _check_size(products: int) -> None:
    if products > MAX_PRODUCTS:
        raise UnreadableFile(f"The file has more than {MAX_PRODUCTS:,} products. Split it.")
