"""Backfill the search vectors of checkouts without an order. Orders are indexed later."""

from __future__ import annotations

from typing import Any

from django.db import migrations
from django.db.backends.base.schema import BaseDatabaseSchemaEditor
from django.db.migrations.state import StateApps

from orders.search_words import vector

BATCH_SIZE = 1_000
WRITE = """
UPDATE orders_checkoutsession AS checkout SET search = words.search::tsvector
FROM unnest(%s::text[], %s::text[]) AS words (id, search)
WHERE checkout.id = words.id AND checkout.search IS NULL AND checkout.status <> 'completed'
"""


def index(apps: StateApps, schema_editor: BaseDatabaseSchemaEditor) -> None:
    """Scan the checkouts once, in id order."""
    unpaid = apps.get_model("orders", "CheckoutSession").objects.filter(search=None)
    unpaid = unpaid.exclude(status="completed").order_by("id")
    charges = apps.get_model("orders", "Operation").objects.filter(type="charge").order_by("id")
    last = ""
    while rows := list(unpaid.filter(id__gt=last)[:BATCH_SIZE]):
        last = rows[-1].id
        ids = [row.id for row in rows]
        latest = {charge.checkout_id: charge for charge in charges.filter(checkout__in=ids)}
        with schema_editor.connection.cursor() as cursor:
            cursor.execute(WRITE, [ids, [_words(row, latest.get(row.id)) for row in rows]])


def _words(checkout: Any, charge: Any | None) -> str:
    buyer = (charge and charge.handler_request.get("buyer")) or checkout.buyer
    number = checkout.metadata.get("merchant_order_id")
    goods = [item.get(name) for item in checkout.line_items for name in ("name", "sku")]
    charge_ids = (
        [charge.reference, charge.idempotency_key, charge.planned_order_id] if charge else []
    )
    return vector(
        merchant=checkout.merchant_id,
        texts=[buyer.get("name"), buyer.get("email"), number, *goods],
        ids=[checkout.id, number, *charge_ids],
        raw_terms=[f"${checkout.amount_total}"],
    )


class Migration(migrations.Migration):
    """Each row is locked only for the duration of its batch."""

    atomic = False

    dependencies = [("orders", "0051_search_indexes")]
    operations = [migrations.RunPython(index, migrations.RunPython.noop)]
