"""The ids that product feeds have published in place of SKUs."""

from __future__ import annotations

from django.db import models

from orders.models.merchants import merchant_foreign_key


class FeedId(models.Model):
    """Stored because a connected store cannot find a product by the hash of its SKU."""

    id = models.BigAutoField(primary_key=True)
    merchant = merchant_foreign_key("feed_ids")
    published = models.TextField()
    sku = models.TextField()

    class Meta:
        constraints = [
            models.UniqueConstraint(fields=["merchant", "published"], name="one_sku_per_feed_id")
        ]

    def __str__(self) -> str:
        return self.published
