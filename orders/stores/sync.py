"""Bring a store's copy of one order up to date, writing nothing twice.

A sync reads the copy and writes only what it lacks: the order, then its payment or cancellation,
then refunds, items, shipping, adjustments and any notes. Each write is announced in the database
first. If its outcome stays unknown, the next sync looks for it, and does not take its absence as
proof while it could still be running.

Shipping holds are written before the payment, and lifted after everything that changes the parcel.
If the copy of a held order cannot show them, its payment takes the place of that last write.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from functools import partial
from typing import Protocol, TypeVar

import structlog

from audit.masking import error_line
from orders.accounting.shipping_holds import AFTER_RESTORE
from orders.models.stores import WITHHELD
from orders.stores import adjustments, results, writes
from orders.stores.attribution import with_attribution
from orders.stores.base import (
    Adjustments,
    Connector,
    HoldReleases,
    HoldsUpdates,
    ItemsUpdates,
    OrderLines,
    OrderNotes,
    ShippingDetails,
    ShippingUpdates,
    StoreError,
    StoreUnavailable,
    WriteRejected,
    WriteUnconfirmed,
)
from orders.stores.compare import is_closed, is_edited, shipping_digest, unrecorded_refunds
from orders.stores.holds import holds_update
from orders.stores.leases import Lease
from orders.stores.notes import holds_note, notes_for, restock_note
from orders.stores.records import (
    HoldStatus,
    HoldsUpdate,
    Note,
    Progress,
    Refund,
    StoredOrder,
    StoredStatus,
)
from orders.stores.refund_matching import outdated_refunds
from orders.stores.registry import connector_for
from orders.stores.request_notes import request_notes
from orders.stores.shipped_statuses import with_shipped_status
from orders.stores.transport import time_limit
from orders.stores.withheld_payments import RELEASED, reasons_to_withhold

log = structlog.get_logger(__name__)

Result = TypeVar("Result")


class Database(Protocol):
    """Runs a function that needs the database, so that a slow store holds no connection."""

    def __call__(self, work: Callable[[], Result], /) -> Result: ...


class WriteMayBeRunning(Exception):
    """An unconfirmed write is not visible in the store, and it is too early to repeat it."""


def sync_order(lease: Lease, database: Database) -> None:
    """Sync a leased order and record the result. A failure leaves the order due."""
    sync = _Sync(lease, database)
    try:
        stored = sync.run(connector_for(lease.row.store))
        stored = stored and sync.with_details(stored)
        lacks_note = stored is not None and not sync.write_notes(stored)
        record = partial(results.record_copy, lease, sync.order, stored, lacks_note=lacks_note)
        database(partial(record, announced=sync.recorded_refunds))
    except writes.LeaseLost:
        log.warning("store_lease_lost", order=lease.row.order_id)
    except WriteMayBeRunning:
        database(partial(results.record_waiting, lease))
    except WriteRejected as error:
        log.warning("store_write_rejected", order=lease.row.order_id, error=str(error))
        database(partial(results.record_rejection, lease, str(error), sync.last_copy()))
    except StoreError as error:
        log.warning("store_sync_failed", order=lease.row.order_id, error=str(error))
        database(partial(results.record_failure, lease, str(error)))
    except Exception as error:
        log.exception("store_sync_crashed", order=lease.row.order_id)
        database(partial(results.record_failure, lease, error_line(error)))


class _Sync:
    def __init__(self, lease: Lease, database: Database) -> None:
        self._lease, self._database = lease, database
        self.order = database(lease.snapshot)
        self.stored: StoredOrder | None = None
        self._has_holds_note = True
        self.recorded_refunds: set[str] = set()  # as the sync found them

    def run(self, connector: Connector) -> StoredOrder | None:
        """Return the updated copy, or None if the store has permanently deleted it."""
        self._connector = connector
        stored = self.stored = self._find_or_create()
        if stored is None or stored.status == StoredStatus.DELETED:
            return stored
        self.recorded_refunds = {refund.reference for refund in stored.refunds}
        if stored.hold_status == HoldStatus.RELEASED and isinstance(connector, HoldReleases):
            stored = self._write("release", partial(connector.record_release, self.order, stored))
        stored = with_shipped_status(self._lease.row.store, stored)
        is_open = stored.status == StoredStatus.OPEN
        update = self._database(partial(holds_update, self._lease, stored)) if is_open else None
        awaits_payment = self.order.is_paid and not stored.is_paid
        if awaits_payment and self._lease.row.holds is not None and stored.holds_reference is None:
            if stored.status == StoredStatus.SHIPPED:
                if not isinstance(connector, HoldReleases):  # its payment was never withheld
                    stored = self._pay(stored)
            elif is_closed(self.order):
                cancel = partial(connector.record_cancellation, self.order, stored)
                return self._write("cancel", cancel) if is_open else stored
            elif update:
                stored = self._pay_last(stored, update)
                if stored is None or stored.status == StoredStatus.DELETED:
                    return stored
        if update and update.holds:
            self.order = replace(self.order, is_held=True)
            return self._write_changes(self._update_holds(stored, update))
        copy = self._write_changes(stored)
        return self._update_holds(copy, update) if copy and update else copy

    def with_details(self, stored: StoredOrder) -> StoredOrder:
        """Return the copy with everything that the order follows."""
        stored = self.with_lines(with_shipped_status(self._lease.row.store, stored))
        if stored.status != StoredStatus.DELETED and isinstance(self._connector, ShippingDetails):
            return self._connector.read_shipping(self.order, stored)
        return stored

    def last_copy(self) -> StoredOrder | None:
        """Return the copy after a rejection, but never without its details."""
        try:
            return self.stored and self.with_details(self.stored)
        except StoreError:
            return None

    def with_lines(self, stored: StoredOrder) -> StoredOrder:
        """Read the lines of a copy that has shipped, or that the store's staff may have edited."""
        is_needed = stored.status == StoredStatus.SHIPPED or is_edited(self.order, stored)
        is_needed = is_needed or adjustments.may_repeat_restock(self.order)
        row = self._lease.row
        is_needed = is_needed or bool(
            row.stored_id and row.shipping_digest != shipping_digest(stored)
        )
        if is_needed and stored.edits is None and isinstance(self._connector, OrderLines):
            stored = self.stored = self._connector.read_lines(self.order, stored)
        return stored

    def _pay(self, stored: StoredOrder) -> StoredOrder:
        return self._write(writes.PAY, partial(self._connector.record_payment, self.order, stored))

    def _pay_last(self, stored: StoredOrder, update: HoldsUpdate) -> StoredOrder | None:
        """Write the changes and then the payment. Only a person's release skips any of them."""
        is_released = RELEASED in (self._lease.row.holds or {})
        if not is_released and (reasons := reasons_to_withhold(self.order, stored, update)):
            raise WriteRejected(" ".join([WITHHELD, *reasons]))
        try:
            copy = self._write_amendments(self._update_shipping(stored))
        except WriteRejected as error:
            if not is_released:
                raise WriteRejected(f"{WITHHELD} {error}") from error
            copy = self.stored
        if copy and copy.status in (StoredStatus.OPEN, StoredStatus.SHIPPED):
            return self._pay(copy)
        return copy

    def _write_changes(self, stored: StoredOrder) -> StoredOrder | None:
        connector, order = self._connector, self.order
        has_ended = isinstance(connector, Adjustments) and adjustments.is_all_restocked(order)
        if stored.status == StoredStatus.OPEN and (order.is_cancelled or has_ended):
            stored = self._write("cancel", partial(connector.record_cancellation, order, stored))
        elif stored.status == StoredStatus.OPEN and order.is_paid and not stored.is_paid:
            stored = self._pay(stored)
        return self._write_amendments(stored)

    def _write_amendments(self, stored: StoredOrder) -> StoredOrder | None:
        connector, order = self._connector, self.order
        if is_edited(order, stored) or stored.refunds or adjustments.may_repeat_restock(order):
            stored = self._without_outdated_refunds(self.with_lines(stored))
        # Restocks come first, since a fully refunded copy accepts none.
        refunds = [*self._due_restocks(stored), *unrecorded_refunds(order, stored)]
        for refund in refunds:
            name = f"refund {refund.reference}"
            try:
                self._write(name, partial(connector.record_refund, order, stored, refund))
            except WriteRejected:
                if refund.amount:
                    raise
                continue  # a note asks staff to restock
            stored = self.stored = replace(stored, refunds=(*stored.refunds, refund))
        copy = connector.read_order(order.order_id, stored.id) if refunds else stored
        return copy and self._adjust(self._update_shipping(self._update_items(copy)))

    def _without_outdated_refunds(self, stored: StoredOrder) -> StoredOrder:
        connector, order = self._connector, self.order
        if not (isinstance(connector, OrderLines) and (refunds := outdated_refunds(order, stored))):
            return stored
        for refund in refunds:
            send = partial(connector.delete_refund, order, stored, refund)
            self._write(f"delete {refund.reference}", send)
        deleted = frozenset(refund.reference for refund in refunds)
        left = tuple(entry for entry in stored.refunds if entry.reference not in deleted)
        return self.with_lines(replace(stored, refunds=left, edits=None, deleted_refunds=deleted))

    def _due_restocks(self, stored: StoredOrder) -> list[Refund]:
        """Return the unrecorded restocks, except those that a note has assigned to staff."""
        connector, refunds = self._connector, adjustments.unrecorded_restocks(self.order, stored)
        if not (refunds and isinstance(connector, Adjustments) and adjustments.can_restock(stored)):
            return []
        return [r for r in refunds if not connector.has_note(stored, restock_note(self.order, r))]

    def _adjust(self, stored: StoredOrder) -> StoredOrder:
        connector, order = self._connector, self.order
        if stored.status == StoredStatus.DELETED or not isinstance(connector, Adjustments):
            return stored
        for parcel in adjustments.replacements(order):
            for name, units in adjustments.deductions(parcel).items():
                if stored.adjustments.get(name) in (None, Progress.STARTED):
                    send = partial(connector.deduct_stock, order, stored, name, units)
                    stored = self._write(name, send)
        if adjustments.are_codes_due(order, stored):
            return self._write(adjustments.CODES, partial(connector.return_codes, order, stored))
        return stored

    def _update_holds(self, stored: StoredOrder, update: HoldsUpdate) -> StoredOrder:
        connector = self._connector
        if stored.status != StoredStatus.OPEN:
            return stored
        is_behind = stored.holds_reference not in (None, update.reference)
        if is_behind and isinstance(connector, HoldsUpdates):
            send = partial(connector.record_holds, self.order, stored, update)
            stored = self._write(f"holds {update.reference}", send)
        self._has_holds_note = self._write_note(stored, holds_note(self.order, update))
        return stored

    def _update_items(self, stored: StoredOrder) -> StoredOrder:
        connector, update = self._connector, self.order.items
        if update is None or stored.items_reference in (None, update.reference):
            return stored
        if stored.status == StoredStatus.DELETED or not isinstance(connector, ItemsUpdates):
            return stored
        send = partial(connector.record_items, self.order, stored, update)
        return self._write(f"items {update.reference}", send)

    def _update_shipping(self, stored: StoredOrder) -> StoredOrder:
        connector, update = self._connector, self.order.shipping
        if update is None or stored.shipping_reference in (None, update.reference):
            return stored
        if stored.status == StoredStatus.DELETED or not isinstance(connector, ShippingUpdates):
            return stored
        send = partial(connector.record_shipping, self.order, stored, update)
        return self._write(f"shipping {update.reference}", send)

    def write_notes(self, stored: StoredOrder) -> bool:
        """Return False if a note is unwritten. A note's failure must not hide the sync's result."""
        notes = notes_for(self.order, stored)
        if stored.status != StoredStatus.DELETED and isinstance(self._connector, OrderNotes):
            notes += self._database(partial(request_notes, self._lease.row.order, self.order.url))
        return self._has_holds_note and all(self._write_note(stored, note) for note in notes)

    def _write_note(self, stored: StoredOrder, note: Note) -> bool:
        connector, row = self._connector, self._lease.row
        if not isinstance(connector, OrderNotes):
            return True
        name = f"note {note.reference}"
        try:
            if not connector.has_note(stored, note):
                self._write(name, partial(connector.add_note, stored, note))
            elif row.unconfirmed_write == name:
                row.unconfirmed_write = ""
        except (StoreError, WriteMayBeRunning) as error:
            log.warning("store_note_not_written", order=row.order_id, error=str(error))
            return False
        return True

    def _find_or_create(self) -> StoredOrder | None:
        row, connector, order_id = self._lease.row, self._connector, self.order.order_id
        if row.stored_id:
            return connector.read_order(order_id, row.stored_id)
        if row.may_exist_since:
            copies = connector.find_orders(
                order_id, within=self._lease.claimed_at - row.may_exist_since
            )
            if live := [copy for copy in copies if copy.status != StoredStatus.DELETED]:
                return connector.read_order(order_id, min(live, key=_preference).id)
            if copies and AFTER_RESTORE.intersection(row.order.noted_holds or ()):
                return copies[-1]  # staff may have shipped it before they deleted it
        order = self._database(partial(with_attribution, self.order, row.order))
        return self._write(writes.CREATE, partial(connector.create_order, order))

    def _write(self, name: str, send: Callable[[], Result]) -> Result:
        if self._earlier_write_may_be_running():
            raise WriteMayBeRunning
        # The limit starts before the announcement, so no request outlasts the announced time.
        with time_limit(writes.time_limit().total_seconds()):
            self._database(partial(writes.record_intent, self._lease, name, self.stored))
            try:
                result = send()
            except WriteUnconfirmed:
                self._database(partial(writes.record_unconfirmed, self._lease))
                raise
            except StoreUnavailable, WriteRejected:
                self._database(partial(writes.clear_intent, self._lease))
                raise
        self._lease.row.unconfirmed_write = ""
        if isinstance(result, StoredOrder):
            self.stored = result
        return result

    def _earlier_write_may_be_running(self) -> bool:
        """The store was read after `claimed_at`, so only a wait that ended before it counts."""
        row, stored = self._lease.row, self.stored
        until, name = row.unconfirmed_until, row.unconfirmed_write
        if not name or until is None or until <= self._lease.claimed_at:
            return False
        return not (self._connector.deduplicates or (stored and name in _visible_writes(stored)))


def _preference(copy: StoredOrder) -> tuple[bool, bool]:
    """A sort key for duplicate copies that prefers uncancelled ones, then paid ones."""
    return copy.status == StoredStatus.CANCELLED, not copy.is_paid


def _visible_writes(stored: StoredOrder) -> set[str]:
    names = {writes.CREATE, *(f"refund {refund.reference}" for refund in stored.refunds)}
    names |= {f"shipping {stored.shipping_reference}", f"items {stored.items_reference}"}
    names.add(f"holds {stored.holds_reference}")
    names |= {name for name, value in stored.adjustments.items() if value != Progress.STARTED}
    if stored.hold_status != HoldStatus.RELEASED:
        names.add("release")
    if stored.is_paid:
        names.add(writes.PAY)
    return names | {"cancel"} if stored.status == StoredStatus.CANCELLED else names
