"""Store the subject or content that a key is bound to. It is null in existing rows."""

from __future__ import annotations

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("idempotency", "0004_routes_of_arrivals")]
    operations = [
        migrations.AddField(
            model_name="idempotencyrecord",
            name="bound_to",
            field=models.CharField(max_length=64, null=True),
        )
    ]
