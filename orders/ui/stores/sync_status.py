"""Describe a `StoreOrder` in plain words."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime

from django.conf import settings
from django.db.models import QuerySet

from orders.models import Store, StoreOrder
from orders.stores.compare import SHIPPED_UNPAID
from orders.stores.registry import connector_class
from orders.ui.states import State

SyncState = StoreOrder.State
IN_SYNC = State("In sync", "good", "check")
SYNCING = State("Syncing", "busy", "half")
DELAYED = State("Delayed", "warn", "ring")
PAYMENT_WITHHELD = (
    State("Payment withheld", "bad", "dot"),
    (
        "The store might ship this order as soon as it is paid there, so Sarvex waits until the"
        " cause ends. To let it ship now, choose Retry and tick “Send the payment anyway”."
    ),
)
SYNCED = "The store was up to date at the last sync."
NO_COPY = "The order is closed, and the store needs no copy of it."
PROBLEMS: dict[str, tuple[State, str]] = {
    SyncState.DIFFERS: (
        State("Differs", "bad", "dot"),
        "The store's copy differs from this order. Correct it in the store, then retry.",
    ),
    SyncState.MISSING: (
        State("Deleted in the store", "bad", "cross"),
        "The order was deleted in the store. Sarvex does not write it again on its own.",
    ),
    SyncState.REJECTED: (
        State("Rejected", "bad", "cross"),
        "The store rejected this order or a change to it. Fix the cause in the store, then retry.",
    ),
}


@dataclass(frozen=True, slots=True, kw_only=True)
class SyncStatus:
    """`next_attempt_at` is None if no attempt is planned, or if `is_due` says that one is due."""

    row: StoreOrder
    state: State
    summary: str
    cause: str = ""
    next_attempt_at: datetime | None = None
    is_due: bool = False

    @property
    def is_synced(self) -> bool:
        return self.state == IN_SYNC

    @property
    def has_problem(self) -> bool:
        return self.state not in (IN_SYNC, SYNCING)


def store_orders() -> QuerySet[StoreOrder]:
    """Return all store orders with their stores, without reading any credentials."""
    return StoreOrder.objects.select_related("store").defer("store__sealed")


def store_label(store: Store) -> str:
    """Return the name of the store's system, such as WooCommerce."""
    is_installed = store.kind in settings.STORE_CONNECTORS
    return connector_class(store.kind).label if is_installed else store.kind


def sync_status(row: StoreOrder, *, now: datetime) -> SyncStatus:
    if row.state == SyncState.SYNCED:
        return SyncStatus(row=row, state=IN_SYNC, summary=SYNCED if row.stored_id else NO_COPY)
    store, cause = row.store, row.detail
    if row.is_withheld:
        state, summary = PAYMENT_WITHHELD
    elif row.state in PROBLEMS:
        state, summary = PROBLEMS[row.state]
        summary = "Capture the payment in Sarvex." if cause == SHIPPED_UNPAID else summary
    else:
        # While its store is paused, an order is not tried and has no error of its own.
        cause = cause or (store.last_error if store.failing_since else "")
        state = DELAYED if cause or row.unconfirmed_write else SYNCING
        summary = _pending_summary(row, is_delayed=state == DELAYED)
    attempt_at = row.due_at and max(row.due_at, store.paused_until or row.due_at)
    is_due = attempt_at is not None and attempt_at <= now
    return SyncStatus(
        row=row,
        state=state,
        summary=summary,
        cause=cause,
        next_attempt_at=None if is_due else attempt_at,
        is_due=is_due,
    )


def _pending_summary(row: StoreOrder, *, is_delayed: bool) -> str:
    if row.unconfirmed_write:
        return (
            "The store has not confirmed the last update, which may have arrived. Sarvex checks"
            " before it writes again, so do not enter it by hand."
        )
    subject = "The latest change to this order" if row.stored_id else "This order"
    if is_delayed:
        return f"{subject} is waiting for the store. Sarvex keeps trying; do not enter it by hand."
    return f"{subject} is being written to the store."
