"""Let a product be for sale without being listed."""

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("orders", "0190_backfill_product_words")]

    operations = [
        migrations.AddField(
            "product", "is_hidden", models.BooleanField(db_default=False, default=False)
        ),
    ]
