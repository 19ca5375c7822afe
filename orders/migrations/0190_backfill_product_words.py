"""Index existing products again, and collect their words. Each batch is its own transaction."""

from __future__ import annotations

from importlib import import_module
from typing import Any

from django.db import migrations

vectors = import_module("orders.migrations.0142_backfill_product_search")
ADD_WORDS = """
SELECT max(id),
    add_product_words(merchant_id, array_agg(concat_ws(' ', name, options, brand, category)))
FROM (SELECT * FROM orders_product WHERE id > %s ORDER BY id LIMIT 1000) batch
GROUP BY merchant_id
"""


def backfill(apps: Any, schema_editor: Any) -> None:
    vectors.backfill(apps, schema_editor)
    with schema_editor.connection.cursor() as cursor:
        last: int | None = 0
        while last is not None:
            cursor.execute(ADD_WORDS, [last])
            last = max((product_id for product_id, _ in cursor.fetchall()), default=None)


class Migration(migrations.Migration):
    atomic = False
    dependencies = [("orders", "0189_product_search_terms")]
    operations = [migrations.RunPython(backfill, migrations.RunPython.noop)]
