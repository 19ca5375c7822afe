"""Store when a dispute withdrew the funds."""

from __future__ import annotations

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("orders", "0114_refund_search_indexes")]
    operations = [
        migrations.AddField("externalmovement", "withdrawn_at", models.DateTimeField(null=True)),
    ]
