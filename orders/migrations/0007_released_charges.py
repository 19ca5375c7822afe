"""Let a checkout reopen after the provider releases its authorisation."""

from __future__ import annotations

from django.db import migrations

from orders.migrations._lifecycles import forward

RULE, TABLE = "checkouts_move_forward_only", "orders_checkoutsession"
EDGES = [
    ("open", "completing"),
    ("open", "canceled"),
    ("open", "expired"),
    ("completing", "completed"),
    ("completing", "open"),
]
FIXED = ["merchant_id", "currency", "amount_total", "line_items", "capture"]


class Migration(migrations.Migration):
    dependencies = [("orders", "0006_money_verbs")]
    operations = [
        migrations.RunSQL(
            forward(RULE, TABLE, ["open"], [*EDGES, ("completed", "open")], FIXED),
            forward(RULE, TABLE, ["open"], EDGES, FIXED),
        )
    ]
