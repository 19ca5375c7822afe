"""Compare a product file with the catalogue, without writing anything."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field
from typing import Any

from django.db.models import QuerySet

from orders.base.spreadsheet import MAX_FILE_SIZE, Problem, UnreadableFile
from orders.currencies import format_amount
from orders.models import Merchant, Product
from orders.stores.catalogue.columns import excerpt
from orders.stores.catalogue.product_file import FIELDS, ProductFile, Progress, read_products

__all__ = ["MAX_FILE_SIZE", "ImportReport", "Sample", "preview_import"]

BATCH_SIZE = 1000
MAX_ERRORS = 100
MAX_SAMPLES = 5  # each, of new and of changed products
PRODUCT_FIELDS = ("sku", "name", "unit_amount", "stock", "description", "image_url", "is_active")
_COLUMNS = {name: column for column, name in FIELDS.items()}


@dataclass(frozen=True, slots=True, kw_only=True)
class Sample:
    sku: str
    name: str
    is_new: bool
    changes: list[str]


@dataclass(slots=True, kw_only=True)
class ImportReport:
    """The effect of a file. `errors` has the first of `error_count`; with any, nothing is written.

    `writes` has the SKU and the differing values of each new or changed product, in SKU order.
    """

    new: int = 0
    changed: int = 0
    unchanged: int = 0
    samples: list[Sample] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)
    errors: list[Problem] = field(default_factory=list)
    error_count: int = 0
    writes: list[dict[str, Any]] = field(default_factory=list, repr=False)


def preview_import(
    *, merchant: Merchant, content: bytes, progress: Progress | None = None
) -> ImportReport:
    """Report what importing a file would do. A bad file gives `errors`, and never an exception."""
    progress = progress or (lambda stage, done, total: None)
    try:
        file = read_products(content, currency=merchant.currency, progress=progress)
    except UnreadableFile as error:
        return ImportReport(errors=[error.problem], error_count=1)
    report, skus = ImportReport(notes=file.notes), sorted(file.rows)
    empty_cells: Counter[str] = Counter()
    for start in range(0, len(skus), BATCH_SIZE):
        batch = skus[start : start + BATCH_SIZE]
        rows = products_with(merchant.id, batch).values(*PRODUCT_FIELDS)
        stored: dict[str, Any] = {row["sku"]: row for row in rows}
        for sku in batch:
            number, values = file.rows[sku]
            if sku in stored:
                _add_existing(report, values, stored[sku], merchant.currency)
                empty_cells.update(_kept_columns(file, values, stored[sku]))
            else:
                _add_new(report, values, merchant.currency)
                file.problems += _missing_values(file, number, values)
        progress("Comparing", start + len(batch), len(skus))
    if file.problems:
        errors = sorted(file.problems, key=lambda problem: problem.row or 0)
        return ImportReport(notes=file.notes, errors=errors[:MAX_ERRORS], error_count=len(errors))
    report.notes += [
        f"Products that keep their {column} because the cell is empty: {count:,}."
        for column, count in empty_cells.items()
    ]
    if merchant.store_id:
        report.notes.append("A store is connected, so agents do not see the built-in catalogue.")
    return report


def products_with(merchant_id: str, skus: list[str]) -> QuerySet[Product]:
    """Return the products with these sorted SKUs."""
    # The range keeps the index scan short even while an import makes the statistics stale.
    return Product.objects.filter(
        merchant=merchant_id, sku__range=(skus[0], skus[-1]), sku__in=skus
    )


def _add_new(report: ImportReport, values: dict[str, Any], currency: str) -> None:
    report.new += 1
    report.writes.append(values)
    if report.new <= MAX_SAMPLES:
        shown = values | {"stock": values.get("stock")}
        changes = [
            f"{_COLUMNS.get(name, name)} {_display(name, shown[name], currency)}"
            for name in ("unit_amount", "stock", "is_active")
            if name in shown
        ]
        sku, name = values["sku"], values.get("name", "")
        report.samples.append(Sample(sku=sku, name=name, is_new=True, changes=changes))


def _add_existing(
    report: ImportReport, values: dict[str, Any], stored: dict[str, Any], currency: str
) -> None:
    differing = {name: value for name, value in values.items() if value != stored[name]}
    if not differing:
        report.unchanged += 1
        return
    report.changed += 1
    report.writes.append({"sku": stored["sku"]} | differing)
    if report.changed <= MAX_SAMPLES:
        changes = [
            f"{_COLUMNS.get(name, name)} {_display(name, stored[name], currency)}"
            f" → {_display(name, value, currency)}"
            for name, value in differing.items()
        ]
        sku, name = stored["sku"], stored["name"]
        report.samples.append(Sample(sku=sku, name=name, is_new=False, changes=changes))


def _kept_columns(file: ProductFile, values: dict[str, Any], stored: dict[str, Any]) -> list[str]:
    return [
        column
        for column in file.labels
        if (name := FIELDS.get(column, column)) not in values and stored.get(name) not in ("", None)
    ]


def _missing_values(file: ProductFile, number: int, values: dict[str, Any]) -> list[Problem]:
    problems = []
    for column in ("name", "price"):
        if FIELDS.get(column, column) not in values:
            cause = "the cell is empty" if column in file.labels else f"there is no {column} column"
            message = f"The new product {excerpt(values['sku'])} needs a {column}, but {cause}."
            problems.append(Problem(number, file.labels.get(column, ""), message))
    return problems


def _display(name: str, value: Any, currency: str) -> str:
    if name == "unit_amount":
        return format_amount(value, currency)
    if name == "stock":
        return "unlimited" if value is None else f"{value:,}"
    if name == "is_active":
        return "yes" if value else "no"
    return excerpt(value)
