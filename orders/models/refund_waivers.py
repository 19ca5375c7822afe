"""Failed refunds that the buyer is no longer owed."""

from __future__ import annotations

from django.db import models

from orders.models.orders import Order


class RefundWaiver(models.Model):
    """`amount` is in the order's currency. The audit log has the user and their reason."""

    id = models.BigAutoField(primary_key=True)
    order = models.ForeignKey(
        Order, on_delete=models.PROTECT, related_name="refund_waivers", db_index=False
    )
    amount = models.PositiveBigIntegerField()
    order_was_refunded = models.BooleanField()
    created_at = models.DateTimeField()

    class Meta:
        indexes = [models.Index(fields=["order"], name="refund_waivers_of_an_order")]

    def __str__(self) -> str:
        return f"{self.amount} for {self.order_id}"
