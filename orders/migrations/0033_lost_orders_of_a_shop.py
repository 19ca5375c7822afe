"""Record the merchant order of an orphan charge."""

from __future__ import annotations

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("orders", "0032_what_proves_an_absence")]
    operations = [
        migrations.AddField(
            model_name="orphancharge",
            name="shop_order_digits",
            field=models.CharField(blank=True, db_default="", default="", max_length=64),
        ),
    ]
