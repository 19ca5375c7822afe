"""Store what the last import gave a product, so that the next can keep later changes."""

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("orders", "0253_find_repaid_and_exchanged")]

    operations = [
        migrations.AddField(
            "product",
            "imported_values",
            models.JSONField(db_default={"stock": "unknown"}, default=dict, editable=False),
        ),
    ]
