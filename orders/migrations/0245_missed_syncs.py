"""Sync the open orders that releases before 0.5.0 left without a hold or a refund request.

SQL cannot tell which holds an order has, so this selects every order that could have one. A sync
changes nothing in a copy that is up to date. A former store counts only while it is reconciled,
because it may have been shut down. Each batch is its own transaction.
"""

from __future__ import annotations

from typing import Any

from django.db import migrations

BATCH_SIZE = 5000
WAKE = """
WITH batch AS (
    SELECT order_id FROM orders_storeorder WHERE order_id > %s ORDER BY order_id LIMIT %s
), woken AS (
    UPDATE orders_storeorder AS stored SET due_at = now()
    FROM batch JOIN orders_order AS o USING (order_id)
    JOIN orders_checkoutsession AS checkout ON checkout.id = o.checkout_id
    JOIN orders_merchant AS merchant ON merchant.id = o.merchant_id
    WHERE stored.order_id = batch.order_id AND stored.due_at IS NULL
        AND stored.created_at >= now() - interval '180 days'
        AND o.status IN ('created', 'confirmed')
        AND (merchant.store_id = stored.store_id OR stored.store_id IN (
            SELECT id FROM orders_store AS store WHERE EXISTS (
                SELECT FROM orders_storeorder AS recent
                WHERE recent.store_id = store.id AND created_at >= now() - interval '30 days')))
        AND CASE stored.state
        WHEN 'differs' THEN stored.shipping_digest = '' AND NOT EXISTS (
            SELECT FROM orders_finding AS finding
            WHERE finding.merchant_id = o.merchant_id AND finding.subject = o.order_id
                AND kind IN ('store_order_differs', 'store_order_missing', 'store_order_rejected')
                AND finding.ended_at IS NULL AND finding.closed_at IS NOT NULL)
        WHEN 'synced' THEN
            num_nonnulls(stored.holds, o.noted_holds, o.store_changes, o.units_to_refund,
                o.item_refunds) > 0
            OR o.amount_refunded + o.amount_refund_pending + o.amount_refunded_offline > 0
            OR o.amount_captured NOT IN (0, o.amount_total)
            OR o.amount_disputed > 0 OR o.charged_twice
            OR o.fraud_warning <> '' OR o.provider_differs <> ''
            OR (merchant.is_live AND NOT o.livemode)
            OR coalesce(o.shipping_address ->> 'line1', '') IN ('', '[erased]')
            OR checkout.pricing -> 'missing_fields' <> '[]'
        END
)
SELECT max(order_id) FROM batch
"""


def wake(apps: Any, schema_editor: Any) -> None:
    with schema_editor.connection.cursor() as cursor:
        last: str | None = ""
        while last is not None:
            cursor.execute(WAKE, [last, BATCH_SIZE])
            [last] = cursor.fetchone()


class Migration(migrations.Migration):
    atomic = False
    dependencies = [("orders", "0244_stripe_keys_once")]
    operations = [migrations.RunPython(wake, migrations.RunPython.noop)]
