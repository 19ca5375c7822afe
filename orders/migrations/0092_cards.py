"""Add virtual cards."""

from __future__ import annotations

import django.db.models.deletion
from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("orders", "0091_mandates")]
    operations = [
        migrations.CreateModel(
            name="Card",
            fields=[
                ("id", models.CharField(max_length=40, primary_key=True, serialize=False)),
                (
                    "merchant",
                    models.ForeignKey(
                        db_index=False,
                        on_delete=django.db.models.deletion.PROTECT,
                        related_name="cards",
                        to="orders.merchant",
                    ),
                ),
                (
                    "mandate",
                    models.ForeignKey(
                        on_delete=django.db.models.deletion.PROTECT,
                        related_name="cards",
                        to="orders.mandate",
                    ),
                ),
                ("handler", models.CharField(max_length=40)),
                ("cardholder", models.CharField(max_length=255)),
                ("currency", models.CharField(max_length=3)),
                (
                    "status",
                    models.CharField(
                        choices=[
                            ("pending", "Pending"),
                            ("active", "Active"),
                            ("frozen", "Frozen"),
                            ("closed", "Closed"),
                            ("expired", "Expired"),
                            ("failed", "Failed"),
                            ("freeze_pending", "Freeze Pending"),
                            ("unfreeze_pending", "Unfreeze Pending"),
                            ("close_pending", "Close Pending"),
                            ("indeterminate", "Indeterminate"),
                        ],
                        default="pending",
                        max_length=20,
                    ),
                ),
                ("reference", models.CharField(blank=True, default="", max_length=255)),
                ("brand", models.CharField(blank=True, default="", max_length=40)),
                ("last4", models.CharField(blank=True, default="", max_length=4)),
                ("exp_month", models.PositiveSmallIntegerField(null=True)),
                ("exp_year", models.PositiveSmallIntegerField(null=True)),
                ("created_by", models.CharField(max_length=255)),
                ("created_at", models.DateTimeField()),
                ("updated_at", models.DateTimeField()),
                ("event_sequence", models.PositiveIntegerField(default=0)),
            ],
            options={
                "permissions": [("freeze_card", "Can freeze and close cards")],
                "indexes": [models.Index(fields=["merchant", "-id"], name="cards_by_time")],
            },
        ),
    ]
