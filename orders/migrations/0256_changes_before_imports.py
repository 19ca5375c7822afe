"""Fill `Product.imported_values`, so that the first import after the upgrade undoes nothing.

Earlier imports did not record their values. The audit log shows the edits that still stand. The
stock of a product that has ever sold is unknown, which differs from every count.

It is repeatable, and commits one batch at a time.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from datetime import UTC, datetime
from typing import Any

import orjson
from django.db import migrations

BATCH_SIZE = 1000
TIMES = ("sale_starts_at", "sale_ends_at")
# Locks in the order of SKUs, as purchases do.
FILL = """
UPDATE orders_product SET imported_values = filled.value FROM (
    SELECT id, value FROM orders_product JOIN jsonb_each(%s::jsonb) ON sku = key COLLATE "C"
    WHERE merchant_id = %s AND imported_values = '{"stock": "unknown"}'
    ORDER BY sku FOR NO KEY UPDATE
) AS filled WHERE orders_product.id = filled.id
"""


def _pages(rows: Any, key: str, *names: str) -> Iterator[list[dict[str, Any]]]:
    rows = rows.order_by(key).values(key, *names)
    page = list(rows[:BATCH_SIZE])
    while page:
        yield page
        page = list(rows.filter(**{f"{key}__gt": page[-1][key]})[:BATCH_SIZE])


def _comparable(name: str, value: Any) -> Any:
    if name not in TIMES or value is None:
        return value
    moment = datetime.fromisoformat(value) if isinstance(value, str) else value
    return moment.astimezone(UTC).isoformat()


def _edits(apps: Any, merchant_id: str) -> dict[str, dict[str, tuple[Any, Any]]]:
    """Return each SKU's edited fields, with the values around their last run of edits."""
    entries = apps.get_model("audit", "MutationAttempt").objects.filter(
        merchant_id=merchant_id, mutation_type="update_product", handler_response__has_key="after"
    )
    edits: dict[str, dict[str, tuple[Any, Any]]] = defaultdict(dict)
    for page in _pages(entries, "mutation_id", "handler_response"):
        for facts in (entry["handler_response"] for entry in page):
            for name, after in facts["after"].items():
                before = _comparable(name, facts["before"][name])
                first, last = edits[facts["sku"]].get(name, (before, before))
                edits[facts["sku"]][name] = (
                    first if last == before else before,
                    _comparable(name, after),
                )
    return edits


def _sold(apps: Any, merchant_ids: list[str]) -> set[tuple[str, str | None]]:
    """Return the merchant and SKU of each item that was bought, or sent in an exchange."""
    orders = apps.get_model("orders", "Order").objects.filter(merchant_id__in=merchant_ids)
    sold = set()
    for page in _pages(orders, "id", "merchant_id", "line_items", "parcels"):
        for order in page:
            sent = (line for parcel in order["parcels"] or () for line in parcel["line_items"])
            items = [*order["line_items"], *(line.get("substitute") or {} for line in sent)]
            sold.update((order["merchant_id"], item.get("sku")) for item in items)
    return sold


def fill(apps: Any, schema_editor: Any) -> None:
    products = apps.get_model("orders", "Product").objects.filter(
        imported_values={"stock": "unknown"}
    )
    merchant_ids = list(products.values_list("merchant_id", flat=True).distinct())
    sold = _sold(apps, merchant_ids)
    for merchant_id in merchant_ids:
        edits = _edits(apps, merchant_id)
        names = {"stock"}.union(*edits.values())
        for page in _pages(products.filter(merchant_id=merchant_id), "sku", *names):
            filled = {}
            for product in page:
                sku, stock = product["sku"], product["stock"]
                filled[sku] = {"stock": stock} | {
                    name: first
                    for name, (first, last) in edits.get(sku, {}).items()
                    if _comparable(name, product[name]) == last
                }
                if (merchant_id, sku) in sold and stock is not None:
                    filled[sku]["stock"] = "unknown"
            with schema_editor.connection.cursor() as cursor:
                cursor.execute(FILL, [orjson.dumps(filled).decode(), merchant_id])


class Migration(migrations.Migration):
    atomic = False

    dependencies = [("orders", "0255_orders_by_update")]

    operations = [migrations.RunPython(fill, migrations.RunPython.noop)]
