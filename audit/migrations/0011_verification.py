"""Store the progress of the audit log's background verification."""

from __future__ import annotations

from django.db import migrations, models
from django.db.models.functions import Now


class Migration(migrations.Migration):
    dependencies = [("audit", "0010_no_doubled_index_of_handovers")]
    operations = [
        migrations.CreateModel(
            name="Verification",
            fields=[
                (
                    "id",
                    models.BigAutoField(
                        auto_created=True, primary_key=True, serialize=False, verbose_name="ID"
                    ),
                ),
                ("through", models.PositiveBigIntegerField(default=0)),
                ("began_at", models.DateTimeField(db_default=Now())),
                ("whole_at", models.DateTimeField(db_default=Now())),
                ("broken", models.TextField(blank=True, default="")),
            ],
        ),
    ]
