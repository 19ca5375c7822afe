"""Apply a previewed product file in short transactions, so that purchases keep flowing."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import asdict
from datetime import datetime, timedelta
from itertools import batched
from typing import Any

import orjson
from django.db import OperationalError, transaction
from psycopg.errors import DeadlockDetected, LockNotAvailable, QueryCanceled

from audit.record import record
from idempotency.statements import fetch_all, update_rows
from orders.base import storable
from orders.clock import Stopwatch
from orders.core import audit_entries
from orders.models import Merchant, Product, ProductImport
from orders.stores.catalogue.imported_values import differing
from orders.stores.catalogue.product_import.changed_here import with_related
from orders.stores.catalogue.product_import.preview import (
    BATCH_SIZE,
    PRODUCT_FIELDS,
    ImportReport,
    by_sku,
    preview_import,
    products_with,
)
from orders.stores.catalogue.product_import.product_file import Progress
from orders.stores.catalogue.product_import.questions import MAX_DETAILS
from orders.stores.catalogue.product_import.stored_batches import (
    batch_reader,
    save_with_batches,
    stored_writes,
)

IMPORT_RETENTION = timedelta(days=1)
ANSWER_FIELDS = {"stock": "uncounted_stock", "gift_cards": "imported_gift_cards"}
DEFAULTS = {
    field.name: field.get_default()
    for field in Product._meta.fields
    if field.name in PRODUCT_FIELDS
}

_BUSY = (QueryCanceled, LockNotAvailable, DeadlockDetected)
_COLUMNS = [f'"{name}"' for name in PRODUCT_FIELDS]
# One JSON parameter: building the same statement with `bulk_create` takes longer than running it.
_CREATE = f"""
    INSERT INTO orders_product (merchant_id, {", ".join(_COLUMNS)})
    SELECT %s, {", ".join(_COLUMNS)}
    FROM json_populate_recordset(NULL::orders_product, %s::json)
    ON CONFLICT ON CONSTRAINT one_product_per_sku DO NOTHING RETURNING sku
"""  # noqa: S608 (the names are constants)


def import_products(
    *,
    merchant: Merchant,
    content: bytes,
    actor: str,
    now: datetime,
    file_name: str = "",
    dry_run: bool = False,
    progress: Progress | None = None,
    shop_url: str = "",
    skip_invalid: bool = False,
    answers: Mapping[str, str] | None = None,
) -> ImportReport:
    """Preview a file, and apply it unless it has errors. Call it outside a transaction."""
    report = preview_import(
        merchant=merchant,
        content=content,
        progress=progress,
        now=now,
        shop_url=shop_url,
        skip_invalid=skip_invalid,
        answers=answers,
    )
    if not dry_run:
        apply_report(
            report, merchant=merchant, file_name=file_name, actor=actor, now=now, progress=progress
        )
    return report


def apply_report(
    report: ImportReport,
    *,
    merchant: Merchant,
    file_name: str,
    actor: str,
    now: datetime,
    progress: Progress | None = None,
) -> None:
    """Apply a preview at once, unless it has errors. Add the outcome to its notes."""
    if report.writes:
        saved = save_import(report, merchant=merchant, file_name=file_name, actor=actor, now=now)
        report.notes += outdated_notes(apply_import(saved, actor=actor, now=now, progress=progress))
    if not report.errors:
        remember_answers(merchant, map(asdict, report.questions))


def remember_answers(merchant: Merchant, questions: Iterable[Mapping[str, Any]]) -> None:
    """Make the answers about stock and gift cards the defaults. The others are about one file."""
    for question in questions:
        if question.get("is_remembered"):
            field = ANSWER_FIELDS[question["key"]]
            setattr(merchant, field, question["answer"])
            merchant.save(update_fields=[field])


def save_import(
    report: ImportReport,
    *,
    merchant: Merchant,
    file_name: str,
    actor: str,
    now: datetime,
    content: bytes = b"",
    options: dict[str, Any] | None = None,
) -> ProductImport:
    """Store a preview for `apply_import`, and delete the merchant's old ones.

    `content` and `options` are the preview's arguments, to repeat it with other answers, or once
    its products have changed.
    """
    merchant.product_imports.filter(created_at__lt=now - IMPORT_RETENTION).delete()
    product_import = ProductImport(
        merchant=merchant,
        actor=actor,
        file_name=storable.text(file_name, max_length=255),
        summary={
            "new": report.new,
            "changed": report.changed,
            "unchanged": report.unchanged,
            "notes": report.notes,
            "skipped": [str(problem) for problem in report.skipped],
            "skipped_error_count": report.skipped_error_count,
            "skipped_rows": report.skipped_rows,
            "withdrawn": report.withdrawn,
            "errors": [str(problem) for problem in report.errors],
            "error_count": report.error_count,
            "can_skip": report.can_skip,
            # A JSON column does not keep the order of an object's keys.
            "questions": [
                asdict(question) | {"choices": list(question.choices.items())}
                for question in report.questions
            ],
            "options": options or {},
            "outdated": [],
        },
        total=len(report.writes),
        created_at=now,
    )
    save_with_batches(product_import, report.writes, size=BATCH_SIZE, content=content)
    return product_import


def outdated_notes(product_import: ProductImport) -> list[str]:
    """Name the products that changed between the preview and their batch."""
    if not (skus := product_import.summary["outdated"]):
        return []
    return [
        (
            "Some products changed during the import, and keep those changes. Import the file again"
            f" to review them: {', '.join(skus)}."
        )
    ]


def outdated_skus(product_import: ProductImport) -> Iterator[str]:
    """Yield the products that have changed since the preview. It needs the import locked."""
    for batch in batched(stored_writes(product_import), BATCH_SIZE, strict=False):
        products = products_with(product_import.merchant_id, [write["sku"] for write in batch])
        stored = by_sku(products, ["sku", *_relied_on(batch)])
        yield from (write["sku"] for write in batch if _outdated(write, stored.get(write["sku"])))


def apply_import(
    product_import: ProductImport,
    *,
    actor: str,
    now: datetime,
    time_limit: timedelta | None = None,
    progress: Progress | None = None,
) -> ProductImport:
    """Write batches until the import finishes or `time_limit` has passed; return its new state.

    The position commits with each batch. Writing a batch twice would put sold stock back.
    A batch that times out on a busy database is retried in smaller parts.
    """
    next_batch = batch_reader(product_import)
    stopwatch, size = Stopwatch.now(), BATCH_SIZE
    while True:
        try:
            current = _advance(product_import, next_batch, size=size, actor=actor, now=now)
        except OperationalError as error:
            size //= 5
            if not size or not isinstance(error.__cause__, _BUSY):
                raise
            continue
        if progress:
            progress("Writing", current.done, current.total)
        if current.finished_at or (time_limit is not None and stopwatch.ago() >= time_limit):
            return current


@transaction.atomic(durable=True)
def _advance(
    product_import: ProductImport,
    next_batch: Callable[[int], list[dict[str, Any]]],
    *,
    size: int,
    actor: str,
    now: datetime,
) -> ProductImport:
    imports = ProductImport.objects.filter(id=product_import.id)
    current = imports.select_for_update().defer("rows").get()
    if current.finished_at:
        return current
    batch = next_batch(current.done)[:size]
    if outdated := batch and _apply_batch(current, batch, actor=actor, now=now):
        skus = [*current.summary["outdated"], *outdated]
        current.summary["outdated"] = skus[:MAX_DETAILS]
        current.save(update_fields=["summary"])
    current.done += len(batch)
    if current.done == current.total:
        current.finished_at = now
        imports.update(rows=b"")
    current.save(update_fields=["done", "finished_at"])
    return current


def _apply_batch(
    product_import: ProductImport, batch: list[dict[str, Any]], *, actor: str, now: datetime
) -> list[str]:
    """Write a batch, except over changes since the preview. Return the SKUs that had any.

    The products are locked in SKU order, as purchases do.
    """
    merchant_id = product_import.merchant_id
    products = products_with(merchant_id, [write["sku"] for write in batch])
    names = {"sku", "imported_values", *_relied_on(batch)}.union(*batch)
    fields = ["id", *(name for name in PRODUCT_FIELDS if name in names)]
    stored = by_sku(products.select_for_update(no_key=True).order_by("sku"), fields)
    outdated = {write["sku"]: _outdated(write, stored.get(write["sku"])) for write in batch}
    merged = [
        _merged(write, stored[sku], outdated[sku])
        for write in batch
        if (sku := write["sku"]) in stored
    ]
    updated = update_rows(Product, merged) if merged else 0
    new = [
        DEFAULTS | write
        for write in batch
        if not (write["sku"] in stored or outdated[write["sku"]])
    ]
    created = fetch_all(_CREATE, [merchant_id, orjson.dumps(new).decode()]) if new else []
    facts = {
        "import_id": str(product_import.id),
        "file_name": product_import.file_name,
        "first_sku": batch[0]["sku"],
        "last_sku": batch[-1]["sku"],
        "created": len(created),
        "updated": updated,
    }
    audit_entry = audit_entries.change_entry
    record(
        [audit_entry("import_products", actor=actor, now=now, facts=facts, merchant_id=merchant_id)]
    )
    # Another request may have just created a product.
    written = stored.keys() | {sku for (sku,) in created}
    return [sku for sku, names in outdated.items() if names or sku not in written]


def _relied_on(batch: Iterable[dict[str, Any]]) -> set[str]:
    return {name for write in batch for name in write["before"] or ()}


def _outdated(write: dict[str, Any], stored: dict[str, Any] | None) -> set[str]:
    """Return the fields that have changed since the preview: all, if the product came or went."""
    if bool(stored) != (write["before"] is not None):
        return set(PRODUCT_FIELDS)
    return with_related(differing(stored, write["before"])) if stored else set()


def _merged(write: dict[str, Any], stored: dict[str, Any], kept: set[str]) -> dict[str, Any]:
    imported = write.get("imported_values", {})
    imported = stored["imported_values"] | {name: imported[name] for name in imported.keys() - kept}
    written = {name: write[name] for name in write.keys() & stored.keys() - kept}
    return stored | written | {"imported_values": imported}
