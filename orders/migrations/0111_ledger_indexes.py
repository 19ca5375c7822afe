"""Index the ledger's sources, backfill capture times, and re-import recent payouts."""

from __future__ import annotations

from typing import Any

from django.contrib.postgres.operations import AddIndexConcurrently
from django.db import migrations, models
from django.db.models import Q

BATCH_SIZE = 2_000
NEXT_ORDERS = "SELECT order_id FROM orders_order WHERE order_id > %s ORDER BY order_id LIMIT %s"
DATE_CAPTURES = """
UPDATE orders_order SET captured_at = coalesce(
    (SELECT min(settled_at) FROM orders_operation
     WHERE order_id = orders_order.order_id AND type = 'capture' AND status = 'succeeded'),
    (SELECT min(attempted_at) FROM audit_mutationattempt
     WHERE order_id = orders_order.order_id AND order_id <> ''
       AND mutation_type = 'external_capture' AND handler_response ->> 'known_before' = '0')
)
WHERE order_id = ANY(%s) AND amount_captured > 0 AND captured_at IS NULL
  AND (SELECT capture FROM orders_checkoutsession WHERE id = checkout_id) = 'manual'
"""
# Earlier releases left a failed or manual payout out of the payout that included it.
READ_PAYOUTS_AGAIN = """
UPDATE orders_balancetransaction SET payout = ''
WHERE merchant_id = %s AND made_at > now() - interval '29 days'
  AND kind = 'payout' AND payout = source
"""


def backfill(apps: Any, schema_editor: Any) -> None:
    with schema_editor.connection.cursor() as cursor:
        last = ""
        while ids := [row[0] for row in cursor.execute(NEXT_ORDERS, [last, BATCH_SIZE])]:
            cursor.execute(DATE_CAPTURES, [ids])
            last = ids[-1]
        cursor.execute("SELECT DISTINCT merchant_id FROM orders_balancereading")
        for merchant in cursor.fetchall():
            cursor.execute(READ_PAYOUTS_AGAIN, merchant)


INDEXES = {
    "order": [
        models.Index(
            fields=["merchant", "captured_at"],
            condition=Q(captured_at__isnull=False),
            name="orders_by_capture_time",
        ),
        models.Index(
            fields=["merchant", "created_at"],
            include=["currency", "payment_handler", "amount_total"],
            condition=Q(payment_status="authorized"),
            name="authorised_amounts",
        ),
    ],
    "operation": [
        models.Index(
            fields=["merchant", "submitted_at"],
            condition=Q(type="refund", status="succeeded"),
            name="refunds_by_time",
        ),
        models.Index(
            fields=["merchant", "reversed_at"],
            condition=Q(reversed_at__isnull=False),
            name="refunds_by_reversal_time",
        ),
    ],
    "balancetransaction": [
        models.Index(fields=["payment"], condition=~Q(payment=""), name="balance_by_payment"),
    ],
}


class Migration(migrations.Migration):
    atomic = False
    dependencies = [("orders", "0110_daily_rollups")]
    operations = [
        migrations.RunPython(backfill, migrations.RunPython.noop),
        *(
            AddIndexConcurrently(model, index)
            for model, indexes in INDEXES.items()
            for index in indexes
        ),
    ]
