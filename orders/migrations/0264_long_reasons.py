"""Let a request hold the reasons of several complaints."""

from __future__ import annotations

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("orders", "0263_buyer_notes")]
    operations = [
        migrations.AddField(
            model_name="orderrequest",
            name="long_reason",
            field=models.TextField(blank=True, db_default="", default=""),
        )
    ]
