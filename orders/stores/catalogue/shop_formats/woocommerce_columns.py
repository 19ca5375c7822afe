"""Find the columns of WooCommerce's product export.

Its headings are in the language of the admin, who can choose any of the columns. An export with
all of them is also readable by their order, in any language.
"""

from __future__ import annotations

import re
from itertools import groupby

from orders.stores.catalogue.product_import.column_samples import ColumnSamples
from orders.stores.catalogue.product_import.columns import find_headings, heading_key, plain_column
from orders.stores.catalogue.shop_formats.woocommerce_headings import (
    POSITIONS,
    UNREAD,
    column_of,
    named_columns,
)

# Other columns, such as a translated name, are as likely to be a spreadsheet's.
_TYPICAL = frozenset(
    {"price", "sale_price", "active", "visibility", "tax_status", "in_stock", "backorders"}
)
_TYPE = re.compile(
    r"(?:simple|variable|variation|grouped|external|bundle|\S*subscription\S*)(?:,.*)?"
)
# The standard order. Older versions lack "gtin" and "low_stock". "-" is a column that is not read.
_ORDER = (
    "id type sku gtin name active - visibility summary description sale_starts sale_ends tax_status"
    " tax_class in_stock stock low_stock backorders - weight - - - - - sale_price price category"
    " tags - image_url - - parent - - - - - -"
)
_UNIT = re.compile(r".*[(（](.+)[)）]")


def woocommerce_columns(headings: list[str], samples: ColumnSamples) -> dict[str, int]:
    """Return the export's columns, or none if the file is not one."""
    named = named_columns(headings)
    is_english = "regularprice" in map(heading_key, headings)
    ordered = {} if is_english else columns_by_order(headings)
    if ordered and all(
        column_of(headings[index]) in {"", UNREAD, column} for column, index in ordered.items()
    ):
        return named | ordered
    if "type" in named:
        is_export = is_english or {"id", "active"} <= named.keys()
    else:
        is_export = {"id", "in_stock"} <= named.keys()
    if not is_export and _has_own_headings(headings):
        return {}
    if (position := _type_column(headings, samples)) is not None:
        named["type"], is_export = position, True
    if is_export or _is_selection(headings, named, samples):
        numbered = {} if is_english or "attribute1_name" in named else attribute_columns(headings)
        return numbered | named | find_headings(headings, {"price": "Price"})
    return {}


def _has_own_headings(headings: list[str]) -> bool:
    """Whether a main column is repeated, or has a heading that WooCommerce never writes."""
    main = {"sku", "name", "price", "stock"}
    columns = [column_of(heading) for heading in headings if plain_column(heading) in main]
    return "" in columns or len(set(columns)) < len(columns)


def _type_column(headings: list[str], samples: ColumnSamples) -> int | None:
    """Types are not translated, so they identify an export in an unknown language."""
    for index, heading in enumerate(headings):
        cells = samples.cells(index) if column_of(heading) in {"", "type"} else []
        if cells and not plain_column(heading) and all(map(_TYPE.fullmatch, cells)):
            return index
    return None


def _is_selection(headings: list[str], named: dict[str, int], samples: ColumnSamples) -> bool:
    """Whether the headings are columns chosen for an export, and not a spreadsheet's."""
    unusual = {column for column, index in named.items() if not plain_column(headings[index])}
    if unusual & _TYPICAL:
        return True
    if len(named) < 2 or not all(map(column_of, filter(None, headings))):
        return False
    inherited = (named[column] for column in ("stock", "tax_class") if column in named)
    return bool(unusual - {"type", "tags"} or "price" in named) or any(
        "parent" in samples.cells(index) for index in inherited
    )


def columns_by_order(headings: list[str]) -> dict[str, int]:
    """Return the columns of a complete export, or none.

    The weight and three lengths, whose headings end in their units, show that nothing has moved.
    """
    if len(headings) < len(_ORDER.split()) - 2 or column_of(headings[0]) != "id":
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
            unread = {"-", "low_stock", "weight"}
            columns = {column: index for index, column in enumerate(order) if column not in unread}
            return columns | attribute_columns(headings)
    return {}


def attribute_columns(headings: list[str]) -> dict[str, int]:
    """An attribute has at least four adjacent columns with its number. A download has three."""

    def number(index: int) -> str:
        heading = headings[index][:100]
        return "" if re.search("URL|[:：]", heading) else "".join(re.findall("[0-9]", heading))

    columns = {}
    for position, run in groupby(range(len(headings)), number):
        if position in map(str, POSITIONS) and len(indexes := list(run)) >= 4:
            columns[f"attribute{position}_name"] = indexes[0]
            columns[f"attribute{position}_value"] = indexes[1]
            columns[f"attribute{position}_global"] = indexes[3]
    return columns
