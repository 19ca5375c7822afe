"""Keep the amount that is owed after the changes of a store's staff. Nothing here moves money."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import replace
from datetime import timedelta

from django.db import connection
from django.db.models.functions import Now

from idempotency.rows import write
from orders.accounting.order_units import has_shipped, parcels_of, units_of
from orders.accounting.store_changes import (
    StoreChanges,
    amount_charged,
    amount_due,
    amount_unpaid,
    on_line,
)
from orders.base.shares import prorate
from orders.core import mail_events
from orders.core.audit_entries import Origin
from orders.core.events import order_updated
from orders.core.noted_holds import update_refund_request_holds
from orders.mails.store_notices import added_in_store, changed_in_store, collected_left
from orders.models import Order, RefundRequest, Store, StoreOrder
from orders.models.refund_requests import MAX_UNSENT_AGE
from orders.stores.adjustments import CODES
from orders.stores.base import OrderLines, ShippingDetails
from orders.stores.compare import digest, is_closed, is_edited, shipping_digest
from orders.stores.records import OrderSnapshot, Progress, StoredOrder, StoredStatus
from orders.stores.refund_matching import Matching, outdated_refunds
from orders.stores.registry import connector_for
from orders.stores.shipped_statuses import with_shipped_status
from orders.stores.snapshots import snapshot_of
from orders.stores.staff_entries import paid_for_total, staff_entries, total_change
from orders.stores.staff_requests import update_request

RESYNC_AFTER = timedelta(minutes=5)


def sync_staff_changes(
    order: Order,
    snapshot: OrderSnapshot,
    stored: StoredOrder | None,
    *,
    announced: Collection[str] = (),
    origin: Origin,
) -> None:
    """Update the locked order's changes, request and holds, and tell its managers of new ones.

    Without a copy, the changes stand as last read: staff often delete an order that they cancelled.
    """
    before = changes = StoreChanges.of(order)
    due = amount_due(order)
    if stored and stored.status != StoredStatus.DELETED:
        # A manager may have closed the request during the sync.
        paid = order.amount_refunded_offline
        current = replace(snapshot, known_changes=before, refunded_offline=paid)
        changes = _changes_in(current, stored)
    if not (order.store_changes or changes.dump()):
        return
    if changes != before:
        order.store_changes = changes.dump()
        write(order_updated(order, origin=origin))
    requests = order.refund_requests.select_for_update(no_key=True)
    earlier = requests.filter(status=RefundRequest.Status.WAITING).first()
    waiting = update_request(order, earlier, stored, origin=origin)
    rows = update_refund_request_holds(order, is_waiting=waiting is not None, origin=origin)
    has_grown = any(amount > before.entries.get(key, 0) for key, amount in changes.entries.items())
    is_new = has_grown or (changes.is_cancelled and not before.is_cancelled)
    if (waiting and not earlier) or (is_new and (amount_unpaid(order) or order.is_free)):
        rows += changed_in_store(order, waiting)
    if amount_due(order) > due:
        rows += added_in_store(order)
    if changes.collected and amount_unpaid(order) == amount_charged(order):
        rows += collected_left(order)
    for reference in changes.matches.keys() - {*before.matches, *announced}:
        if paid_for_total(changes.matches[reference]):  # so the store lists no refund for it
            rows += mail_events.refund_unannounced(order, reference)
    write(rows)


def has_changed_again(row: StoreOrder) -> bool:
    """Ask the store whether staff have changed the order since its sync. Raises `StoreError`."""
    connector, snapshot = connector_for(row.store), snapshot_of(row.order)
    stored = connector.read_order(row.order_id, row.stored_id) if row.stored_id else None
    if stored is None or stored.status == StoredStatus.DELETED:
        return row.state != StoreOrder.State.MISSING  # the form then says so
    if isinstance(connector, OrderLines) and is_edited(snapshot, stored):
        stored = connector.read_lines(snapshot, stored)
    has_changed = _changes_in(snapshot, stored) != snapshot.known_changes
    return has_changed or bool(outdated_refunds(snapshot, stored))


def have_goods_changed(row: StoreOrder) -> bool:
    """Ask the store whether it has shipped or swapped goods since its sync. Raises `StoreError`."""
    order, connector, snapshot = row.order, connector_for(row.store), snapshot_of(row.order)
    connection.close()  # a slow store must not hold it
    stored = connector.read_order(order.id, row.stored_id)
    if stored is None or stored.status == StoredStatus.DELETED:
        return row.state != StoreOrder.State.MISSING  # the order's page then says so
    stored = with_shipped_status(row.store, stored)
    is_ahead = stored.status == StoredStatus.SHIPPED and not has_shipped(order)
    if is_ahead and digest(stored) != row.stored_digest:
        return True
    if shipping_digest(stored) != row.shipping_digest:
        return True
    if not (stored.parcels_status and isinstance(connector, ShippingDetails)):
        return False
    # A further parcel changes neither digest.
    known, lines = {parcel.get("stored_id") for parcel in parcels_of(order)}, units_of(order)
    parcels = connector.read_shipping(snapshot, stored).parcels
    return any(lines[i].unshipped for p in parcels if p.id not in known for i in p.quantities)


def resync_unsettled(store: Store) -> None:
    """Schedule syncs for open changes. WooCommerce does not list an order for a deleted refund."""
    rows = StoreOrder.unsynced().filter(
        store=store,
        state=StoreOrder.State.DIFFERS,
        due_at=None,
        synced_at__lt=Now() - RESYNC_AFTER,
        order__store_changes__isnull=False,
        order__updated_at__gt=Now() - MAX_UNSENT_AGE,
    )
    StoreOrder.wake(rows)


def _changes_in(order: OrderSnapshot, stored: StoredOrder) -> StoreChanges:
    known, entries = order.known_changes, staff_entries(order, stored)
    lowered, surcharge = total_change(order, stored)
    # A store may set Refunded without listing a refund. Sarvex itself cancels to return codes.
    is_marked = stored.status == StoredStatus.REFUNDED and stored.refunded < (stored.total or 0)
    # Deleting a full refund leaves that status behind, and takes the refund back.
    is_undone = is_marked and bool(known.entries.keys() - entries.keys())
    is_cancelled = (
        (stored.status == StoredStatus.CANCELLED or is_marked)
        and stored.adjustments.get(CODES) != Progress.STARTED
        and not is_closed(order)
    )
    if not (is_cancelled or entries or surcharge or known.collected):
        return StoreChanges()
    matching = Matching(order, stored)
    matched = (each for each in (*matching.repayments, matching.surcharge) if each.matched)
    return StoreChanges(
        is_cancelled=is_cancelled,
        entries=entries,
        deducted=stored.refunded + lowered,
        surcharge=surcharge,
        collected=known.collected,
        unlisted=matching.offline.rest if entries else 0,
        matches={each.refund.reference: dict(each.matched) for each in matched},
        unpaid=dict(+matching.unpaid),
        is_cancelled_by_mistake=is_cancelled and (known.is_cancelled_by_mistake or is_undone),
        mistakes=dict(+matching.mistakes),
        mistaken_units=_mistaken_units(known, matching.mistakes),
    )


def _mistaken_units(known: StoreChanges, mistakes: dict[str, int]) -> dict[int, int]:
    """A mistake ends with its entry, or once a later refund has taken the entry's place."""
    return {
        index: prorate(count, left, on_line(known.mistakes, index))
        for index, count in known.mistaken_units.items()
        if (left := on_line(mistakes, index))
    }
