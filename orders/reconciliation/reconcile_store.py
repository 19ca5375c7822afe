"""Compare a store's orders with Sarvex's. Nothing is written to the store.

A missing or different copy becomes the state of its `StoreOrder`, as it would in a sync, so an
order has one finding whichever of the two noticed it.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from datetime import timedelta
from functools import partial

from django.db import transaction
from django.db.models import Exists, OuterRef

from orders.anomalies.anomaly_kinds import STORE_ORDER_DUPLICATED, STORE_ORDER_UNKNOWN
from orders.anomalies.record import upsert_findings
from orders.anomalies.store_anomalies import KIND_BY_STATE, describe_order
from orders.base import storable
from orders.clock import database_now
from orders.core import locks
from orders.models import Finding, Order, Store, StoreOrder
from orders.reconciliation import extra_copies
from orders.reconciliation.discrepancies import Discrepancy
from orders.stores.base import ShippingDetails
from orders.stores.compare import digest, shipping_digest
from orders.stores.records import OrderSnapshot, StoredOrder
from orders.stores.registry import connector_for
from orders.stores.results import verdict
from orders.stores.shipped_statuses import with_shipped_status
from orders.stores.snapshots import snapshot_of

State = StoreOrder.State
WINDOW = timedelta(days=30)
# A store may not count a change to a parcel as one to its order, so recent ones are read again.
PARCELS_WINDOW = timedelta(days=7)
BATCH_SIZE = 500


@dataclass(slots=True)
class StoreCounts:
    """The store's orders that were listed, and Sarvex's that were compared or were being synced."""

    listed: int = 0
    compared: int = 0
    skipped: int = 0
    differences: list[Discrepancy] = field(default_factory=list)


def reconcile_store(store: Store, *, window: timedelta = WINDOW) -> Iterator[StoreCounts]:
    """Reconcile the orders of the last `window` and those with an open finding.

    Yields the running counts after each batch and when the run is complete.

    Raises:
        StoreError: the run is incomplete. New findings are recorded, but none is resolved.
    """
    return _Run(store, window).run()


class _Run:
    def __init__(self, store: Store, window: timedelta) -> None:
        self._store, self._window, self._began_at = store, window, database_now()
        self._connector = connector_for(store)
        self._counts = StoreCounts()
        # Order id → the store's key → the listed copy. None is a copy known only from a finding.
        self._copies: defaultdict[str, dict[str, StoredOrder | None]] = defaultdict(dict)
        self._findings = extra_copies.recorded(store)
        self._resolutions: list[Callable[[], object]] = []

    def run(self) -> Iterator[StoreCounts]:
        for finding in self._findings.values():
            for stored_id in finding.evidence["stored_ids"]:
                self._copies[finding.evidence["claimed_order_id"]][stored_id] = None
        for copy in self._connector.list_orders(within=self._window):
            self._copies[storable.text(copy.order_id)][copy.id] = with_shipped_status(
                self._store, copy
            )
            self._counts.listed += 1
            if self._counts.listed % BATCH_SIZE == 0:
                yield self._counts
        order_ids = sorted(self._own_ids() | self._copies.keys())
        for start in range(0, len(order_ids), BATCH_SIZE):
            yield self._counts
            self._reconcile_batch(order_ids[start : start + BATCH_SIZE])
        for resolve in self._resolutions:
            resolve()
        if self._window >= WINDOW:
            Store.objects.filter(id=self._store.id).update(reconciled_at=self._began_at)
        yield self._counts

    def _own_ids(self) -> set[str]:
        recent = self._store.orders.filter(created_at__gte=self._began_at - self._window)
        accepted = Finding.present().filter(
            merchant=self._store.merchant_id,
            kind__in=KIND_BY_STATE.values(),
            subject=OuterRef("pk"),
            closed_at__isnull=False,
        )
        unsynced = StoreOrder.unsynced().filter(~Exists(accepted), store=self._store)
        return {*recent.values_list("pk", flat=True), *unsynced.values_list("pk", flat=True)}

    def _reconcile_batch(self, order_ids: list[str]) -> None:
        # An order that belongs to another store or merchant is known, but is not checked here.
        known = set(Order.objects.filter(id__in=order_ids).values_list("id", flat=True))
        rows = self._store.orders.select_related("order__checkout").in_bulk(known)
        for order_id in order_ids:
            if order_id not in known:
                copies = self._read_copies(order_id)
                finding = extra_copies.unknown(self._store, order_id, copies)
                self._record_copies(STORE_ORDER_UNKNOWN, order_id, finding)
                continue
            self._record_copies(STORE_ORDER_UNKNOWN, order_id, None)
            if row := rows.get(order_id):
                snapshot = snapshot_of(row.order)
                self._reconcile_copy(row, snapshot)
                self._look_for_duplicates(row, snapshot)

    def _reconcile_copy(self, row: StoreOrder, snapshot: OrderSnapshot) -> None:
        if _is_being_synced(row):
            self._counts.skipped += 1
            return
        self._counts.compared += 1
        copy = self._copies[row.order_id].get(row.stored_id)
        if copy and row.state == verdict(snapshot, copy)[0] == State.SYNCED:
            if self._may_have_missed_a_change(row, copy):
                StoreOrder.wake(StoreOrder.objects.filter(pk=row.pk))
            return
        # The list may predate the last sync, and absence from it proves nothing.
        copy = self._connector.read_order(row.order_id, row.stored_id)
        copy = copy and with_shipped_status(self._store, copy)
        if copy and copy.parcels_status and isinstance(self._connector, ShippingDetails):
            copy = self._connector.read_shipping(snapshot, copy)  # its parcels may be unreadable
        state, detail = verdict(snapshot, copy)
        if state == State.SYNCED:
            self._resolutions.append(partial(_record_state, row, state, detail))
        elif _record_state(row, state, detail):
            kind = KIND_BY_STATE[state]
            self._report(kind, row.order_id, describe_order(row, kind))

    def _may_have_missed_a_change(self, row: StoreOrder, copy: StoredOrder) -> bool:
        is_recent = row.created_at > self._began_at - PARCELS_WINDOW
        return (
            digest(copy) != row.stored_digest
            or row.shipping_digest
            not in ("", shipping_digest(copy), shipping_digest(copy, with_goods=False))
            or bool(copy.parcels_status and (is_recent or row.order.status in Order.UNSHIPPED))
        )

    def _look_for_duplicates(self, row: StoreOrder, snapshot: OrderSnapshot) -> None:
        if row.state == State.PENDING:
            return
        finding = None
        if self._copies[row.order_id].keys() - {row.stored_id}:
            if row.stored_id:
                self._copies[row.order_id].setdefault(row.stored_id, None)
            finding = extra_copies.duplicate_finding(row, snapshot, self._read_copies(row.order_id))
        self._record_copies(STORE_ORDER_DUPLICATED, row.order_id, finding)

    def _read_copies(self, order_id: str) -> list[StoredOrder]:
        """Return the order's live copies as they are now."""
        copies = [
            self._connector.read_order(order_id, stored_id)
            for stored_id, listed in sorted(self._copies[order_id].items())
            if listed is None or extra_copies.is_live(listed)
        ]
        return [copy for copy in copies if copy and extra_copies.is_live(copy)]

    def _record_copies(self, kind: str, order_id: str, finding: Finding | None) -> None:
        if finding:
            finding.occurred_at = self._began_at
            upsert_findings([finding], now=self._began_at)
            self._report(kind, finding.subject, finding.detail)
        elif earlier := self._findings.get((kind, order_id)):
            # Unless a later run has seen it meanwhile.
            unseen = Finding.present().filter(id=earlier.id, last_seen_at__lt=self._began_at)
            end = partial(unseen.update, ended_at=self._began_at, ended_as=Finding.End.GONE)
            self._resolutions.append(end)

    def _report(self, kind: str, subject: str, detail: str) -> None:
        closed = Finding.present().filter(merchant=self._store.merchant_id).exclude(closed_at=None)
        if not closed.filter(kind=kind, subject=subject, detail=detail).exists():
            self._counts.differences.append(
                Discrepancy(kind=kind, reference=subject, detail=detail)
            )


def _is_being_synced(row: StoreOrder) -> bool:
    return (
        row.state in (State.PENDING, State.REJECTED)
        or not row.stored_id
        or row.lease_until is not None
        or row.synced_sequence != row.order.event_sequence
    )


@transaction.atomic(durable=True)
def _record_state(row: StoreOrder, state: str, detail: str) -> bool:
    """Save a verdict, unless the order was changed or synced since `row` was read."""
    if locks.order(row.order_id).event_sequence != row.order.event_sequence:
        return False
    unchanged = StoreOrder.objects.filter(pk=row.pk, claims=row.claims)
    if (row.state, row.detail) == (state, detail):
        return unchanged.exists()
    row.state, row.detail = state, detail
    # The sync then rewrites the store's missing changes, and imports any shipment.
    return bool(unchanged.update(state=state, detail=detail) and StoreOrder.wake(unchanged))
