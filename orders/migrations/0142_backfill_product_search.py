"""Rebuild the search vectors of existing products. Each batch is its own transaction."""

from __future__ import annotations

from typing import Any

from django.db import migrations

BATCH_SIZE = 200
# Locks in the order of SKUs, as purchases do. The trigger replaces the NULL.
REBUILD = """
WITH batch AS (
    SELECT id, merchant_id, sku FROM orders_product WHERE (merchant_id, sku) > (%s, %s)
    ORDER BY merchant_id, sku LIMIT %s FOR NO KEY UPDATE
), rebuilt AS (
    UPDATE orders_product SET search = NULL WHERE id = ANY(ARRAY(SELECT id FROM batch))
)
SELECT merchant_id, sku FROM batch ORDER BY merchant_id DESC, sku DESC LIMIT 1
"""


def backfill(apps: Any, schema_editor: Any) -> None:
    with schema_editor.connection.cursor() as cursor:
        last = ("", "")
        while last:
            cursor.execute(REBUILD, [*last, BATCH_SIZE])
            last = cursor.fetchone()


class Migration(migrations.Migration):
    atomic = False
    dependencies = [("orders", "0141_product_search")]
    operations = [migrations.RunPython(backfill, migrations.RunPython.noop)]
