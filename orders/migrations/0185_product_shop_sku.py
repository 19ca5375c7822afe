"""The details that tie a product to a variant in a shop's exports."""

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("orders", "0184_store_order_shipping")]
    operations = [
        *(
            migrations.AddField(
                "product",
                name,
                models.CharField(blank=True, db_default="", default="", max_length=100),
            )
            for name in ("shop_sku", "shop_variant")
        ),
        migrations.AddField(
            "product", "always_in_stock", models.BooleanField(db_default=False, default=False)
        ),
    ]
