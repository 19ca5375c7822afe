"""A product's sale price, and when it applies."""

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("orders", "0185_product_shop_sku")]
    operations = [
        migrations.AddField("product", "sale_amount", models.BigIntegerField(null=True)),
        migrations.AddField("product", "sale_starts_at", models.DateTimeField(null=True)),
        migrations.AddField("product", "sale_ends_at", models.DateTimeField(null=True)),
    ]
