"""A void's end: the reserved money is released and the order off, or it is still reserved."""

from __future__ import annotations

from datetime import datetime, timedelta

from idempotency.rows import Rows
from orders.core import events
from orders.core.api_objects.documents import operation_and_order_document
from orders.handlers.base import Handler, Outcome
from orders.handlers.look_up_request import LookUpRequest
from orders.models import Operation
from orders.payments.effects import balance
from orders.payments.effects.merchant_orders import follow_money
from orders.payments.movements.base import (
    Effect,
    captured_by_others,
    locked_order,
    modification,
    origin_of,
)


def send(operation: Operation, handler: Handler, *, begin_within: timedelta) -> Outcome:
    """Release the reserved money."""
    return handler.void(modification(operation, begin_within=begin_within))


def look_up(handler: Handler, request: LookUpRequest) -> Outcome:
    """Ask the provider for a void's outcome."""
    return handler.look_up_void(request)


def amount_captured(operation: Operation) -> int:
    """Return that nothing may have been captured."""
    return 0


def may_have_captured(operation: Operation, amount: int) -> bool:
    return amount == 0


def succeed(operation: Operation, outcome: Outcome, *, now: datetime) -> Effect:
    """Cancel the order. Its checkout stays completed: whoever voids does not sell it again."""
    order = locked_order(operation)
    before = order.status
    rows = balance.voided(order, origin=origin_of(operation, now=now))
    rows = rows or [events.operation_updated(operation)]
    return Effect(
        rows=[*rows, *follow_money(order.checkout, order)],
        document=operation_and_order_document(operation, order),
        result_id=order.id,
        from_status=before,
        to_status=order.status,
    )


def fail(operation: Operation, outcome: Outcome | None, *, now: datetime) -> Rows:
    """Hold nothing; where the provider has captured the money, the order says so.

    Who wanted to call the order off does not want its goods sent: it is not confirmed by that.
    """
    return captured_by_others(operation, outcome, confirm=False, now=now)
