"""Distinguish WooCommerce's and Shopify's product exports from plain files."""

from __future__ import annotations

from dataclasses import replace

from orders.base.spreadsheet import Row, Sheet
from orders.stores.catalogue.columns import find_columns, header_score
from orders.stores.catalogue.layout import MAX_PRODUCTS, Layout
from orders.stores.catalogue.questions import Questions
from orders.stores.catalogue.shopify_export import ShopifyExport, shopify_columns
from orders.stores.catalogue.woocommerce_columns import columns_by_order, woocommerce_columns
from orders.stores.catalogue.woocommerce_export import WooCommerceExport


def layout_score(cells: list[str]) -> int:
    """Return how many columns a row would identify as the header."""
    return len(columns_by_order(cells)) or header_score(cells)


def find_layout(
    header: Row, *, currency: str, shop_url: str = "", questions: Questions | None = None
) -> Layout:
    """Raises `UnreadableFile`."""
    kind, export = _recognise(header[1])
    layout = kind(find_columns(header, currency, export), shop_url=shop_url)
    layout.questions = questions or layout.questions
    return layout


def without_shop_layout(sheet: Sheet, columns: dict[str, int]) -> Sheet:
    """Return an export with one row for each product. Any other file is returned unchanged."""
    kind, export = _recognise(sheet.header[1])
    if not export:
        return sheet
    layout, rows = kind(columns | export), []
    for _, cells in sheet.rows:
        layout.survey(layout.texts(cells))
    numbered = ((number, layout.texts(cells)) for number, cells in sheet.rows)
    layout.plan(numbered, capacity=MAX_PRODUCTS, mark="")
    for number, cells in sheet.rows:
        texts = layout.texts(cells)
        for product in layout.products(number, texts) if layout.is_product(texts) else ():
            padded = cells + [""] * (len(sheet.header[1]) - len(cells))
            for column, index in columns.items():
                padded[index] = product[column]
            rows.append((number, padded))
    return replace(sheet, rows=rows, notes=[*sheet.notes, *layout.notes.sentences()])


def _recognise(headings: list[str]) -> tuple[type[Layout], dict[str, int]]:
    if columns := shopify_columns(headings):
        return ShopifyExport, columns
    if columns := woocommerce_columns(headings):
        return WooCommerceExport, columns
    return Layout, {}
