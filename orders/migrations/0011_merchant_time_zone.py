"""Add the merchant's time zone."""

from __future__ import annotations

from django.db import migrations, models

import orders.models.merchants


class Migration(migrations.Migration):
    dependencies = [("orders", "0010_search")]

    operations = [
        migrations.AddField(
            model_name="merchant",
            name="time_zone",
            field=models.CharField(
                default="UTC",
                max_length=64,
                validators=[orders.models.merchants.validate_time_zone],
            ),
        ),
    ]
