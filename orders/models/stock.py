"""Stock that a purchase holds."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import datetime
from hashlib import sha256

from django.db import models
from django.db.models import Q, Sum

from audit.quick_init import QuickInit
from orders.models.checkouts import CheckoutSession
from orders.models.merchants import Merchant
from orders.models.stores import Store

BUYER_PREFIX = "\tbuyer:"


class StockHold(QuickInit):
    """Items of a checkout that is being paid for, or whose store has not deducted them yet.

    `store` is null for the built-in catalogue. `taken_at` is when the store's own count went down.

    A use of a discount code is held in the same way, under a name in place of the `sku`. The
    catalogue has no other count of uses, so its holds on codes stay until the order is cancelled.
    """

    id = models.BigAutoField(primary_key=True)
    checkout = models.ForeignKey(
        CheckoutSession, on_delete=models.PROTECT, related_name="stock_holds", db_index=False
    )
    # Foreign key constraints would lock the merchant and store rows for every purchase.
    merchant = models.ForeignKey(
        Merchant, on_delete=models.PROTECT, related_name="+", db_index=False, db_constraint=False
    )
    store = models.ForeignKey(
        Store,
        on_delete=models.PROTECT,
        related_name="stock_holds",
        null=True,
        db_index=False,
        db_constraint=False,
    )
    sku = models.CharField(max_length=100)
    quantity = models.PositiveIntegerField()
    taken_at = models.DateTimeField(null=True)

    class Meta:
        constraints = [
            models.UniqueConstraint(
                fields=["checkout", "sku"], name="one_hold_per_checkout_and_sku"
            )
        ]
        indexes = [models.Index(fields=["merchant", "sku", "taken_at"], name="holds_by_sku")]

    def __str__(self) -> str:
        return f"{self.quantity} of {self.sku}"

    @staticmethod
    def code_name(code_id: str) -> str:
        """Return the name under which a code's uses are held. No SKU starts with a tab."""
        return f"\tcode:{code_id[:70]}"

    @staticmethod
    def buyer_code_name(code_id: str, email: str) -> str:
        """Return the name under which one buyer's uses of a code are held."""
        return BUYER_PREFIX + sha256(f"{code_id} {email.casefold()}".encode()).hexdigest()

    @classmethod
    def held(
        cls, merchant: Merchant, skus: list[str], *, counted_at: datetime | None = None
    ) -> dict[str, int]:
        """Return how many of each SKU are sold but still in the count of the merchant's store.

        `counted_at` is when a remote store was asked for its count, by the database's clock.
        """
        in_count = Q(taken_at=None)
        if merchant.store_id and counted_at:
            in_count |= Q(taken_at__gte=counted_at)
        holds = cls.objects.filter(
            in_count, merchant_id=merchant.id, store_id=merchant.store_id, sku__in=skus
        )
        return dict(holds.values_list("sku").annotate(Sum("quantity")))

    @classmethod
    def available(
        cls, merchant: Merchant, counts: Mapping[str, int], *, counted_at: datetime | None
    ) -> dict[str, int]:
        """Return the store's `counts` less the held quantities. A result can be negative."""
        held = cls.held(merchant, list(counts), counted_at=counted_at)
        return {sku: count - held.get(sku, 0) for sku, count in counts.items()}
