"""Add the ids that product feeds publish in place of long SKUs."""

from __future__ import annotations

from django.db import migrations, models


class Migration(migrations.Migration):
    dependencies = [("orders", "0186_product_sales")]

    operations = [
        migrations.CreateModel(
            name="FeedId",
            fields=[
                ("id", models.BigAutoField(primary_key=True, serialize=False)),
                ("published", models.TextField()),
                ("sku", models.TextField()),
                (
                    "merchant",
                    models.ForeignKey(
                        db_index=False,
                        on_delete=models.PROTECT,
                        related_name="feed_ids",
                        to="orders.merchant",
                    ),
                ),
            ],
            options={
                "constraints": [
                    models.UniqueConstraint(
                        fields=("merchant", "published"), name="one_sku_per_feed_id"
                    )
                ],
            },
        ),
    ]
