"""Find the columns of WooCommerce's product export.

Its headings are in the language of the admin, and translations change. The order of the columns
does not, so an export with all of them is readable in any language.
"""

from __future__ import annotations

import re
from itertools import groupby

from orders.stores.catalogue.columns import find_headings, heading_key
from orders.stores.catalogue.fields import MAX_OPTIONS

POSITIONS = range(1, MAX_OPTIONS + 1)
HEADINGS = {
    "id": "ID",
    "type": "Type",
    "sku": "SKU",
    "gtin": "GTIN, UPC, EAN, or ISBN",
    "name": "Name",
    "active": "Published",
    "visibility": "Visibility in catalog|Visibility in catalogue",
    "summary": "Short description",
    "description": "Description",
    "sale_starts": "Date sale price starts",
    "sale_ends": "Date sale price ends",
    "tax_status": "Tax status",
    "tax_class": "Tax class",
    "in_stock": "In stock?",
    "stock": "Stock",
    "backorders": "Backorders allowed?",
    "sale_price": "Sale price",
    "price": "Price|Regular price",
    "category": "Categories",
    "image_url": "Images",
    "parent": "Parent",
    "brand": "Brands|Marken|Marques|Marcas",
} | {
    f"attribute{position}_{part}": f"Attribute {position} {heading}"
    for position in POSITIONS
    for part, heading in (("name", "name"), ("value", "value(s)"))
}
# The standard order. Older versions lack "gtin" and "low_stock". "-" is a column that is not read.
_ORDER = (
    "id type sku gtin name active - visibility summary description sale_starts sale_ends tax_status"
    " tax_class in_stock stock low_stock backorders - weight - - - - - sale_price price category"
    " - - image_url - - parent - - - - - -"
)
_UNIT = re.compile(r".*[(（](.+)[)）]")


def woocommerce_columns(headings: list[str]) -> dict[str, int]:
    """Return the export's columns, or none if the file is not one."""
    named = find_headings(headings, HEADINGS)
    is_english = "regularprice" in map(heading_key, headings)
    if not is_english and (ordered := columns_by_order(headings)):
        return named | ordered
    if "type" in named:
        return named if is_english or {"id", "active"} <= named.keys() else {}
    return named if {"id", "in_stock"} <= named.keys() else {}


def columns_by_order(headings: list[str]) -> dict[str, int]:
    """Return the columns of a complete export, or none.

    The weight and three lengths, whose headings end in their units, show that nothing has moved.
    """
    if len(headings) < len(_ORDER.split()) - 2 or headings[0] != "ID":
        return {}
    absent = set() if "GTIN" in headings[3] else {"gtin"}
    for missing in (absent, absent | {"low_stock"}):
        order = [column for column in _ORDER.split() if column not in missing]
        start = order.index("weight")
        weight, *lengths = (
            match[1] if (match := _UNIT.fullmatch(heading[:100])) else ""
            for heading in headings[start : start + 4]
        )
        if weight and len(set(lengths)) == 1 and lengths[0] not in {"", weight}:
            columns = {column: index for index, column in enumerate(order) if column in HEADINGS}
            return columns | _attribute_columns(headings)
    return {}


def _attribute_columns(headings: list[str]) -> dict[str, int]:
    """An attribute has at least four adjacent columns with its number. A download has three."""

    def number(index: int) -> str:
        heading = headings[index][:100]
        return "" if re.search("URL|[:：]", heading) else "".join(re.findall("[0-9]", heading))

    columns = {}
    for position, run in groupby(range(len(headings)), number):
        if f"attribute{position}_name" in HEADINGS and len(indexes := list(run)) >= 4:
            columns[f"attribute{position}_name"] = indexes[0]
            columns[f"attribute{position}_value"] = indexes[1]
    return columns
