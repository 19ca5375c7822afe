"""Add each merchant's reconciliation cursor."""

from datetime import timedelta

import django.db.models.deletion
from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("orders", "0024_provider_events_due")]

    operations = [
        migrations.CreateModel(
            name="ProviderComparison",
            fields=[
                ("id", models.BigAutoField(primary_key=True, serialize=False)),
                ("handler", models.CharField(max_length=40)),
                ("compared_until", models.DateTimeField()),
                ("step", models.DurationField(default=timedelta(days=1))),
                ("due_at", models.DateTimeField()),
                (
                    "merchant",
                    models.ForeignKey(
                        on_delete=django.db.models.deletion.PROTECT,
                        related_name="comparisons",
                        to="orders.merchant",
                    ),
                ),
            ],
            options={
                "constraints": [
                    models.UniqueConstraint(
                        fields=("merchant", "handler"),
                        name="one_comparison_per_merchant_and_provider",
                    )
                ],
            },
        ),
    ]
