"""Record each operation's provider account, and its send time by the provider's clock."""

from __future__ import annotations

from django.db import migrations, models
from django.db.models.functions import Now


class Migration(migrations.Migration):
    """Older operations have neither, so an empty look-up alone does not prove them unsent."""

    dependencies = [("orders", "0031_end_access")]
    operations = [
        migrations.CreateModel(
            name="ProviderAccount",
            fields=[
                ("credentials", models.CharField(max_length=64, primary_key=True, serialize=False)),
                ("handler", models.CharField(max_length=40)),
                ("account", models.CharField(max_length=255)),
                ("read_at", models.DateTimeField(db_default=Now())),
            ],
        ),
        migrations.AddField(
            model_name="operation",
            name="credentials",
            field=models.CharField(blank=True, db_default="", default="", max_length=64),
        ),
        migrations.AddField(
            model_name="operation",
            name="provider_sent_at",
            field=models.DateTimeField(null=True),
        ),
        migrations.AddField(
            model_name="operation",
            name="provider_missed_at",
            field=models.DateTimeField(null=True),
        ),
    ]
