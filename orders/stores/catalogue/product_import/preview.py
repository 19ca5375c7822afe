"""Compare a product file with the catalogue, without writing anything."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import datetime
from functools import partial
from typing import Any
from zoneinfo import ZoneInfo

from django.db.models import QuerySet
from django.utils import timezone

from orders.base.spreadsheets.spreadsheet import Problem, UnreadableFile
from orders.models import Merchant, Product
from orders.search.merchant_scope import is_among
from orders.stores.catalogue.imported_values import comparable
from orders.stores.catalogue.price_changes import NO_SALE
from orders.stores.catalogue.product_import.changed_here import (
    ChangedHere,
    imported_values,
    with_related,
)
from orders.stores.catalogue.product_import.columns import excerpt
from orders.stores.catalogue.product_import.gift_cards import decide_gift_card
from orders.stores.catalogue.product_import.imported_sales import ImportedSales
from orders.stores.catalogue.product_import.layout import clean_shop_url
from orders.stores.catalogue.product_import.product_file import ProductFile, Progress, read_products
from orders.stores.catalogue.product_import.questions import Question, Questions
from orders.stores.catalogue.product_import.row_notes import RowNotes
from orders.stores.catalogue.product_import.row_values import FIELDS
from orders.stores.catalogue.product_import.spool import SpooledList
from orders.stores.catalogue.product_import.stored_products import stored_products
from orders.stores.catalogue.product_import.unlisted import resolve_unlisted
from orders.stores.catalogue.product_import.zero_prices import decide_zero_price
from orders.stores.catalogue.sales import SALE_FIELDS
from orders.stores.catalogue.shop_formats.woocommerce_updates import update_variations
from orders.stores.catalogue.tax_warnings import rated_classes

BATCH_SIZE = 1000
MAX_ERRORS = 100
PRODUCT_FIELDS = (
    *("sku", "name", "unit_amount", "stock", "description", "image_url", "is_active"),
    *("requires_shipping", "taxable", "group", "options", "category", "url", "brand", "gtin"),
    *("tax_class", "tags"),
    *SALE_FIELDS,
    *("shop_sku", "shop_variant", "always_in_stock", "is_hidden", "awaits_count"),
    *("imported_values", "test_sold"),
)


@dataclass(slots=True, kw_only=True)
class ImportReport:
    """The effect of a file. `errors` has the first of `error_count`; with any, nothing is written.

    `writes` has the SKU and the differing values of each new or changed product, in SKU order.
    Under `before` are the stored values that it relies on, or None for a new product. An unchanged
    product is among them if the file agrees with a change that was made here.

    If invalid rows are skipped, `skipped` has the first of their `skipped_error_count` errors.
    """

    new: int = 0
    changed: int = 0
    unchanged: int = 0
    withdrawn: int = 0  # the changed products that have no row
    notes: list[str] = field(default_factory=list)
    errors: list[Problem] = field(default_factory=list)
    error_count: int = 0
    skipped: list[Problem] = field(default_factory=list)
    skipped_error_count: int = 0
    skipped_rows: int = 0
    can_skip: bool = False  # whether a file with errors also has valid rows
    questions: list[Question] = field(default_factory=list)
    writes: Sequence[dict[str, Any]] = field(default_factory=list, repr=False)


def preview_import(
    *,
    merchant: Merchant,
    content: bytes,
    progress: Progress | None = None,
    now: datetime | None = None,
    shop_url: str = "",
    skip_invalid: bool = False,
    answers: Mapping[str, str] | None = None,
) -> ImportReport:
    """Report what importing a file would do. A bad file gives `errors`, and never an exception.

    `shop_url` gives the products of a shop's export their page URLs. `answers` has the choice for
    each of the report's `questions`, by key; an unanswered question counts as an error.

    Raises:
        ValueError: `shop_url` is not valid.
    """
    progress = progress or (lambda stage, done, total: None)
    questions = Questions(answers)
    now = (now or timezone.now()).astimezone(ZoneInfo(merchant.time_zone))
    try:
        file = read_products(
            content,
            currency=merchant.currency,
            progress=progress,
            now=now,
            shop_url=clean_shop_url(shop_url),
            skip_invalid=skip_invalid,
            questions=questions,
            catalogue=partial(stored_products, merchant),
        )
        file.missing_counts.last_answer = merchant.uncounted_stock
        if file.lacks_attributes:
            update_variations(merchant, file)
        split = frozenset(file.replaced)
        if not (questions.unanswered() or file.is_inventory):
            resolve_unlisted(merchant, file, questions)
        report = _Comparison(merchant, file, questions, now).run(split, progress)
        report = _with_problems(report, file, skip_invalid=skip_invalid)
    except UnreadableFile as error:
        report = ImportReport(errors=[error.problem], error_count=1)
    if unanswered := questions.unanswered():
        errors = [Problem(None, "", question.text) for question in unanswered]
        report = ImportReport(errors=errors, error_count=len(errors))
    report.questions = list(questions.asked.values())
    if merchant.store_id and not report.errors:
        report.notes.append("A store is connected, so agents do not see the built-in catalogue.")
    return report


def _with_problems(report: ImportReport, file: ProductFile, *, skip_invalid: bool) -> ImportReport:
    problems = file.first_problems()
    can_skip = report.new + report.changed + report.unchanged > report.withdrawn
    if problems and not (skip_invalid and can_skip):
        return ImportReport(
            notes=file.notes,
            errors=problems[:MAX_ERRORS],
            error_count=file.problem_count,
            can_skip=can_skip,
        )
    report.skipped, report.skipped_error_count = problems, file.problem_count
    report.skipped_rows = len(file.invalid_rows)
    return report


class _Comparison:
    """Also rejects the rows of new products that lack a required value."""

    def __init__(
        self, merchant: Merchant, file: ProductFile, questions: Questions, now: datetime
    ) -> None:
        self._merchant, self._file, self._questions = merchant, file, questions
        self._writes: SpooledList[dict[str, Any]] = SpooledList()
        self._report, self._notes = ImportReport(writes=self._writes), RowNotes()
        self._sales = ImportedSales(file, questions, self._notes, now)
        self._changed_here = ChangedHere(merchant, questions, self._notes, now)
        self._rated, self._empty_cells = rated_classes(merchant), Counter[str]()

    def run(self, split: frozenset[str], progress: Progress) -> ImportReport:
        """`split` are the products that the file itself replaces with variants."""
        file, report = self._file, self._report
        skus, succeeded = sorted([*file.rows, *file.replaced]), set(file.predecessors.values())
        for start in range(0, len(skus), BATCH_SIZE):
            batch = skus[start : start + BATCH_SIZE]
            predecessors = [file.predecessors[sku] for sku in batch if sku in file.predecessors]
            stored = by_sku(products_with(self._merchant.id, sorted(batch + predecessors)))
            for sku in batch:
                own, before = stored.get(sku, {}), stored.get(file.predecessors.get(sku, sku), {})
                if sku in split:
                    self._changed_here.confirm_split(own)
                if sku in file.replaced:
                    _deactivate(report, self._writes, own, has_heir=sku in succeeded)
                elif before or not self._changed_here.stays_deleted(sku):
                    number, values = file.rows[sku]
                    self._add(number, self._completed(number, values, own, before), own)
            progress("Comparing", start + len(batch), len(skus))
        report.notes += [*self._notes.sentences(), *file.notes]
        report.notes += [
            f"Products that keep their {column} because the cell is empty: {count:,}."
            for column, count in self._empty_cells.items()
        ]
        return report

    def _completed(
        self, number: int, values: dict[str, Any], own: dict[str, Any], before: dict[str, Any]
    ) -> dict[str, Any]:
        """`own` is the stored product, and `before` that or the one that the row replaces."""
        file, questions = self._file, self._questions
        if own and before is not own:
            self._changed_here.confirm_takeover(own)
        kept_tags = _kept_tags(file, before)
        given = values.keys() - kept_tags.keys()
        self._sales.complete(number, values, before)
        if "sale_price" in file.labels and before and (before | values)["sale_amount"] is None:
            values, given = values | NO_SALE, given | NO_SALE.keys()  # an empty cell says so
        if number in file.gift_card_rows:
            decide_gift_card(values, questions, last_answer=self._merchant.imported_gift_cards)
            self._notes.add("Gift cards, whose codes Sarvex does not issue", number)
        decide_zero_price(values, before, questions)
        values = ({} if before is own else before) | values | kept_tags
        file.missing_counts.complete(number, values, own, questions, self._notes)
        values |= _lost_options(file, values) if own else {}
        kept = self._changed_here.keep(number, values, before)
        if kept & {"unit_amount", "is_active"}:  # a kept value must not make the product free
            decide_zero_price(values, before, questions)
        if before and values.get("stock", before["stock"]) != before["stock"]:
            values["test_sold"] = 0
        # A stored product that takes over from another starts afresh.
        forgotten = values.keys() & own.get("imported_values", ()) if before is not own else ()
        imported = {name: comparable(values[name]) for name in forgotten}
        return values | {"imported_values": imported | imported_values(values, before, given, kept)}

    def _add(self, number: int, values: dict[str, Any], stored: dict[str, Any]) -> None:
        file = self._file
        if stored:
            if write := _change(self._report, values, stored):
                self._writes.append(write)
            self._empty_cells.update(_kept_columns(file, values, stored))
        elif not (missing := _missing_values(file, number, values)):
            self._report.new += 1
            self._writes.append(values | {"before": None})
        elif values.get("is_active") is False or number in file.optional_rows:
            kind = "Parents and new" if values.get("is_active", True) else "New inactive"
            self._notes.add(f"{kind} products skipped as they lack a name or a price", number)
        else:
            file.reject(*missing)
        for subject in _price_notes(stored | values, self._rated):
            self._notes.add(subject, number)


def _kept_tags(file: ProductFile, stored: dict[str, Any]) -> dict[str, Any]:
    """Without their column, a row's tags are only its type or further categories."""
    return {"tags": stored["tags"]} if stored.get("tags") and "tags" not in file.labels else {}


def _lost_options(file: ProductFile, values: dict[str, Any]) -> dict[str, Any]:
    """The key of a Shopify product without options is its handle alone."""
    is_single = "handle" in file.labels and ":" not in values.get("shop_variant", ":")
    return {"group": "", "options": {}} if is_single and "options" not in values else {}


def _price_notes(product: dict[str, Any], rated: set[str]) -> Iterator[str]:
    """`rated` are the tax classes that have a rate in any region."""
    if not product.get("is_active", True):
        if product.get("unit_amount") == 0:
            yield "Products with a price of 0, which are not for sale"
        return
    if 0 in (product.get("unit_amount"), product.get("sale_amount")):
        yield "Products with a price of 0, which agents can buy for nothing"
    if not product.get("taxable", True):
        return
    if (name := product.get("tax_class")) and name not in rated:
        effect = "are not for sale until it has one" if rated else "need one once you charge tax"
        yield f"Products whose tax class has no rate, which {effect}"
    if name is None and any(rated):
        yield "New products without a tax class, which get the standard rate"


def products_with(merchant_id: str, skus: list[str]) -> QuerySet[Product]:
    """Return the products with these sorted SKUs."""
    # The range keeps the index scan short even while an import makes the statistics stale.
    products = Product.objects.filter(merchant=merchant_id, sku__range=(skus[0], skus[-1]))
    return products.filter(is_among("sku", skus))


def by_sku(products: QuerySet[Product], fields: Sequence[str] = PRODUCT_FIELDS) -> dict[str, Any]:
    return {row["sku"]: row for row in products.values(*fields)}


def _deactivate(
    report: ImportReport,
    writes: SpooledList[dict[str, Any]],
    stored: dict[str, Any],
    *,
    has_heir: bool,
) -> None:
    """A product that is replaced passes its stock on, so that must not change meanwhile."""
    if stored.get("is_active"):
        report.withdrawn += 1
        values = {"is_active": False, "imported_values": {"is_active": False}}
        writes.append(_change(report, values, stored, relies_on=["stock"] if has_heir else []))


def _change(
    report: ImportReport,
    values: dict[str, Any],
    stored: dict[str, Any],
    *,
    relies_on: Sequence[str] = (),
) -> dict[str, Any]:
    """Count a stored product, and return its write. That is empty if nothing differs."""
    write = {name: value for name, value in values.items() if value != stored[name]}
    if names := write.keys() - {"imported_values"}:
        report.changed += 1
        names = with_related([*names, *relies_on, "name"])
    else:
        report.unchanged += 1
    before = {name: comparable(stored[name]) for name in names}
    return write and {"sku": stored["sku"], **write, "before": before}


def _kept_columns(file: ProductFile, values: dict[str, Any], stored: dict[str, Any]) -> list[str]:
    return [
        column
        for column in file.labels
        if (name := FIELDS.get(column, column)) not in values
        and stored.get(name) not in ("", None, {}, [])
    ]


def _missing_values(file: ProductFile, number: int, values: dict[str, Any]) -> list[Problem]:
    problems = []
    for column in ("name", "price"):
        if FIELDS.get(column, column) not in values:
            cause = "the cell is empty" if column in file.labels else f"there is no {column} column"
            message = f"The new product {excerpt(values['sku'])} needs a {column}, but {cause}."
            problems.append(Problem(number, file.labels.get(column, ""), message))
    return problems
