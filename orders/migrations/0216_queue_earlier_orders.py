"""Queue the existing orders, which workers then book. Each batch is its own transaction."""

from __future__ import annotations

from typing import Any

from django.db import migrations

QUEUE = """
WITH batch AS (
    SELECT order_id, merchant_id FROM orders_order WHERE order_id > %s ORDER BY order_id LIMIT 5000
), queued AS (
    INSERT INTO orders_unbookedorder (order_id, merchant_id, changed_at, is_opening)
    SELECT order_id, merchant_id, now(), true FROM batch
    WHERE NOT EXISTS (SELECT FROM orders_journalrow WHERE order_id = batch.order_id)
    ON CONFLICT (order_id) DO UPDATE SET changed_at = now(), is_opening = true
)
SELECT max(order_id) FROM batch
"""


def queue(apps: Any, schema_editor: Any) -> None:
    with schema_editor.connection.cursor() as cursor:
        last: str | None = ""
        while last is not None:
            cursor.execute(QUEUE, [last])
            [last] = cursor.fetchone()


class Migration(migrations.Migration):
    atomic = False
    dependencies = [("orders", "0215_queue_external_movements")]
    operations = [
        migrations.RunSQL(
            "DROP INDEX CONCURRENTLY IF EXISTS orders_unbookedorder_order_id_511175ee_like",
            migrations.RunSQL.noop,
        ),
        migrations.RunPython(queue, migrations.RunPython.noop),
    ]
