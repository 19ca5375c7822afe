"""Reduce WooCommerce's and Shopify's product exports to one row for each item for sale."""

from __future__ import annotations

from dataclasses import replace

from orders.base.spreadsheet import Row, Sheet
from orders.stores.catalogue.columns import heading_key


def without_shop_layout(sheet: Sheet, columns: dict[str, int]) -> Sheet:
    """Return the sheet with such rows. Any other file is returned unchanged."""
    keys = [heading_key(heading) for heading in sheet.header[1]]
    if {"type", "regularprice"} <= set(keys):
        rows = _woocommerce(sheet.rows, keys, columns)
    elif {"handle", "option1value"} <= set(keys) and {"name", "price"} <= columns.keys():
        rows = _shopify(sheet.rows, keys, columns)
    else:
        return sheet
    skipped = len(sheet.rows) - len(rows)
    notes = [f"Rows skipped because they are not items for sale: {skipped:,}."] if skipped else []
    return replace(sheet, rows=rows, notes=[*sheet.notes, *notes])


def _woocommerce(rows: list[Row], keys: list[str], columns: dict[str, int]) -> list[Row]:
    """Drop the parents of variations and groups, and products that other sites sell."""
    products = []
    for number, original in rows:
        cells = original + [""] * (len(keys) - len(original))
        named = dict(zip(keys, cells, strict=False))
        if "stock" in columns and named.get("instock?") == "0":
            cells[columns["stock"]] = "0"  # sold out, with or without a count
        if named["type"].split(",")[0] not in {"variable", "grouped", "external"}:
            products.append((number, cells))
    return products


def _shopify(rows: list[Row], keys: list[str], columns: dict[str, int]) -> list[Row]:
    """Name each variant after its product, whose title and status are only in its first row."""
    first_rows: dict[str, list[str]] = {}
    variants = []
    for number, original in rows:
        padded = original + [""] * (len(keys) - len(original))
        cells, named = list(padded), dict(zip(keys, padded, strict=False))
        first = first_rows.setdefault(named["handle"], padded)
        if not cells[columns["sku"]] and not cells[columns["price"]]:
            continue  # a further image
        options = [named.get(f"option{position}value") for position in (1, 2, 3)]
        variant = " / ".join(value for value in options if value and value != "Default Title")
        title = first[columns["name"]]
        cells[columns["name"]] = f"{title} - {variant}" if title and variant else title
        cells[columns["sku"]] = cells[columns["sku"]].removeprefix("'")
        if "active" in columns:
            is_hidden = "status" in keys and first[keys.index("status")].lower() != "active"
            cells[columns["active"]] = "no" if is_hidden else first[columns["active"]]
        if "stock" in columns and named.get("variantinventorytracker") == "":
            cells[columns["stock"]] = "unlimited"
        variants.append((number, cells))
    return variants
