"""The progress of each merchant's scheduled reconciliation with its providers."""

from __future__ import annotations

from datetime import timedelta

from django.db import models

from orders.models.merchants import merchant_foreign_key


class ProviderComparison(models.Model):
    """The cursor for reconciling one merchant's payments with one provider, in batches.

    Reconciliation is complete up to `compared_until`, and the next batch is due at `due_at`. `step`
    is the time span of a batch, which shrinks when payment volume is high.
    """

    id = models.BigAutoField(primary_key=True)
    merchant = merchant_foreign_key("comparisons")
    handler = models.CharField(max_length=40)
    compared_until = models.DateTimeField()
    step = models.DurationField(default=timedelta(days=1))
    due_at = models.DateTimeField()

    class Meta:
        constraints = [
            models.UniqueConstraint(
                fields=["merchant", "handler"], name="one_comparison_per_merchant_and_provider"
            ),
        ]

    def __str__(self) -> str:
        return f"{self.merchant_id} at {self.handler} until {self.compared_until}"
