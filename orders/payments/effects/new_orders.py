"""Create the order of a checkout, with or without a charge."""

from __future__ import annotations

from dataclasses import replace
from datetime import datetime
from typing import Any

from django.conf import settings

from idempotency.rows import Rows
from orders.accounting.shipping_holds import Code
from orders.core import events, mail_events
from orders.core.api_objects.order_documents import order_document
from orders.core.audit_entries import Origin
from orders.core.order_serials import next_serial
from orders.core.rules.transitions import apply_transition
from orders.handlers.modes import free_order_mode
from orders.models import CheckoutSession, Operation, Order, OrphanCharge, StoreOrder
from orders.models.orders import is_captured
from orders.payments.effects import stock

WAS_OPEN = (
    "Recovered from its checkout. The backup had its payment without an outcome, so the buyer may"
    " have had no receipt."
)


def create_order(
    checkout: CheckoutSession, charge: Operation | None, *, origin: Origin, **fields: Any
) -> tuple[Order, dict[str, Any], Rows]:
    """Complete a locked checkout; return its order, the order's API object and all rows to write.

    `fields` are the order's id, merchant, buyer and payment columns.
    """
    details = charge.handler_request if charge else {}
    was_lost = charge is not None and _was_order_lost(charge, fields["payment_reference"])
    order = Order(
        checkout=checkout,
        currency=checkout.currency,
        amount_total=checkout.amount_total,
        idempotency_key=origin.idempotency_key,
        generation=origin.generation,
        actor=details.get("owner", origin.actor),
        merchant_order_id=checkout.merchant_order_id,
        serial=(charge and charge.planned_serial) or next_serial(checkout.merchant_id),
        line_items=checkout.line_items,
        shipping_address=checkout.shipping_address,
        metadata=checkout.metadata,
        livemode=charge.livemode if charge else free_order_mode(checkout.merchant),
        noted_holds=[Code.RECOVERED.value] if was_lost else None,
        event_sequence=1,
        created_at=origin.now,
        updated_at=origin.now,
        **fields,
    )
    is_paid = is_captured(order)
    order.payment_status = Order.Payment.CAPTURED if is_paid else Order.Payment.AUTHORIZED
    checkout.complete()
    rows: Rows = [order, checkout]
    is_excluded, store_id = order.is_excluded, None
    if is_excluded:
        checkout.pays_merchant_order = None
        if checkout.pricing is not None:
            stock.release(checkout)
    elif checkout.pricing is not None:
        is_test = order.livemode is False
        order.stock_available = stock.deduct(checkout, is_captured=is_paid, is_test=is_test)
        store_id = checkout.pricing_store_id
    else:  # A merchant that names its own order number has that order in its shop already.
        is_in_shop = order.merchant_order_id or details.get("may_be_in_shop")
        store_id = None if is_in_shop else order.merchant.store_id
    if store_id is not None:
        since = _may_have_had_order_since(charge, now=origin.now) if charge else None
        rows.append(StoreOrder(order=order, store_id=store_id, may_exist_since=since))
    if is_paid and order.stock_available and order.merchant.auto_confirms and not is_excluded:
        system = replace(origin, actor="system:auto-confirm")
        rows.append(apply_transition(order, order.confirm, Order.Status.CONFIRMED, origin=system))
    document, traceparent = order_document(order), origin.traceparent
    rows.append(
        events.order_event(events.ORDER_CREATED, order, document=document, traceparent=traceparent)
    )
    if not was_lost or (charge and charge.is_budget_purchase):  # which is always announced
        rows += mail_events.order_placed(order, charge, traceparent=traceparent)
    return order, document, rows


def _was_order_lost(charge: Operation, reference: str) -> bool:
    """Whether a restore may have lost the charge's order, after its emails and its parcel.

    If the backup had the charge without its outcome, an orphan is saved to hold the order.
    """
    merchant, is_retry = charge.merchant, charge.root_id != charge.id
    if is_retry and (orphan := charge.orphan_charges.first()):
        return orphan.needs_check
    if not (until := merchant.lost_until) or merchant.restored_since:
        return False  # reopening holds the orders that reconciliation has created
    first = charge
    if is_retry and charge.is_recovery:
        first = Operation.objects.filter(root_id=charge.root_id).earliest("created_at")
    if is_older := first.created_at < until:
        found = {"operation": charge, "amount": charge.amount, "currency": charge.currency}
        found |= {"made_at": first.created_at, "needs_check": True, "note": WAS_OPEN}
        OrphanCharge.objects.get_or_create(
            merchant=merchant, handler=charge.handler, reference=reference, defaults=found
        )
    return is_older


def _may_have_had_order_since(charge: Operation, *, now: datetime) -> datetime | None:
    """Return since when a late charge may have had an order, and a store copy, before a restore."""
    if charge.root_id != charge.id:
        return charge.purchase.created_at
    is_late = charge.looks or now - charge.created_at > settings.SARVEX_STALE_AFTER
    return charge.created_at if is_late else None
