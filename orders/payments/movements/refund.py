"""A refund's end: the money is back with the buyer, or the order's balance has it again."""

from __future__ import annotations

from datetime import datetime, timedelta

from idempotency.models import OutboxEvent
from idempotency.rows import Rows
from orders.core import audit_lines, events, mail_events
from orders.core.api_objects.documents import operation_and_order_document
from orders.core.audit_lines import Origin
from orders.handlers.base import AMOUNT_NOT_ALLOWED, BY_HAND, Handler, Outcome, Result
from orders.handlers.look_up_request import LookUpRequest
from orders.models import ExternalMovement, Operation, Order
from orders.payments.effects import balance
from orders.payments.effects.merchant_orders import follow_money
from orders.payments.movements.base import Effect, locked_order, modification, origin_of


def send(operation: Operation, handler: Handler, *, begin_within: timedelta) -> Outcome:
    """Send captured money back."""
    reason = operation.handler_request.get("reason", "")
    accepted_reason = reason if reason in handler.refund_reasons else ""
    return handler.refund(
        modification(operation, begin_within=begin_within, reason=accepted_reason)
    )


def look_up(handler: Handler, request: LookUpRequest) -> Outcome:
    """Ask the provider for a refund's outcome."""
    return handler.look_up_refund(request)


def amount_captured(operation: Operation) -> int:
    return 0


def may_have_captured(operation: Operation, amount: int) -> bool:
    return amount == 0


def succeed(operation: Operation, outcome: Outcome, *, now: datetime) -> Effect:
    """Turn the held amount into a refunded one."""
    order, origin = locked_order(operation), origin_of(operation, now=now)
    from_status = order.status
    external_rows = no_longer_external(operation, operation.reference, order, origin=origin)
    balance_rows = balance.refunded(order, operation.amount, origin=origin)
    return Effect(
        rows=[
            *external_rows,
            *balance_rows,
            tell(operation, order),
            *follow_money(order.checkout, order),
        ],
        document=operation_and_order_document(operation, order),
        result_id=operation.id,
        from_status=from_status,
        to_status=order.status,
    )


def fail(operation: Operation, outcome: Outcome | None, *, now: datetime) -> Rows:
    """Give the held amount back to the balance.

    Where the provider said no, or has no trace of it, somebody may have refunded at its desk:
    the payment is read whole.
    """
    order = locked_order(operation)
    rows = balance.refund_failed(order, operation.amount, origin=origin_of(operation, now=now))
    is_told = outcome is not None and (
        (outcome.result is Result.DECLINED and outcome.code != BY_HAND)
        or outcome.absent_at is not None
    )
    again = [events.payment_check(operation)] if is_told else []
    if outcome is not None and outcome.code != AMOUNT_NOT_ALLOWED:
        rows += mail_events.refund_failed(operation, order)
    return [*rows, tell(operation, order), *again]


def turn_back(operation: Operation, order: Order, *, reason: str = "", origin: Origin) -> Rows:
    """Give a made refund's amount back to the balance, once: the bank has turned it back."""
    if operation.reversed_at is not None:
        return []
    operation.reversed_at, operation.reversal_reason = origin.now, reason
    operation.save(update_fields=["reversed_at", "reversal_reason"])
    balance_rows = balance.refund_reversed(order, operation.amount, origin=origin)
    line = audit_lines.reversed_refund(operation, now=origin.now)
    notice = mail_events.refund_failed(operation, order)
    return [line, *balance_rows, tell(operation, order), *notice]


def tell(operation: Operation, order: Order) -> OutboxEvent:
    """Return the event of a refund's end, counted up among its order's."""
    order.event_sequence += 1
    return events.refund_event(operation, order)


def no_longer_external(
    operation: Operation, reference: str, order: Order, *, origin: Origin
) -> Rows:
    """Count a refund once that was taken for somebody else's until now: it is the operation's."""
    movement = ExternalMovement.objects.filter(
        order=order,
        kind=ExternalMovement.Kind.REFUND,
        handler=operation.handler,
        reference=reference,
        operation=None,
    ).first()
    if movement is None:
        return []
    movement.operation, movement.updated_at = operation, origin.now
    movement.save(update_fields=["operation", "updated_at"])
    return balance.count_external(order, origin=origin)
