"""Let the price of an open store-priced checkout change, and let it hold stock."""

from __future__ import annotations

from django.db import migrations, models

from orders.migrations._lifecycles import forward

RULE, TABLE = "checkouts_move_forward_only", "orders_checkoutsession"
EDGES = [
    ("open", "completing"),
    ("open", "canceled"),
    ("open", "expired"),
    ("completing", "completed"),
    ("completing", "open"),
    ("completed", "open"),
]
FIXED = ["merchant_id", "currency", "capture"]
PRICE_CHANGE = """
    (NEW.amount_total, NEW.line_items, NEW.version)
        IS DISTINCT FROM (OLD.amount_total, OLD.line_items, OLD.version)
    AND NOT (OLD.pricing IS NOT NULL AND OLD.status = 'open' AND NEW.status = 'open'
        AND NEW.version = OLD.version + 1)
"""


class Migration(migrations.Migration):
    dependencies = [("orders", "0100_store_orders")]
    operations = [
        # Django adds this beside the primary key when the previous migration ends. It is empty.
        migrations.RunSQL(
            "-- squawk-ignore require-concurrent-index-deletion\n"
            "DROP INDEX IF EXISTS orders_storeorder_order_id_0780826c_like",
            migrations.RunSQL.noop,
        ),
        migrations.AddField(
            model_name="checkoutsession",
            name="pricing",
            field=models.JSONField(null=True),
        ),
        migrations.AddField(
            model_name="checkoutsession",
            name="version",
            field=models.IntegerField(db_default=0, default=0),
        ),
        migrations.CreateModel(
            name="StockHold",
            fields=[
                ("id", models.BigAutoField(primary_key=True, serialize=False)),
                ("sku", models.CharField(max_length=100)),
                ("quantity", models.PositiveIntegerField()),
                ("taken_at", models.DateTimeField(null=True)),
                (
                    "checkout",
                    models.ForeignKey(
                        db_index=False,
                        on_delete=models.PROTECT,
                        related_name="stock_holds",
                        to="orders.checkoutsession",
                    ),
                ),
                (
                    "merchant",
                    models.ForeignKey(
                        db_constraint=False,
                        db_index=False,
                        on_delete=models.PROTECT,
                        related_name="+",
                        to="orders.merchant",
                    ),
                ),
                (
                    "store",
                    models.ForeignKey(
                        db_constraint=False,
                        db_index=False,
                        null=True,
                        on_delete=models.PROTECT,
                        related_name="stock_holds",
                        to="orders.store",
                    ),
                ),
            ],
            options={
                "indexes": [
                    models.Index(fields=["merchant", "sku", "taken_at"], name="holds_by_sku")
                ],
                "constraints": [
                    models.UniqueConstraint(
                        fields=("checkout", "sku"), name="one_hold_per_checkout_and_sku"
                    )
                ],
            },
        ),
        migrations.RunSQL(
            forward(RULE, TABLE, ["open"], EDGES, FIXED, also_forbidden=PRICE_CHANGE),
            forward(RULE, TABLE, ["open"], EDGES, [*FIXED, "amount_total", "line_items"]),
        ),
    ]
