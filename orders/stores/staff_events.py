"""Outbox events for the staff's changes that `orders.subscribers.store_changes` acts on."""

from __future__ import annotations

from idempotency.models import OutboxEvent, new_event_id
from idempotency.rows import write, write_time
from orders.accounting.store_changes import amount_unpaid, rounding_of
from orders.models import Order
from orders.stores.compare import is_shipped_unpaid
from orders.stores.records import OrderSnapshot, StoredOrder, StoredStatus


def address_changed(order: Order) -> OutboxEvent:
    return _event("store.address_changed", order)


def report_if_shipped_unpaid(
    order: Order, snapshot: OrderSnapshot, stored: StoredOrder | None
) -> None:
    """A lower total that the staff's edits do not explain leaves the amount to a manager."""
    if not (stored and is_shipped_unpaid(snapshot, stored)):
        return
    amount = order.amount_total - amount_unpaid(order)
    shown = (
        (stored.total or 0) - stored.refunded + rounding_of(order.currency, len(order.line_items))
    )
    is_certain = stored.status == StoredStatus.SHIPPED and shown >= amount
    write([_event("store.shipped_unpaid", order, amount=amount * is_certain)])


def _event(topic: str, order: Order, **details: object) -> OutboxEvent:
    event_id = new_event_id()
    return OutboxEvent(
        event_id=event_id,
        topic=topic,
        merchant=order.merchant_id,
        subject=event_id,
        sequence=1,
        payload={"order_id": order.id, **details},
        due_at=write_time(),
    )
