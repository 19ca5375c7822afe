"""Distinguish WooCommerce's and Shopify's product exports from plain files."""

from __future__ import annotations

from collections.abc import Callable, Iterable

from orders.base.spreadsheets.spreadsheet import Row, UnreadableFile
from orders.stores.catalogue.product_import.column_questions import (
    LABELS,
    WOOCOMMERCE_LABELS,
    ColumnQuestions,
)
from orders.stores.catalogue.product_import.column_samples import ColumnSamples
from orders.stores.catalogue.product_import.columns import (
    candidate_columns,
    find_columns,
    header_score,
)
from orders.stores.catalogue.product_import.layout import Layout
from orders.stores.catalogue.product_import.questions import Questions
from orders.stores.catalogue.shop_formats.shopify_export import ShopifyExport, shopify_columns
from orders.stores.catalogue.shop_formats.woocommerce_columns import (
    attribute_columns,
    columns_by_order,
    woocommerce_columns,
)
from orders.stores.catalogue.shop_formats.woocommerce_export import WooCommerceExport
from orders.stores.catalogue.shop_formats.woocommerce_headings import named_columns


def layout_score(cells: list[str]) -> int:
    """Rank a row as the header: by the columns that it identifies, or else by having only words."""
    translated = len(named_columns(cells[:1000]))
    known = max(len(columns_by_order(cells)), header_score(cells), translated * (translated > 1))
    return known or int(_could_be_headings(cells))


def find_layout(
    header: Row,
    *,
    currency: str,
    shop_url: str = "",
    questions: Questions | None = None,
    rows: Callable[[], Iterable[Row]] = tuple,
) -> Layout:
    """`rows` reads the file's body. Raises `UnreadableFile`, also while a column is in question."""
    headings, questions = header[1], questions or Questions()
    samples = ColumnSamples(headings, rows)
    kind, export = _recognise(headings, samples)
    found = candidate_columns(header, currency, export)
    if len(found) < 2 and not _could_be_headings(headings):
        find_columns(header, currency)  # explains the missing header
    column_questions = ColumnQuestions(header, found, samples, questions)
    if kind is Layout:
        column_questions.review_spreadsheet()
    elif kind is WooCommerceExport:
        column_questions.review_woocommerce()
    labels = LABELS | WOOCOMMERCE_LABELS if kind in {Layout, WooCommerceExport} else LABELS
    columns = column_questions.ask(labels, currency=currency)
    if kind is Layout and columns.keys() & WOOCOMMERCE_LABELS:
        kind, columns = WooCommerceExport, attribute_columns(headings) | columns
    if questions.unanswered() or len(columns) < 2 or (kind is Layout and "sku" not in columns):
        find_columns(header, currency, export)  # may give a more exact reason
        raise UnreadableFile("Choose the SKU's column, and the others to import.", row=header[0])
    layout = kind(columns, shop_url=shop_url)
    layout.questions = questions
    if isinstance(layout, WooCommerceExport):
        layout.find_parents(cells for _, cells in rows())
    return layout


def _could_be_headings(cells: list[str]) -> bool:
    filled = list(filter(None, cells[:1000]))
    return len(filled) > 1 and not any(cell[0].isdigit() for cell in filled)


def _recognise(headings: list[str], samples: ColumnSamples) -> tuple[type[Layout], dict[str, int]]:
    if columns := shopify_columns(headings):
        return ShopifyExport, columns
    if columns := woocommerce_columns(headings, samples):
        return WooCommerceExport, columns
    return Layout, {}
