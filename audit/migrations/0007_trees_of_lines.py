"""Add a Merkle root to new links, so that a single entry can be proven."""

from __future__ import annotations

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("audit", "0006_signed_links")]
    operations = [
        migrations.AddField(
            model_name="link",
            name="root",
            field=models.CharField(blank=True, db_default="", default="", max_length=64),
        ),
    ]
