"""Add remote stores."""

from __future__ import annotations

from django.db import migrations, models
from django.db.models.functions import Now


class Migration(migrations.Migration):
    dependencies = [("orders", "0098_no_doubled_spending_indexes")]
    operations = [
        migrations.CreateModel(
            name="Store",
            fields=[
                ("id", models.BigAutoField(primary_key=True, serialize=False)),
                ("kind", models.CharField(max_length=40)),
                ("url", models.CharField(max_length=2000)),
                ("sealed", models.JSONField(default=dict)),
                ("failures", models.PositiveIntegerField(default=0)),
                ("failing_since", models.DateTimeField(null=True)),
                ("paused_until", models.DateTimeField(null=True)),
                ("last_error", models.TextField(blank=True, default="")),
                ("poll_cursor", models.TextField(blank=True, default="")),
                ("poll_due_at", models.DateTimeField(db_default=Now())),
                ("reconciled_at", models.DateTimeField(null=True)),
                ("reconcile_due_at", models.DateTimeField(db_default=Now())),
                ("created_at", models.DateTimeField(db_default=Now())),
                (
                    "merchant",
                    models.ForeignKey(
                        db_index=False,
                        on_delete=models.PROTECT,
                        related_name="stores",
                        to="orders.merchant",
                    ),
                ),
            ],
        ),
        migrations.AddField(
            model_name="merchant",
            name="store",
            field=models.ForeignKey(
                db_index=False,
                editable=False,
                null=True,
                on_delete=models.PROTECT,
                related_name="+",
                to="orders.store",
            ),
        ),
    ]
