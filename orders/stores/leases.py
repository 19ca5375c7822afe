"""Lease orders for syncing, with a concurrency limit so that no store delays another."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass
from datetime import datetime, timedelta
from functools import reduce
from operator import or_

from django.db.models import Q, QuerySet
from django.db.models.functions import Now

from idempotency.statements import fetch_all
from orders.models import StoreOrder
from orders.models.stores import FAILURE_THRESHOLD
from orders.stores.records import OrderSnapshot
from orders.stores.snapshots import shipping_update_of, snapshot_of

# Maximum concurrent syncs per store, across all processes.
SHARE = 4
# Renewed while the sync runs. A lease that ends early costs time but cannot duplicate a write.
LEASE = timedelta(seconds=15)

# After a restore, nothing is written until `after_restore` has flagged the orders that may exist.
_CLAIM = """
WITH open AS (
    SELECT store.id, CASE WHEN failures < %(failing)s THEN %(share)s ELSE 1 END - (
        SELECT count(*) FROM orders_storeorder
        WHERE store_id = store.id AND lease_until > statement_timestamp()
    ) AS room
    FROM orders_store AS store JOIN orders_merchant AS merchant ON merchant.id = store.merchant_id
    WHERE merchant.restored_since IS NULL AND %(merchant)s IN ('', merchant.id)
        AND (paused_until IS NULL OR paused_until <= statement_timestamp())
        AND (failures < %(failing)s OR %(with_failing)s)
    ORDER BY failures >= %(failing)s, random()
), due AS (
    SELECT next.order_id FROM open CROSS JOIN LATERAL (
        SELECT order_id FROM orders_storeorder
        WHERE store_id = open.id AND due_at <= statement_timestamp()
            AND (lease_until IS NULL OR lease_until <= statement_timestamp())
        ORDER BY failures > 0, due_at
        LIMIT greatest(open.room, 0)
        FOR NO KEY UPDATE SKIP LOCKED
    ) AS next
    LIMIT %(limit)s
)
UPDATE orders_storeorder AS claimed
SET claims = claims + 1, lease_until = statement_timestamp() + %(lease)s
FROM due WHERE claimed.order_id = due.order_id
RETURNING claimed.order_id, claims, statement_timestamp()
"""


@dataclass(frozen=True, slots=True, kw_only=True)
class Lease:
    """The right to sync one order. `row` and its order are as they were at `claimed_at`."""

    row: StoreOrder
    claimed_at: datetime

    @property
    def own_row(self) -> QuerySet[StoreOrder]:
        """The row, unless another process has claimed it since."""
        return StoreOrder.objects.filter(order_id=self.row.order_id, claims=self.row.claims)

    def snapshot(self) -> OrderSnapshot:
        shipping = shipping_update_of(self.row.order, has_copy=bool(self.row.stored_id))
        return snapshot_of(self.row.order, shipping=shipping, returns_codes=self.row.returns_codes)


def claim_due(*, limit: int, with_failing: bool, merchant_id: str = "") -> list[Lease]:
    """Lease up to `limit` due orders. A failing store gets one, and only `with_failing`."""
    parameters = {
        "failing": FAILURE_THRESHOLD,
        "share": SHARE,
        "merchant": merchant_id,
        "with_failing": with_failing,
        "limit": limit,
        "lease": LEASE,
    }
    claimed = {order_id: (claims, at) for order_id, claims, at in fetch_all(_CLAIM, parameters)}
    if not claimed:
        return []
    rows = StoreOrder.objects.select_related("store", "order__checkout").filter(order__in=claimed)
    return [
        Lease(row=row, claimed_at=claimed[row.order_id][1])
        for row in rows
        if row.claims == claimed[row.order_id][0]
    ]


def renew(leases: Iterable[Lease]) -> None:
    """Extend the leases that have neither ended nor passed to another process."""
    if own := [Q(order_id=lease.row.order_id, claims=lease.row.claims) for lease in leases]:
        rows = StoreOrder.objects.filter(reduce(or_, own), lease_until__isnull=False)
        rows.update(lease_until=Now() + LEASE)
