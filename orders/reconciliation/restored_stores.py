"""After a restore, a store can have orders and changes that the database considers unwritten."""

from __future__ import annotations

from datetime import timedelta

from django.db.models.functions import Now

from orders.core.restore_pause import search_before_creating
from orders.models import Merchant, Order, StoreOrder

# Older orders are left to the poll, whose cursor was restored too, and to reconciliation.
RECENT = timedelta(days=1)


def recheck_stores(merchant: Merchant) -> None:
    """Schedule a sync of a paused merchant's recent orders, and a reconciliation of its stores."""
    assert merchant.restored_since is not None, "only paused merchants are reopened"
    # Reconciliation with the provider may have recreated orders.
    search_before_creating([merchant.id])
    rows = StoreOrder.objects.filter(store__merchant=merchant)
    StoreOrder.wake(rows.filter(created_at__gte=merchant.restored_since - RECENT))
    held = rows.filter(holds__isnull=False, order__status__in=Order.UNSHIPPED)
    held.update(holds={})  # the store may have a newer update, which the restore has undone
    StoreOrder.wake(held)
    merchant.stores.update(reconcile_due_at=Now())
