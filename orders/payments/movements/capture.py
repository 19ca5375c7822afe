"""Send, look up and settle the capture of an authorised payment."""

from __future__ import annotations

from datetime import datetime, timedelta

from idempotency.rows import Rows
from orders.core import events
from orders.core.api_objects.operation_documents import operation_and_order_document
from orders.core.rules.item_rules import ItemChoice
from orders.handlers.base import AUTHORIZATION_GONE, Handler, Outcome
from orders.handlers.look_up_request import LookUpRequest
from orders.models import Operation
from orders.payments.effects import balance
from orders.payments.effects.merchant_orders import sync_merchant_order_hold
from orders.payments.movements.base import (
    Effect,
    captured_by_others,
    locked_order,
    modification,
    origin_of,
    provider_origin,
)


def send(operation: Operation, handler: Handler, *, begin_within: timedelta) -> Outcome:
    """Capture the operation's amount; the provider releases the rest."""
    return handler.capture(modification(operation, begin_within=begin_within))


def look_up(handler: Handler, request: LookUpRequest) -> Outcome:
    """Ask the provider for a capture's outcome."""
    return handler.look_up_capture(request)


def amount_captured(operation: Operation) -> int:
    return operation.amount


def may_have_captured(operation: Operation, amount: int) -> bool:
    return amount == operation.amount


def succeed(operation: Operation, outcome: Outcome, *, now: datetime) -> Effect:
    """Record the captured amount on the order, and confirm the order."""
    order = locked_order(operation)
    from_status = order.status
    origin = origin_of(operation, now=now)
    stored = operation.handler_request.get("captured_items")
    amount_matches = outcome.captured_amount == operation.amount
    items = ItemChoice.load(stored) if stored and amount_matches else None
    rows = balance.captured(
        order, outcome.captured_amount, confirm=True, items=items, origin=origin
    )
    rows = rows or [events.operation_updated(operation)]
    return Effect(
        rows=[*rows, *sync_merchant_order_hold(order.checkout, order)],
        document=operation_and_order_document(operation, order),
        result_id=order.id,
        from_status=from_status,
        to_status=order.status,
    )


def fail(operation: Operation, outcome: Outcome | None, *, now: datetime) -> Rows:
    """Update the order if the payment was already captured or released. A capture has no hold."""
    if outcome is None or outcome.code != AUTHORIZATION_GONE:
        confirm = operation.merchant.auto_confirms
        return captured_by_others(operation, outcome, confirm=confirm, now=now)
    order = locked_order(operation)
    has_expired = outcome.decline_code == "automatic" or "expired" in outcome.decline_code.lower()
    rows = balance.voided(
        order, has_expired=has_expired, origin=provider_origin(operation, now=now)
    )
    balance.reopen(operation.purchase, order, now=now)
    return [*rows, *sync_merchant_order_hold(operation.purchase, order)]
