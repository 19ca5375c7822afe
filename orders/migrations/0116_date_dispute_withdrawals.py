"""Backfill disputes' withdrawal times from the audit log, before it is pruned."""

from __future__ import annotations

from typing import Any

from django.db import migrations

BATCH_SIZE = 500
NEXT_DISPUTES = """
SELECT id FROM orders_externalmovement WHERE kind = 'dispute' AND id > %s ORDER BY id LIMIT %s
"""
DATE_WITHDRAWALS = """
UPDATE orders_externalmovement dispute SET withdrawn_at = coalesce(
    (SELECT min(entry.attempted_at) FROM audit_mutationattempt entry
     WHERE entry.order_id = dispute.order_id AND entry.order_id <> ''
       AND entry.mutation_type = 'external_dispute' AND entry.to_status IN ('open', 'lost')
       AND entry.handler_response ->> 'reference' = dispute.reference),
    CASE WHEN dispute.status IN ('open', 'lost') THEN dispute.created_at END
)
WHERE dispute.id = ANY(%s) AND dispute.withdrawn_at IS NULL
"""


def backfill(apps: Any, schema_editor: Any) -> None:
    with schema_editor.connection.cursor() as cursor:
        last = 0
        while ids := [row[0] for row in cursor.execute(NEXT_DISPUTES, [last, BATCH_SIZE])]:
            cursor.execute(DATE_WITHDRAWALS, [ids])
            last = ids[-1]


class Migration(migrations.Migration):
    atomic = False
    dependencies = [("orders", "0115_dispute_withdrawal_time")]
    operations = [migrations.RunPython(backfill, migrations.RunPython.noop)]
