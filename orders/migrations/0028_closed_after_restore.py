"""Let a merchant's payments be paused after a restore, until they are reconciled."""

from __future__ import annotations

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("orders", "0027_names_of_lost_operations")]
    operations = [
        migrations.AddField(
            model_name="merchant",
            name=name,
            field=models.DateTimeField(blank=True, null=True),
        )
        for name in ("restored_since", "compared_until", "closed_at")
    ]
