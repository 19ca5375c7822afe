"""Mark the stored balance transactions that provably come from a test account."""

from __future__ import annotations

from typing import Any

from django.db import migrations

TRIGGER = """
CREATE OR REPLACE FUNCTION balance_transactions_stand() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    IF TG_OP = 'UPDATE' THEN
        -- Its payout is known days later.
        IF (OLD.payout = '' OR OLD.kind = 'payout' AND OLD.payout = OLD.source)
            AND to_jsonb(NEW) - 'payout' = to_jsonb(OLD) - 'payout' {or_else} THEN
            RETURN NEW;
        END IF;
    END IF;
    RAISE EXCEPTION 'balance_transactions_stand: % on %', TG_OP, TG_TABLE_NAME
        USING ERRCODE = 'integrity_constraint_violation', CONSTRAINT = 'balance_transactions_stand';
END $$;
"""
SETS_MODE = "OR OLD.livemode IS NULL AND to_jsonb(NEW) - 'livemode' = to_jsonb(OLD) - 'livemode'"

MARK = """
UPDATE orders_balancetransaction SET livemode = false
WHERE merchant_id = %(merchant)s AND livemode IS NULL AND
"""
PROOFS = (
    # It belongs to a test payment.
    """payment <> '' AND (handler, payment) IN (
        SELECT payment_handler, payment_reference FROM orders_order
        WHERE merchant_id = %(merchant)s AND NOT livemode)""",
    # It was paid out together with a test transaction.
    """payout <> '' AND (handler, payout) IN (
        SELECT handler, payout FROM orders_balancetransaction
        WHERE merchant_id = %(merchant)s AND NOT livemode)""",
    # One statement stored both, so they were read from one account.
    """(handler, read_at) IN (
        SELECT handler, read_at FROM orders_balancetransaction
        WHERE merchant_id = %(merchant)s AND NOT livemode)""",
)


def backfill(apps: Any, schema_editor: Any) -> None:
    test_orders = apps.get_model("orders", "Order").objects.filter(livemode=False)
    for merchant_id in test_orders.values_list("merchant", flat=True).distinct():
        with schema_editor.connection.cursor() as cursor:
            for proof in PROOFS:
                cursor.execute(MARK + proof, {"merchant": merchant_id})


class Migration(migrations.Migration):
    atomic = False
    dependencies = [("orders", "0136_backfill_modes")]
    operations = [
        migrations.RunSQL(TRIGGER.format(or_else=SETS_MODE), TRIGGER.format(or_else="")),
        migrations.RunPython(backfill, migrations.RunPython.noop),
    ]
