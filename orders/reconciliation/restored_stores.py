"""After a restore, a store can have orders and changes that the database considers unwritten."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import timedelta

from django.db.models import OuterRef, Subquery
from django.db.models.functions import Least, Now

from orders.models import Merchant, Order, StoreOrder

# Older orders are left to the poll, whose cursor was restored too, and to reconciliation.
RECENT = timedelta(days=1)


def search_before_creating(merchant_ids: Sequence[str]) -> None:
    """Make the sync look in the store for every order whose copy is not known here."""
    created_at = Subquery(Order.objects.filter(pk=OuterRef("pk")).values("created_at"))
    rows = StoreOrder.objects.filter(store__merchant__in=merchant_ids, stored_id="")
    rows.update(may_exist_since=Least("may_exist_since", created_at))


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
