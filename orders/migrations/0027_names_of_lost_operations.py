"""Let an operation adopt the ids of the lost operation that it recovers."""

from __future__ import annotations

from django.db import migrations, models

from orders.migrations._lifecycles import forward

RULE, TABLE = "operations_move_forward_only", "orders_operation"
BEGINNINGS = ["accepted", "submitting"]
EDGES = [
    ("accepted", "submitting"),
    ("accepted", "cancelled"),
    ("submitting", "succeeded"),
    ("submitting", "failed"),
    ("submitting", "indeterminate"),
    ("indeterminate", "succeeded"),
    ("indeterminate", "failed"),
]
FIXED = [
    "merchant_id",
    "checkout_id",
    "type",
    "handler",
    "handler_key",
    "amount",
    "currency",
    "idempotency_key",
    "handler_request",
    "record_id",
    "generation",
]
NAMES = ["root_id", "planned_order_id"]
KEEP_NAMES = """
CREATE FUNCTION operations_keep_their_names() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    RAISE EXCEPTION 'operations_keep_their_names: the provider knows it by them' USING
        ERRCODE = 'integrity_constraint_violation', CONSTRAINT = 'operations_keep_their_names';
END $$;
CREATE TRIGGER operations_keep_their_names BEFORE UPDATE ON orders_operation FOR EACH ROW
    WHEN ((NEW.root_id, NEW.planned_order_id) IS DISTINCT FROM (OLD.root_id, OLD.planned_order_id)
          AND NOT (OLD.status = 'indeterminate' AND starts_with(OLD.error_code, 'key_taken')))
    EXECUTE FUNCTION operations_keep_their_names();
"""
FORGET_NAMES = """
DROP TRIGGER operations_keep_their_names ON orders_operation;
DROP FUNCTION operations_keep_their_names();
"""


class Migration(migrations.Migration):
    dependencies = [("orders", "0026_orphan_charges")]
    operations = [
        migrations.RunSQL(
            forward(RULE, TABLE, BEGINNINGS, EDGES, FIXED),
            forward(RULE, TABLE, BEGINNINGS, EDGES, [*FIXED, *NAMES]),
        ),
        migrations.RunSQL(KEEP_NAMES, FORGET_NAMES),
        migrations.AddField(
            model_name="externalmovement",
            name="operation_name",
            field=models.CharField(blank=True, db_default="", default="", max_length=64),
        ),
        migrations.AddField(
            model_name="externalmovement",
            name="request_digits",
            field=models.CharField(blank=True, db_default="", default="", max_length=64),
        ),
    ]
