"""The holds and amounts for the plugin's box on an order's page."""

from __future__ import annotations

from dataclasses import asdict
from datetime import datetime
from functools import partial
from typing import Any

from orders.accounting.refunds_owed import amounts_owed
from orders.accounting.store_changes import amount_due, amount_unpaid
from orders.currencies import format_amount
from orders.models import Order, StoreOrder
from orders.refunds.store_offers import next_offer
from orders.stores.staff_requests import holds_for_store


def order_status(order: Order, *, refresh: bool, now: datetime) -> dict[str, Any]:
    """`refresh` schedules a sync. The plugin asks again until `is_syncing` is false."""
    row, money = order.store_order, partial(format_amount, currency=order.currency)
    if refresh:
        StoreOrder.wake(StoreOrder.objects.filter(order=order))
    is_retrying = row.pending_since and row.state != StoreOrder.State.REJECTED
    is_syncing = refresh or bool(row.due_at and (row.due_at <= now or is_retrying))
    failed = amounts_owed([order.id])[order.id]
    amounts = {
        "authorized": order.amount_total if order.payment_status == Order.Payment.AUTHORIZED else 0,
        "refunded": order.amount_refunded,
        "offline": order.amount_refunded_offline,
        "pending": order.amount_refund_pending,
        "disputed": order.amount_disputed,
        "failed": failed,
        "unpaid": 0 if is_syncing else amount_unpaid(order, covered=order.amount_disputed + failed),
        "due": 0 if is_syncing else amount_due(order),
    }
    offer = None if is_syncing else next_offer(order)
    return {
        "object": "order_status",
        "is_syncing": is_syncing,
        "holds": [hold.message for hold in holds_for_store(order)],
        "amounts": {name: money(amount) for name, amount in amounts.items() if amount},
        "offer": offer and {**asdict(offer), "money": money(offer.amount)},
    }
