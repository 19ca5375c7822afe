"""Store an order's mandate. Locking orders and operations in one migration could deadlock."""

from __future__ import annotations

import django.db.models.deletion
from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("orders", "0096_spending_permissions")]
    operations = [
        migrations.AddField(
            model_name="order",
            name="mandate",
            field=models.ForeignKey(
                db_constraint=False,
                db_index=False,
                null=True,
                on_delete=django.db.models.deletion.PROTECT,
                related_name="orders",
                to="orders.mandate",
            ),
        ),
    ]
