"""Record the newest digest that each export endpoint has acknowledged."""

from __future__ import annotations

from django.db import migrations, models
from django.db.models.functions import Now


class Migration(migrations.Migration):
    dependencies = [("audit", "0008_links_by_last_line")]
    operations = [
        migrations.CreateModel(
            name="Handover",
            fields=[
                (
                    "destination",
                    models.CharField(max_length=64, primary_key=True, serialize=False),
                ),
                ("number", models.PositiveBigIntegerField()),
                ("digest", models.CharField(max_length=64)),
                ("handed_over_at", models.DateTimeField(db_default=Now())),
            ],
        ),
    ]
