"""Add the setting that captures an order when its store ships it."""

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("orders", "0219_store_lines")]

    operations = [
        migrations.AddField(
            "store", "captures_shipped", models.BooleanField(db_default=False, default=False)
        )
    ]
