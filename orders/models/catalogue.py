"""The built-in catalogue. Amounts are in minor units of the merchant's currency."""

from __future__ import annotations

from django.db import models

from orders.models.merchants import Merchant


class Product(models.Model):
    """An item for sale. Lock several products in the order of their SKUs."""

    id = models.BigAutoField(primary_key=True)
    merchant = models.ForeignKey(
        Merchant, on_delete=models.PROTECT, related_name="products", db_index=False
    )
    # Byte order, which is also the order of Python's `sorted`.
    sku = models.CharField(max_length=100, db_collation="C")
    name = models.CharField(max_length=200)
    unit_amount = models.BigIntegerField()
    # Unsold items, including those under a `StockHold`; null if stock is not tracked. It is
    # negative if a payment succeeded for items that were gone by then.
    stock = models.BigIntegerField(null=True)
    is_active = models.BooleanField(default=True)

    class Meta:
        constraints = [
            models.UniqueConstraint(fields=["merchant", "sku"], name="one_product_per_sku"),
        ]

    def __str__(self) -> str:
        return self.sku
