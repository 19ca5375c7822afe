"""Apply a stored provider event to its operation and order.

Events arrive late and out of order, so an event is a reason to read the payment. It stays pending
while an older response about its operation may still be in flight, or the read lags behind it.
"""

from __future__ import annotations

from orders.cards import events as card_events
from orders.clock import database_now
from orders.core.audit_entries import Origin
from orders.errors import ServiceUnavailable
from orders.handlers.base import Outcome, ProviderEventData, ProviderPayment, Result
from orders.models import Merchant, Operation, Order, ProviderEvent
from orders.payments import look_up
from orders.payments.outcomes import mismatches
from orders.payments.outcomes.late_outcomes import can_have_order, outcome_of
from orders.payments.settle import settle
from orders.payments.sync import fraud_warnings
from orders.payments.sync.provider_changes import (
    NO_CHANGES,
    PaymentUnreadable,
    read_and_sync,
    read_payment,
    sync_contradiction,
)
from orders.payouts import events as payout_events
from orders.reconciliation.lagging_reads import require_reversal
from orders.reconciliation.reconcile_payment import MONEY, reconcile_payment

LATE_CHARGE_RETURNED = "the provider took it besides, and all of it is back"


class EventNotSettledYet(ServiceUnavailable):
    """The event must wait until its operation is settled."""


def apply_event(
    merchant: Merchant, event: ProviderEvent, event_data: ProviderEventData, *, request_id: str
) -> str:
    """Apply an event, and return a short description of its effect.

    Raises:
        EventNotSettledYet, PaymentUnreadable, StaleRead: try again later.
    """
    actor = f"system:{event.handler}-event"
    if event_data.resource:
        package = card_events if event_data.resource.startswith("card") else payout_events
        return package.apply_event(merchant, event.handler, event_data, actor=actor)
    if event_data.outcome is None and not (
        event_data.reverses or event_data.modifies or event_data.fraud_signal
    ):
        return "ignored: it moves no money"
    operation = _operation_of(merchant, event.handler, event_data)
    effects = []
    order = _order_paid_by(merchant, event.handler, event_data.payment)
    if operation is not None:
        event.operation_id = operation.id
        if order is None and event_data.payment and event_data.payment == operation.contradicted_by:
            payment = _read(operation, event_data.payment)
            effect = sync_contradiction(operation.id, payment, now=database_now())
            require_reversal(event_data, payment)
            return effect
        effects.append(_apply_to_operation(operation, event_data, actor=actor))
        # Settling the operation may have created the order.
        order = order or _order_paid_by(merchant, event.handler, event_data.payment)
    if order is None and operation is None and _may_be_orphan(merchant, event_data):
        payment = _read(event, event_data.payment)
        finding = reconcile_payment(merchant, event.handler, payment, actor=actor)
        return f"its operation is lost: {finding.kind if finding else NO_CHANGES}"
    if order is None and operation is not None and event_data.reverses:
        effects.append(_apply_reversal_without_order(operation, event_data, actor=actor))
    if order is not None and _needs_sync(order, event_data):
        payment, effect = read_and_sync(order, actor=actor, request_id=request_id)
        require_reversal(event_data, payment)
        effects.append(effect)
    if event_data.fraud_signal and order is not None:
        origin = Origin(actor=actor, request_id=request_id, traceparent="", now=database_now())
        warning = fraud_warnings.apply_events(order.id, origin=origin)
        effects.append(f"fraud warning: {warning or 'none'}")
    elif event_data.fraud_signal and operation is not None and not operation.is_final:
        raise EventNotSettledYet("The payment has no order yet.")
    return "; ".join(effects) or "not a Sarvex payment"


def _apply_to_operation(operation: Operation, event_data: ProviderEventData, *, actor: str) -> str:
    """Look up an open operation, or record a late charge for a finished one."""
    is_charge = operation.type == Operation.Type.CHARGE
    outcome = event_data.outcome if is_charge else None
    if operation.is_final:
        if outcome is not None and _contradicts(operation, outcome):
            return _record_late_charge(operation, outcome, actor=actor)
        return f"the operation had already {operation.status}"
    if operation.submitted_at is None:
        if outcome is None or outcome.result is not Result.SUCCEEDED:
            return "the operation has not been sent"
        payment = _read(operation, outcome.reference)
        if payment.status not in MONEY:
            return "no money was taken"
        settle(operation.id, outcome_of(payment), actor=actor, now=database_now())
        return "an earlier attempt succeeded, and this one recovers it"
    status = _look_up(
        operation, event_data.payment if is_charge else event_data.reference, actor=actor
    )
    reports_end = outcome is not None and outcome.result is not Result.UNKNOWN
    if reports_end and status not in Operation.FINAL:
        raise EventNotSettledYet("A look-up does not confirm yet that the charge has ended.")
    return f"looked up: {status}"


def _look_up(operation: Operation, reference: str, *, actor: str) -> str:
    """Look up an operation and return its status.

    Raises:
        EventNotSettledYet: a response that may be older than the event is still in flight.
    """
    now = database_now()
    statuses = Operation.objects.values_list("status", flat=True)
    if not look_up.is_being_looked_up(operation, now=now):
        look_up.look_up(operation.id, actor=actor, now=now, reference=reference)
        status: str = statuses.get(id=operation.id)
        if status != Operation.Status.SUBMITTING:
            return status
    if operation.type == Operation.Type.REFUND:
        # Settle a failure now: a stale success would mark the order refunded, which is final.
        outcome = look_up.fetch_outcome(operation, operation.reference or reference)
        if outcome.result is Result.DECLINED and outcome.reference:
            settle(operation.id, outcome, actor=actor, now=database_now())
            return str(statuses.get(id=operation.id))
    raise EventNotSettledYet("The operation is being sent or looked up.")


def _record_late_charge(operation: Operation, snapshot: Outcome, *, actor: str) -> str:
    """Record a payment that its ended operation does not account for, unless it is released."""
    if _belongs_to_other_order(operation, snapshot.reference):
        return "the payment is recorded for another order"
    needs_order = can_have_order(operation, snapshot.amount, snapshot.currency)
    try:
        payment = _read(operation, snapshot.reference)
    except PaymentUnreadable:
        # A capture cannot be outdated, and an open checkout could be paid again while we wait.
        if not (needs_order and snapshot.captured_amount):
            raise
        outcome = snapshot
    else:
        if payment.status not in MONEY:
            return "no money was taken"
        if payment.is_fully_reversed and not needs_order:
            mismatches.record_payment(operation.id, payment)
            return LATE_CHARGE_RETURNED
        outcome = outcome_of(payment)
    settle(operation.id, outcome, actor=actor, now=database_now())
    return f"contradicts an operation that had already {operation.status}"


def _belongs_to_other_order(operation: Operation, payment: str) -> bool:
    """Whether another charge was manually resolved with this operation's payment."""
    order = _order_paid_by(operation.merchant, operation.handler, payment)
    return order is not None and order.id != operation.order_id


def _contradicts(operation: Operation, outcome: Outcome) -> bool:
    """Whether the outcome is a late success or a second payment for a finished charge."""
    succeeded = operation.status == Operation.Status.SUCCEEDED
    is_same_payment = succeeded and outcome.reference == operation.reference
    return outcome.result is Result.SUCCEEDED and not is_same_payment


def _apply_reversal_without_order(
    operation: Operation, event_data: ProviderEventData, *, actor: str
) -> str:
    """Apply a refund or dispute of a payment that has no order.

    The event waits while the charge is unresolved. If the charge was recorded as failed, a captured
    payment shows that it succeeded after all.
    """
    operation.refresh_from_db()
    if not operation.is_final:
        raise EventNotSettledYet("The payment has no order yet.")
    succeeded = operation.status == Operation.Status.SUCCEEDED
    if operation.type != Operation.Type.CHARGE:
        return "not a Sarvex order"
    if succeeded and operation.reference == event_data.payment:
        raise EventNotSettledYet("The payment's order was just created.")
    payment = _read(operation, event_data.payment)
    if not payment.captured_amount:
        return "no money was taken"
    if payment.is_fully_reversed and not can_have_order(
        operation, payment.amount, payment.currency
    ):
        mismatches.record_payment(operation.id, payment)
        return LATE_CHARGE_RETURNED
    settle(operation.id, outcome_of(payment), actor=actor, now=database_now())
    require_reversal(event_data, payment)
    return f"contradicts an operation that had already {operation.status}"


def _read(source: Operation | ProviderEvent, reference: str) -> ProviderPayment:
    return read_payment(source.merchant, source.handler, reference)


def _may_be_orphan(merchant: Merchant, event_data: ProviderEventData) -> bool:
    """Whether an unmatched event names an operation of this merchant that may have moved money."""
    may_have_moved = (
        event_data.outcome is not None and event_data.outcome.result is not Result.DECLINED
    )
    return (
        may_have_moved and bool(event_data.operation_id) and event_data.merchant_id == merchant.id
    )


def _operation_of(
    merchant: Merchant, handler: str, event_data: ProviderEventData
) -> Operation | None:
    """Return the newest attempt of the operation that the event names.

    A reversal or fraud event may name no operation, and can arrive before its payment is known. The
    operation id is then read from the payment at the provider.
    """
    root_id = event_data.operation_id
    is_known = root_id or _order_paid_by(merchant, handler, event_data.payment) is not None
    if not is_known and (event_data.reverses or event_data.fraud_signal) and event_data.payment:
        root_id = read_payment(merchant, handler, event_data.payment).operation_id
    if not root_id:
        return None
    operation = Operation.objects.filter(
        merchant=merchant, handler=handler, root_id=root_id, checkout__isnull=False
    ).first()
    return operation.latest_attempt() if operation else None


def _order_paid_by(merchant: Merchant, handler: str, payment: str) -> Order | None:
    if not payment:
        return None
    return Order.objects.filter(
        merchant=merchant, payment_handler=handler, payment_reference=payment
    ).first()


def _needs_sync(order: Order, event_data: ProviderEventData) -> bool:
    """Whether the payment may differ from the order. Most events only confirm known changes."""
    # A review also closes when its payment is refunded or disputed.
    if (
        event_data.reverses
        or event_data.modifies
        or event_data.fraud_signal == fraud_warnings.REVIEW_CLOSED
    ):
        return True
    if event_data.outcome is None:
        return False
    # An authorisation can be captured or voided outside Sarvex, and a manual resolution can be
    # wrong.
    was_captured = (
        event_data.outcome.result is Result.SUCCEEDED and event_data.outcome.captured_amount > 0
    )
    was_released = event_data.outcome.result is Result.DECLINED
    if order.amount_captured:
        return was_released or (
            was_captured and event_data.outcome.captured_amount != order.amount_captured
        )
    return was_captured or (was_released and order.payment_status == Order.Payment.AUTHORIZED)
