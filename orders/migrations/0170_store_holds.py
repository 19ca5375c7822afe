"""Store the shipping holds last sent for each store order."""

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("orders", "0169_removed_items")]

    operations = [
        migrations.AddField(
            model_name="storeorder", name="holds", field=models.JSONField(null=True)
        ),
    ]
