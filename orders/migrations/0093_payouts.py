"""Add beneficiaries and payouts."""

from __future__ import annotations

import django.db.models.deletion
from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("orders", "0092_cards")]
    operations = [
        migrations.CreateModel(
            name="Beneficiary",
            fields=[
                ("id", models.CharField(max_length=40, primary_key=True, serialize=False)),
                (
                    "merchant",
                    models.ForeignKey(
                        db_index=False,
                        on_delete=django.db.models.deletion.PROTECT,
                        related_name="beneficiaries",
                        to="orders.merchant",
                    ),
                ),
                ("handler", models.CharField(max_length=40)),
                ("name", models.CharField(max_length=200)),
                ("destination", models.CharField(blank=True, default="", max_length=255)),
                (
                    "status",
                    models.CharField(
                        choices=[
                            ("pending", "Pending"),
                            ("active", "Active"),
                            ("failed", "Failed"),
                            ("indeterminate", "Indeterminate"),
                        ],
                        default="pending",
                        max_length=20,
                    ),
                ),
                ("created_by", models.CharField(max_length=255)),
                ("created_at", models.DateTimeField()),
                ("updated_at", models.DateTimeField()),
                ("event_sequence", models.PositiveIntegerField(default=0)),
            ],
            options={
                "verbose_name_plural": "beneficiaries",
                "indexes": [models.Index(fields=["merchant", "-id"], name="beneficiaries_by_time")],
            },
        ),
        migrations.CreateModel(
            name="Payout",
            fields=[
                ("id", models.CharField(max_length=40, primary_key=True, serialize=False)),
                (
                    "merchant",
                    models.ForeignKey(
                        db_index=False,
                        on_delete=django.db.models.deletion.PROTECT,
                        related_name="payouts",
                        to="orders.merchant",
                    ),
                ),
                (
                    "mandate",
                    models.ForeignKey(
                        on_delete=django.db.models.deletion.PROTECT,
                        related_name="payouts",
                        to="orders.mandate",
                    ),
                ),
                (
                    "beneficiary",
                    models.ForeignKey(
                        on_delete=django.db.models.deletion.PROTECT,
                        related_name="payouts",
                        to="orders.beneficiary",
                    ),
                ),
                ("amount", models.BigIntegerField()),
                ("amount_returned", models.BigIntegerField(default=0)),
                ("currency", models.CharField(max_length=3)),
                ("reference", models.CharField(max_length=255)),
                (
                    "status",
                    models.CharField(
                        choices=[
                            ("pending", "Pending"),
                            ("paid", "Paid"),
                            ("failed", "Failed"),
                            ("cancelled", "Cancelled"),
                            ("indeterminate", "Indeterminate"),
                        ],
                        default="pending",
                        max_length=20,
                    ),
                ),
                ("created_by", models.CharField(max_length=255)),
                ("created_at", models.DateTimeField()),
                ("updated_at", models.DateTimeField()),
                ("event_sequence", models.PositiveIntegerField(default=0)),
            ],
            options={
                "indexes": [models.Index(fields=["merchant", "-id"], name="payouts_by_time")],
            },
        ),
    ]
