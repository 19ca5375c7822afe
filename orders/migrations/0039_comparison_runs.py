"""Add checkpoints, so that an interrupted reconciliation can resume."""

from __future__ import annotations

import django.db.models.deletion
from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("orders", "0038_findings")]
    operations = [
        migrations.CreateModel(
            name="ComparisonRun",
            fields=[
                ("id", models.BigAutoField(primary_key=True, serialize=False)),
                ("handler", models.CharField(max_length=40)),
                ("begins_at", models.DateTimeField()),
                ("compared_until", models.DateTimeField()),
                ("read", models.PositiveBigIntegerField(default=0)),
                ("ours", models.PositiveBigIntegerField(default=0)),
                ("for_a_person", models.PositiveBigIntegerField(default=0)),
                (
                    "merchant",
                    models.ForeignKey(
                        db_index=False,
                        on_delete=django.db.models.deletion.PROTECT,
                        related_name="comparison_runs",
                        to="orders.merchant",
                    ),
                ),
            ],
            options={
                "constraints": [
                    models.UniqueConstraint(
                        fields=("merchant", "handler", "begins_at"),
                        name="one_unfinished_run_per_day",
                    )
                ],
            },
        ),
    ]
