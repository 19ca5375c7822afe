"""Store each API key's creator, because audit entries are eventually pruned."""

from __future__ import annotations

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("orders", "0028_closed_after_restore")]
    operations = [
        migrations.AddField(
            model_name="apikey",
            name="created_by",
            field=models.CharField(blank=True, db_default="", default="", max_length=255),
        ),
    ]
