"""Record a sync's result, and apply the store's changes to the order."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import replace
from datetime import timedelta

from django.db import transaction
from django.db.models import F
from django.db.models.functions import Coalesce, Least, Now
from django.utils import timezone

from idempotency.rows import write
from orders.accounting.order_units import units_of
from orders.accounting.shipments import is_pickup
from orders.base import storable
from orders.base.erased import may_be_erased
from orders.base.geography.places import is_reformatted
from orders.core import audit_entries, events, locks
from orders.core.audit_entries import Origin
from orders.core.buyers.address_books import sync_stored_address
from orders.models import Order, StockHold, StoreOrder
from orders.models.refund_requests import STORE
from orders.payments.effects.shipping_corrections import record_correction
from orders.search.searchable_fields import order_number_search
from orders.stores import health
from orders.stores.compare import digest, find_discrepancies, shipping_digest
from orders.stores.leases import Lease
from orders.stores.records import OrderSnapshot, StoredOrder, StoredStatus
from orders.stores.retry_schedule import AFTER_REJECTION, backoff
from orders.stores.shipments import apply_shipment
from orders.stores.snapshots import is_shipped_short, snapshot_of
from orders.stores.staff_changes import sync_staff_changes
from orders.stores.staff_events import address_changed, report_if_shipped_unpaid

State = StoreOrder.State

ACTOR = STORE
MAX_DETAIL = 1000
QUICK_NOTE_ATTEMPTS = 10
WAITING = "The store did not confirm a write. Sarvex is checking for it before it tries again."


@transaction.atomic(durable=True)
def record_copy(
    lease: Lease,
    snapshot: OrderSnapshot,
    stored: StoredOrder | None,
    *,
    lacks_note: bool = False,
    announced: Collection[str] = (),
) -> None:
    """End a sync that wrote everything, except perhaps a note for the store's staff.

    The order stays due if it changed meanwhile, or `lacks_note`. The store has told the buyer of
    the `announced` refunds.
    """
    order = locks.order(lease.row.order_id)
    row = lease.own_row.select_for_update(no_key=True).first()
    if row is None:
        return
    is_current = order.event_sequence == lease.row.order.event_sequence
    if stored is not None and stored.status != StoredStatus.DELETED:
        _apply_store_changes(order, row, stored)
        if row.holds and order.shipping_address != snapshot.shipping_address:
            is_current = False  # the store's address may have ended a hold
    sync_staff_changes(order, snapshot, stored, announced=announced, origin=_origin())
    report_if_shipped_unpaid(order, snapshot, stored)
    if stored is None or stored.is_paid or stored.status != StoredStatus.OPEN:
        _end_holds(order)
    if stored is not None:
        row.stored_id, row.stored_digest = stored.id, digest(stored)
        row.shipping_digest, row.announced_parcel = shipping_digest(stored), stored.announced_parcel
        row.lacks_items = snapshot.items is not None and stored.items_reference is None
    now = timezone.now()
    if is_current:
        snapshot = replace(
            snapshot,
            is_shipped_short=is_shipped_short(order),
            known_lines=tuple(order.store_lines or ()),
        )
        row.state, row.detail = verdict(snapshot, stored)
        row.synced_sequence, row.synced_at, row.pending_since = order.event_sequence, now, None
    elif row.state in (State.SYNCED, State.PENDING):
        row.state, row.detail, row.pending_since = State.PENDING, "", now
    if is_current and row.wakeups == lease.row.wakeups:
        row.due_at = now + _note_delay(row.failures) if lacks_note else None
    row.lease_until, row.failures = None, row.failures + 1 if lacks_note else 0
    if not (lease.row.unconfirmed_write or lacks_note):  # this sync's writes were all confirmed
        row.unconfirmed_write, row.unconfirmed_until = "", None
    row.save()
    health.record_success(lease.row.store)


def _note_delay(failures: int) -> timedelta:
    return backoff(failures) if failures < QUICK_NOTE_ATTEMPTS else AFTER_REJECTION


def record_failure(lease: Lease, error: str) -> None:
    """End a sync that the store did not complete, and try again soon."""
    error = storable.text(error, max_length=MAX_DETAIL)
    _postpone(lease, Now() + backoff(lease.row.failures), error)
    # An order that keeps failing by itself must not pause a store that takes other orders.
    if not lease.row.failures or lease.row.store.is_failing:
        health.record_failure(lease.row.store, error)


def record_waiting(lease: Lease) -> None:
    """Retry with backoff, but no later than the time when the write may be repeated."""
    _postpone(lease, Least(Now() + backoff(lease.row.failures), F("unconfirmed_until")), WAITING)
    health.record_success(lease.row.store)


@transaction.atomic(durable=True)
def record_rejection(lease: Lease, error: str, stored: StoredOrder | None) -> None:
    """End a sync with a write that the store rejected. It is retried, but rarely."""
    order = locks.order(lease.row.order_id)
    is_own = lease.own_row.update(
        state=State.REJECTED,
        detail=storable.text(error, max_length=MAX_DETAIL),
        due_at=Now() + AFTER_REJECTION,
        lease_until=None,
        pending_since=Coalesce("pending_since", Now()),
    )
    if order.payment_status == Order.Payment.REFUNDED:
        _end_holds(order)
    if is_own and stored is not None:
        _apply_store_changes(order, lease.row, stored)
        rows = StoreOrder.objects.filter(order=order)
        rows.update(stored_digest=digest(stored), shipping_digest=shipping_digest(stored))
    if is_own:
        sync_staff_changes(order, snapshot_of(order), stored, origin=_origin())
    health.record_success(lease.row.store)


def _postpone(lease: Lease, due_at: object, detail: str) -> None:
    """Reschedule a sync. A state that needs review is kept, since a failure does not resolve it."""
    is_open = lease.row.state in (State.PENDING, State.SYNCED)
    lease.own_row.update(
        due_at=due_at,
        lease_until=None,
        failures=F("failures") + 1,
        pending_since=Coalesce("pending_since", Now()),
        **({"state": State.PENDING, "detail": detail} if is_open else {}),
    )


def verdict(snapshot: OrderSnapshot, stored: StoredOrder | None) -> tuple[str, str]:
    """Return the sync state and its detail for a fully written copy."""
    discrepancies = find_discrepancies(snapshot, stored)
    if not discrepancies:
        return State.SYNCED, ""
    is_deleted = stored is None or stored.status == StoredStatus.DELETED
    return State.MISSING if is_deleted else State.DIFFERS, " ".join(discrepancies)


def _end_holds(order: Order) -> None:
    """End the stock holds: the store has either deducted the order's stock or never will."""
    if order.status != Order.Status.CANCELLED:  # a cancelled order's holds are a later purchase's
        holds = StockHold.objects.filter(checkout_id=order.checkout_id, taken_at=None)
        holds.update(taken_at=Now())


def _origin() -> Origin:
    return Origin(actor=ACTOR, request_id="", traceparent="", now=timezone.now())


def _apply_store_changes(order: Order, row: StoreOrder, stored: StoredOrder) -> None:
    _apply_order_number(order, stored)
    sync_stored_address(order, stored.address, now=timezone.now())
    apply_address(order, stored, origin=_origin())
    _apply_lines(order, stored)
    apply_shipment(order, row, stored, origin=_origin())


def _apply_lines(order: Order, stored: StoredOrder) -> None:
    """Undone edits leave the lines if a parcel refers to them, or units were refunded since."""
    if stored.edits is None:
        return
    is_needed = stored.edits.has_other_lines or any("store_items" in p for p in order.parcels or ())
    is_needed |= bool(order.store_lines) and any(line.removed for line in units_of(order))
    lines = list(stored.edits.lines) if is_needed else None
    if lines != order.store_lines:
        order.store_lines = lines
        write(events.order_updated(order, origin=_origin()))


def _apply_order_number(order: Order, stored: StoredOrder) -> None:
    number = storable.text(stored.number, max_length=500) or stored.id
    if order.merchant_order_id == number:
        return
    order.merchant_order_id, origin = number, _origin()
    order.search = order_number_search(order)
    facts = {"stored_id": stored.id, "number": number}
    entry = audit_entries.of_order(order, "store_order", origin=origin, handler_response=facts)
    write([entry, *events.order_updated(order, origin=origin)])


def apply_address(order: Order, stored: StoredOrder, *, origin: Origin) -> None:
    """Correct the locked order, unless its address has changed since the store's was compared."""
    edit, address = stored.address_edit, order.shipping_address
    if edit is None or edit.previous != address or may_be_erased(order.buyer, address):
        return
    # Plugins put a pickup's location in the address.
    if is_pickup(order) or _lacks_correction(order, stored, origin):
        return
    order.shipping_address = edit.address
    previous, changed = {"shipping_address": address}, {"shipping_address": edit.address}
    write([*record_correction(order, previous, changed, origin=origin), address_changed(order)])


def _lacks_correction(order: Order, stored: StoredOrder, origin: Origin) -> bool:
    """A copy keeps a replaced address if it has shipped or ended, or if Sarvex has removed it."""
    if stored.status == StoredStatus.OPEN and order.shipping_address:
        return False
    rows = order.shipping_corrections.filter(corrected__has_key="shipping_address")
    replaced = (row.previous["shipping_address"] for row in rows.exclude(actor=origin.actor))
    return any(old and is_reformatted(old, stored.address) for old in replaced)
