"""Rollups of payment attempts and retries, for the dashboard."""

from __future__ import annotations

import django.db.models.deletion
from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [
        ("orders", "0111_ledger_indexes"),
    ]

    operations = [
        migrations.CreateModel(
            name="AttemptRollup",
            fields=[
                ("id", models.BigAutoField(primary_key=True, serialize=False)),
                ("begins_at", models.DateTimeField()),
                ("currency", models.CharField(max_length=3)),
                ("succeeded", models.PositiveIntegerField()),
                ("declined", models.PositiveIntegerField()),
                ("retries", models.PositiveIntegerField()),
                ("unfinished", models.JSONField(null=True)),
                (
                    "merchant",
                    models.ForeignKey(
                        db_index=False,
                        on_delete=django.db.models.deletion.CASCADE,
                        related_name="+",
                        to="orders.merchant",
                    ),
                ),
            ],
            options={
                "constraints": [
                    models.UniqueConstraint(
                        fields=("merchant", "begins_at", "currency"),
                        name="one_attempt_rollup_per_period_and_currency",
                    )
                ],
            },
        ),
        migrations.CreateModel(
            name="AttemptRollupCursor",
            fields=[
                ("id", models.BigAutoField(primary_key=True, serialize=False)),
                ("rolled_until", models.DateTimeField()),
                ("retries_since", models.DateTimeField(null=True)),
                (
                    "merchant",
                    models.ForeignKey(
                        db_index=False,
                        on_delete=django.db.models.deletion.CASCADE,
                        related_name="+",
                        to="orders.merchant",
                    ),
                ),
            ],
            options={
                "constraints": [
                    models.UniqueConstraint(
                        fields=("merchant",), name="one_attempt_cursor_per_merchant"
                    )
                ],
            },
        ),
    ]
