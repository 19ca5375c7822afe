"""Add the built-in catalogue."""

from __future__ import annotations

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("orders", "0101_store_priced_checkouts")]
    operations = [
        migrations.CreateModel(
            name="Product",
            fields=[
                ("id", models.BigAutoField(primary_key=True, serialize=False)),
                ("sku", models.CharField(db_collation="C", max_length=100)),
                ("name", models.CharField(max_length=200)),
                ("unit_amount", models.BigIntegerField()),
                ("stock", models.BigIntegerField(null=True)),
                ("is_active", models.BooleanField(default=True)),
                (
                    "merchant",
                    models.ForeignKey(
                        db_index=False,
                        on_delete=models.PROTECT,
                        related_name="products",
                        to="orders.merchant",
                    ),
                ),
            ],
            options={
                "constraints": [
                    models.UniqueConstraint(fields=("merchant", "sku"), name="one_product_per_sku")
                ],
            },
        ),
    ]
