"""Store the custom order statuses that count as shipped."""

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("orders", "0182_store_keys")]

    operations = [
        migrations.AddField(
            model_name="store", name="shipped_statuses", field=models.JSONField(null=True)
        ),
    ]
