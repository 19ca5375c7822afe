"""Validate constraints, index overcaptures, and scope external references by order and kind."""

from __future__ import annotations

from django.contrib.postgres.operations import AddIndexConcurrently, ValidateConstraint
from django.db import migrations, models
from django.db.models import F, Q

UNIQUE = models.UniqueConstraint(
    fields=["order", "kind", "handler", "reference"], name="one_row_per_movement_of_an_order"
)


class Migration(migrations.Migration):
    atomic = False

    dependencies = [("orders", "0018_what_providers_tell")]

    operations = [
        ValidateConstraint(model_name="order", name="order_amounts_are_in_range"),
        AddIndexConcurrently(
            model_name="order",
            index=models.Index(
                fields=["-created_at", "-id"],
                condition=Q(amount_captured__gt=F("amount_total") + F("amount_refunded")),
                name="orders_captured_beyond_total",
            ),
        ),
        migrations.SeparateDatabaseAndState(
            state_operations=[
                migrations.AddConstraint(model_name="externalmovement", constraint=UNIQUE)
            ],
            database_operations=[
                migrations.RunSQL(
                    "CREATE UNIQUE INDEX CONCURRENTLY one_row_per_movement_of_an_order"
                    " ON orders_externalmovement (order_id, kind, handler, reference)",
                    "DROP INDEX CONCURRENTLY IF EXISTS one_row_per_movement_of_an_order",
                ),
                migrations.RunSQL(
                    "ALTER TABLE orders_externalmovement ADD CONSTRAINT"
                    " one_row_per_movement_of_an_order"
                    " UNIQUE USING INDEX one_row_per_movement_of_an_order",
                    "ALTER TABLE orders_externalmovement DROP CONSTRAINT"
                    " one_row_per_movement_of_an_order",
                ),
            ],
        ),
        migrations.RemoveConstraint(
            model_name="externalmovement", name="one_row_per_external_movement"
        ),
    ]
