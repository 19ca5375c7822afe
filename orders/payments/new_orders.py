"""Create the order of a checkout, with or without a charge."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from idempotency.rows import Rows
from orders.core import events
from orders.core.audit_lines import Origin
from orders.core.transitions import step
from orders.models import CheckoutSession, Operation, Order
from orders.models.orders import is_captured
from orders.search.searchable_fields import order_search
from orders.search.similar_names import note_names


def create_order(
    checkout: CheckoutSession, charge: Operation | None, *, origin: Origin, **fields: Any
) -> tuple[Order, Rows]:
    """Complete a locked checkout; return its order and all rows to write.

    `fields` are the order's id, merchant, buyer and payment columns.
    """
    order = Order(
        checkout=checkout,
        currency=checkout.currency,
        amount_total=checkout.amount_total,
        idempotency_key=origin.idempotency_key,
        generation=origin.generation,
        actor=origin.actor,
        merchant_order_id=checkout.merchant_order_id,
        line_items=checkout.line_items,
        shipping_address=checkout.shipping_address,
        metadata=checkout.metadata,
        event_sequence=1,
        created_at=origin.now,
        updated_at=origin.now,
        **fields,
    )
    is_paid = is_captured(order)
    order.payment_status = Order.Payment.CAPTURED if is_paid else Order.Payment.AUTHORIZED
    order.search = order_search(order, charge)
    note_names([order.buyer.get("name")])
    checkout.complete()
    rows: Rows = [order, checkout]
    if is_paid and order.merchant.confirms_at_once:
        system = replace(origin, actor="system:auto-confirm")
        rows.append(step(order, order.confirm, Order.Status.CONFIRMED, origin=system))
    rows.append(events.order_event(events.ORDER_CREATED, order, traceparent=origin.traceparent))
    return order, rows
