"""Record the amount of each 0.4.0 refund by item that was below its items' price.

Otherwise a restocking fee reduces the unassigned amount. A request's refund is left alone: it is
lower because earlier refunds were deducted, and those do count towards its items.
"""

from __future__ import annotations

from django.db import migrations
from django.db.backends.base.schema import BaseDatabaseSchemaEditor
from django.db.migrations.state import StateApps

FEES = """
SELECT order_id, entry ->> 'id', refund.amount
FROM orders_order AS orders, jsonb_array_elements(item_refunds) AS entry, LATERAL (
    SELECT amount FROM orders_operation
    WHERE order_id = orders.order_id AND handler_request -> 'items' ->> 'id' = entry ->> 'id'
    UNION
    SELECT amount FROM orders_externalmovement
    WHERE order_id = orders.order_id AND 'external_' || id = entry ->> 'id'
) AS refund
WHERE item_refunds IS NOT NULL AND NOT entry ? 'paid'
    AND refund.amount < (entry ->> 'shipping_amount')::bigint + (
        SELECT COALESCE(SUM((line ->> 'amount')::bigint), 0)
        FROM jsonb_array_elements(entry -> 'lines') AS line
    )
    AND NOT EXISTS (
        SELECT FROM orders_operation
        WHERE order_id = orders.order_id AND starts_with(idempotency_key, 'sarvex:request:')
            AND handler_request -> 'items' ->> 'id' IN (entry ->> 'id', entry ->> 'replaces')
    )
"""
# One statement for each order, so that it keeps an entry that the running release adds meanwhile.
RECORD = """
UPDATE orders_order SET item_refunds = (
    SELECT COALESCE(jsonb_agg(
        CASE WHEN entry ->> 'id' = %s THEN entry || jsonb_build_object('paid', %s::bigint)
        ELSE entry END ORDER BY position
    ), '[]')
    FROM jsonb_array_elements(item_refunds) WITH ORDINALITY AS entries (entry, position)
) WHERE order_id = %s
"""


def record_fees(apps: StateApps, schema_editor: BaseDatabaseSchemaEditor) -> None:
    with schema_editor.connection.cursor() as cursor:
        cursor.execute(FEES)
        for order_id, entry_id, amount in cursor.fetchall():
            cursor.execute(RECORD, [entry_id, amount, order_id])


class Migration(migrations.Migration):
    atomic = False
    dependencies = [("orders", "0166_batch_parcels")]
    operations = [migrations.RunPython(record_fees, migrations.RunPython.noop)]
