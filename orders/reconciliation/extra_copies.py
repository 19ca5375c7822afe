"""Findings about orders that a store should not have: duplicates, and ones unknown to Sarvex."""

from __future__ import annotations

from orders.anomalies.anomaly_kinds import EXTRA_COPIES, STORE_ORDER_DUPLICATED, STORE_ORDER_UNKNOWN
from orders.base import storable
from orders.models import Finding, Store, StoreOrder
from orders.stores.compare import is_closed
from orders.stores.records import OrderSnapshot, StoredOrder, StoredStatus


def is_live(copy: StoredOrder) -> bool:
    return copy.status not in (StoredStatus.DELETED, StoredStatus.CANCELLED)


def recorded(store: Store) -> dict[tuple[str, str], Finding]:
    """Return a store's findings that have not ended, by kind and order id."""
    findings = Finding.present().filter(
        merchant=store.merchant_id, kind__in=EXTRA_COPIES, evidence__store_id=store.id
    )
    return {(finding.kind, finding.evidence["claimed_order_id"]): finding for finding in findings}


def duplicate_finding(
    row: StoreOrder, order: OrderSnapshot, live: list[StoredOrder]
) -> Finding | None:
    """Return a finding if the store has more live copies than the order needs.

    If only a duplicate is left of an order that needs one, the sync state reports that.
    """
    extra = [copy for copy in live if copy.id != row.stored_id]
    if not extra or (len(live) == 1 and not is_closed(order)):
        return None
    return Finding(
        merchant_id=row.order.merchant_id,
        kind=STORE_ORDER_DUPLICATED,
        subject=row.order_id,
        detail=(
            f"Order {row.order.merchant_order_id or row.order_id} is in the store more than once."
            f" Cancel or trash {_numbers(extra)} there, so that it is not shipped as well."
        ),
        evidence={
            **_evidence(row.store_id, row.order_id, live),
            "order_ids": [row.order_id],
            "checkout_session_ids": [row.order.checkout_id],
        },
    )


def unknown(store: Store, order_id: str, live: list[StoredOrder]) -> Finding | None:
    """Return a finding if the store has a live copy of an order that Sarvex does not have."""
    if not live:
        return None
    return Finding(
        merchant_id=store.merchant_id,
        kind=STORE_ORDER_UNKNOWN,
        subject=storable.name(f"{store.id}:{order_id}", max_length=255),
        detail=(
            f"The store has {_numbers(live)} as Sarvex order {order_id[:100]}, which does not"
            " exist here. Check that it was paid before shipping it."
        ),
        evidence=_evidence(store.id, order_id, live),
    )


def _numbers(copies: list[StoredOrder]) -> str:
    return " and ".join(f"order {storable.text(copy.number, max_length=100)}" for copy in copies)


def _evidence(store_id: int, order_id: str, copies: list[StoredOrder]) -> dict[str, object]:
    return {
        "store_id": store_id,
        "claimed_order_id": order_id,
        "stored_ids": [storable.text(copy.id) for copy in copies],
        "order_ids": [],
        "operation_ids": [],
    }
