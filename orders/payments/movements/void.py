"""Send, look up and settle a void, which releases an authorisation and cancels its order."""

from __future__ import annotations

from datetime import datetime, timedelta

from idempotency.rows import Rows
from orders.core import events
from orders.core.api_objects.operation_documents import operation_and_order_document
from orders.handlers.base import Handler, Outcome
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
)


def send(operation: Operation, handler: Handler, *, begin_within: timedelta) -> Outcome:
    return handler.void(modification(operation, begin_within=begin_within))


def look_up(handler: Handler, request: LookUpRequest) -> Outcome:
    """Ask the provider for a void's outcome."""
    return handler.look_up_void(request)


def amount_captured(operation: Operation) -> int:
    return 0


def may_have_captured(operation: Operation, amount: int) -> bool:
    return amount == 0


def succeed(operation: Operation, outcome: Outcome, *, now: datetime) -> Effect:
    """Cancel the order. Its checkout stays completed, so a voided purchase is not sold again."""
    order = locked_order(operation)
    from_status = order.status
    rows = balance.voided(order, origin=origin_of(operation, now=now))
    rows = rows or [events.operation_updated(operation)]
    return Effect(
        rows=[*rows, *sync_merchant_order_hold(order.checkout, order)],
        document=operation_and_order_document(operation, order),
        result_id=order.id,
        from_status=from_status,
        to_status=order.status,
    )


def fail(operation: Operation, outcome: Outcome | None, *, now: datetime) -> Rows:
    """Update the order if the payment was already captured. A void has no hold to release.

    The order is not confirmed: a merchant who tried to cancel it does not want it shipped.
    """
    return captured_by_others(operation, outcome, confirm=False, now=now)
