"""Let a reopened checkout remember that its items have shipped."""

from __future__ import annotations

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("orders", "0264_long_reasons")]
    operations = [
        migrations.AddField(
            model_name="checkoutsession",
            name="shipped_order",
            field=models.TextField(blank=True, db_default="", default=""),
        )
    ]
