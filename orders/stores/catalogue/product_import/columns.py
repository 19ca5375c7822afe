"""Recognise the column headings of a product file."""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Mapping

from orders import currencies
from orders.base.spreadsheets.spreadsheet import Row, UnreadableFile, column_letter

SALE_PERIOD = "sale_price_effective_date"
# The documented heading of each column, and its synonyms.
SYNONYMS = {
    "sku": (
        "product sku, variant sku, item sku, sku code, product code, item code, item number,"
        " item no, article number, part number, artikelnummer, référence"
    ),
    "name": "title, product, product name, product title, item, item name, bezeichnung, nom",
    "price": "unit price, regular price, variant price, retail price, preis, prix",
    "stock": (
        "quantity, qty, inventory, in stock, on hand, stock quantity, stock qty, stock level,"
        " stock count, inventory quantity, variant inventory qty, bestand, lagerbestand"
    ),
    "description": "product description, beschreibung",
    "image_url": "image, images, image src, image link, product image url",
    "active": "is active, published, enabled, published on online store",
    "currency": "currency code",
    "status": "product status",
    "sale_price": "special price",
    "sale_starts": (
        "date sale price starts, sale start, sale start date, sale starts at, sale from,"
        " sale price start date, special price from date"
    ),
    "sale_ends": (
        "date sale price ends, sale end, sale end date, sale ends at, sale until, sale to,"
        " sale price end date, special price to date"
    ),
    SALE_PERIOD: "sale effective date",
    "requires_shipping": "needs shipping",
    "taxable": "charge tax",
    "tax_class": "vat class, steuerklasse, classe de tva",
    "group": "variant group, item group id",
    "options": "variant options",
    "category": "categories, product category",
    "url": "product url, page url, permalink",
    "tags": "tag, product tags, keywords, search terms",
    "brand": "brands",
    "gtin": "barcode, ean, upc, isbn",
}
# Descriptive columns that do not affect a purchase. An invalid value does not reject the row.
DETAILS = frozenset({"group", "options", "category", "url", "brand", "gtin", "tags"})


def heading_key(heading: str) -> str:
    """Drop case, spaces and punctuation. `?` stays: WooCommerce's "In stock?" is not a count."""
    text = unicodedata.normalize("NFKC", heading[:100]).casefold()
    return re.sub(r"[\s_.*:#()\[\]'’\"/-]", "", text)


_COLUMNS = {
    heading_key(heading): column
    for column, synonyms in SYNONYMS.items()
    for heading in (column, *synonyms.split(","))
}
_QUALIFIED = re.compile(r"(?P<heading>.+?)[ _]*(?:[ _]in |[ _(\[])(?P<unit>[^ _()\[\]]+)[)\]]?")


def find_headings(headings: list[str], names: Mapping[str, str]) -> dict[str, int]:
    """Return the position of each column that has one of its `|`-separated `names`, best first."""
    positions = {heading_key(heading): index for index, heading in reversed([*enumerate(headings)])}
    return {
        column: positions[key]
        for column, alternatives in names.items()
        for key in map(heading_key, reversed(alternatives.split("|")))
        if key in positions
    }


def header_score(cells: list[str]) -> int:
    """Return how many different columns a row names."""
    return len({_recognise(cell)[0] for cell in cells[:1000]} - {""})


def find_columns(
    header: Row, currency: str, export: Mapping[str, int] | None = None
) -> dict[str, int]:
    """Return the position of each known column. Raises `UnreadableFile`.

    `export` has the columns that a shop's own headings identify. An export needs no SKUs.
    """
    number, headings = header
    found = candidate_columns(header, currency, export or {})
    if not export and ("sku" not in found or len(found) < 2):
        listed = ", ".join(excerpt(heading) for heading in headings[:8] if heading)
        missing = "a name, price or stock column" if "sku" in found else "a sku column"
        advice = "Start the file with a row of headings: sku, name, price, stock."
        raise UnreadableFile(
            f"The header needs {missing}, but has only {listed}. {advice}", row=number
        )
    columns = {}
    for column, indexes in found.items():
        columns[column], *others = indexes
        if others and column not in DETAILS:
            first = column_label(headings, columns[column])
            message = f"Column {first} is also the {column} column. Rename or delete one of them."
            raise UnreadableFile(message, row=number, column=column_label(headings, others[0]))
    return columns


def candidate_columns(
    header: Row, currency: str, export: Mapping[str, int]
) -> dict[str, list[int]]:
    """Return the positions with an equal claim to each column. Raises `UnreadableFile`."""
    headings = header[1]
    found = {column: [index] for column, index in export.items()}
    for index, heading in enumerate(headings):
        column, unit = _recognise(heading)
        if column in export or index in export.values():
            continue
        if column and (not unit or is_currency_name(unit, currency)):
            found.setdefault(column, []).append(index)
        elif column and not any(heading_key(other) == "price" for other in headings):
            check_price_heading(header, index, currency)
    for column, indexes in found.items():
        exact = [index for index in indexes if heading_key(headings[index]) == heading_key(column)]
        found[column] = exact or indexes
    return found


def check_price_heading(header: Row, index: int, currency: str) -> None:
    """Raise `UnreadableFile` if the heading names another currency."""
    number, headings = header
    match = _QUALIFIED.fullmatch(headings[index][:100])
    if match and _is_any_currency(match["unit"]) and not is_currency_name(match["unit"], currency):
        message = f"Prices must be in {currency.upper()}, the merchant's currency."
        raise UnreadableFile(message, row=number, column=column_label(headings, index))


def plain_column(heading: str) -> str:
    """Return the column that a spreadsheet's heading names, or ""."""
    return _recognise(heading)[0]


def column_label(headings: list[str], index: int) -> str:
    """Return a column's name for messages, such as `C (Price)`."""
    heading = " ".join(headings[index].split())[:40] if index < len(headings) else ""
    letter = column_letter(index)
    return f"{letter} ({heading})" if heading and heading.isprintable() else letter


def excerpt(cell: str) -> str:
    """Quote a cell for a message."""
    return repr(cell if len(cell) <= 40 else f"{cell[:40]}…")


def is_currency_name(name: str, currency: str) -> bool:
    """Whether `name` is the currency's code or sign."""
    try:
        currencies.read_amount(f"1 {name}", currency)
    except currencies.InvalidAmount:
        return False
    return not name[0].isdigit()


def _is_any_currency(unit: str) -> bool:
    return len(unit) <= 3 and not unit[0].isdigit() and bool(currencies.amounts_in(f"1 {unit}"))


def _recognise(heading: str) -> tuple[str, str]:
    """Return a heading's column or "", and the currency that it names, as in `Price (EUR)`."""
    if column := _COLUMNS.get(heading_key(heading)):
        return column, ""
    if not (match := _QUALIFIED.fullmatch(heading[:100])):
        return "", ""
    column, unit = _COLUMNS.get(heading_key(match["heading"])), match["unit"]
    if column == "price" and _is_any_currency(unit):
        return column, unit
    return ("stock", "") if column == "stock" and unit.lower() in {"units", "pcs"} else ("", "")
