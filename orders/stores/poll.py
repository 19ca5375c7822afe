"""Ask each store which orders changed, and schedule a sync for those."""

from __future__ import annotations

from datetime import datetime, timedelta
from functools import partial

import structlog
from django.db import transaction
from django.db.models import Exists, OuterRef
from django.db.models.functions import Now

from orders.base import storable
from orders.clock import database_now
from orders.models import Store, StoreOrder
from orders.stores import health
from orders.stores.base import StoreError
from orders.stores.compare import digest, shipping_digest
from orders.stores.records import Changes, HoldStatus, StoredOrder, StoredStatus
from orders.stores.registry import connector_for
from orders.stores.shipped_statuses import with_shipped_status
from orders.stores.staff_changes import resync_unsettled
from orders.stores.sync import Database
from orders.stores.transport import time_limit

log = structlog.get_logger(__name__)

INTERVAL = timedelta(seconds=30)
# Less than the interval, so that two polls of one store do not overlap.
TIME_LIMIT = 25.0  # seconds
# How long polling continues after a store's last order.
ACTIVE_FOR = timedelta(days=180)


@transaction.atomic(durable=True)
def claim_due(*, limit: int, merchant_id: str = "") -> list[tuple[Store, datetime]]:
    """Return the stores to poll now, each with the database's time."""
    recent = StoreOrder.objects.filter(store=OuterRef("id"), created_at__gte=Now() - ACTIVE_FOR)
    due = Store.objects.select_for_update(skip_locked=True, no_key=True).filter(
        Exists(recent), poll_due_at__lte=Now()
    )
    due = due.filter(merchant_id=merchant_id) if merchant_id else due
    stores = list(due.order_by("poll_due_at")[:limit])
    if not stores:
        return []
    now = database_now()
    Store.objects.filter(id__in=[store.id for store in stores]).update(poll_due_at=now + INTERVAL)
    return [(store, now) for store in stores]


def poll(store: Store, now: datetime, database: Database) -> None:
    """Read one batch of a store's changes. After a failure the next poll reads it again."""
    try:
        with time_limit(TIME_LIMIT):
            connector = connector_for(store)
            changes = connector.list_changes(store.poll_cursor, within=now - store.created_at)
    except StoreError as error:
        log.warning("store_poll_failed", merchant=store.merchant_id, error=str(error))
        database(partial(health.record_failure, store, storable.text(error, max_length=1000)))
    else:
        database(partial(_record, store, changes))


def _record(store: Store, changes: Changes) -> None:
    """Schedule the syncs before advancing the cursor, so that a crash loses no change."""
    copies = {(copy.order_id, copy.id): with_shipped_status(store, copy) for copy in changes.orders}
    rows = store.orders.filter(order_id__in={order_id for order_id, _ in copies})
    changed = [
        row.order_id
        for row in rows
        if not row.stored_id or _may_have_changed(row, copies.get((row.order_id, row.stored_id)))
    ]
    if changed:
        StoreOrder.wake(store.orders.filter(order_id__in=changed))
    resync_unsettled(store)
    has_more = changes.has_more and changes.cursor != store.poll_cursor
    Store.objects.filter(id=store.id).update(
        poll_cursor=changes.cursor, **({"poll_due_at": Now()} if has_more else {})
    )
    health.record_success(store)


def _may_have_changed(row: StoreOrder, copy: StoredOrder | None) -> bool:
    """A listed copy does not show its parcels, so any change to its order may be one to them."""
    if copy is None:
        return False
    if copy.status == StoredStatus.OPEN and copy.hold_status not in (None, HoldStatus.HELD):
        return True  # the digest already has a change that staff made during a sync
    is_known = (digest(copy), shipping_digest(copy)) == (row.stored_digest, row.shipping_digest)
    return bool(copy.parcels_status) or not is_known
