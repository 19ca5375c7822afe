"""Sync an order with changes made to its payment outside Sarvex. Never moves money.

A webhook only triggers a read. The payment's current state at the provider decides, regardless of
the events' content or order. Changes that Sarvex made are settled through their operations. Other
refunds and disputes are stored as `ExternalMovement` rows and counted in the order's balance.
"""

from __future__ import annotations

from collections.abc import Iterable
from copy import copy
from datetime import datetime

import structlog
from django.db import connection, transaction

from audit.models import MutationAttempt
from idempotency.rows import Rows, write
from orders.clock import database_now
from orders.core import audit_entries, events, locks
from orders.core.audit_entries import Origin
from orders.core.rules.order_rules import pending_capture_or_void
from orders.errors import ServiceUnavailable
from orders.handlers.base import (
    PROVIDER,
    REFUND_PENDING,
    Outcome,
    ProviderPayment,
    Result,
    Reversal,
)
from orders.handlers.registry import handler_for
from orders.models import Merchant, Operation, Order
from orders.payments import look_up
from orders.payments.effects import balance, reservations
from orders.payments.effects.merchant_orders import sync_merchant_order_hold
from orders.payments.movements.base import provider_origin
from orders.payments.movements.charge import hold_late_charge
from orders.payments.movements.refund import record_reversal
from orders.payments.outcomes import mismatches
from orders.payments.outcomes.double_charges import update_charged_twice
from orders.payments.settle import settle
from orders.payments.sync import fraud_warnings
from orders.payments.sync.discrepancies import discrepancy
from orders.payments.sync.external_movements import (
    UNSUCCESSFUL_STATUSES,
    apply_dispute_terms,
    apply_external,
)

log = structlog.get_logger(__name__)


NO_CHANGES = "nothing new"
OUTDATED_READ = "a newer state is already recorded"


class PaymentUnreadable(ServiceUnavailable):
    """The payment cannot be read from the provider right now. Retry later."""


def read_payment(merchant: Merchant, handler: str, reference: str) -> ProviderPayment:
    """Return a payment's current state. Raises `PaymentUnreadable`."""
    payment = handler_for(handler, merchant).read_payment(reference)
    if payment is None:
        raise PaymentUnreadable("The payment cannot be read from the provider right now.")
    return payment


def sync_payment(order_id: str, *, actor: str, request_id: str) -> str:
    """Update an order from its payment at the provider, and return a summary of the changes.

    Safe to repeat. Of two concurrent calls, the one that read the payment later wins.

    Raises:
        PaymentUnreadable
    """
    order = Order.objects.select_related("merchant").get(id=order_id)
    if order.is_free:
        return NO_CHANGES
    return read_and_sync(order, actor=actor, request_id=request_id)[1]


def read_and_sync(order: Order, *, actor: str, request_id: str) -> tuple[ProviderPayment, str]:
    """Run `sync_payment` for an order with a payment. Return the payment and the summary."""
    _look_up_open_operations(order, actor=actor)
    read_at = database_now()
    connection.close()
    payment = read_payment(order.merchant, order.payment_handler, order.payment_reference)
    origin = Origin(actor=actor, request_id=request_id, traceparent="", now=database_now())
    summary, contradicted = _apply(order.id, payment, read_at=read_at, origin=origin)
    for operation_id, reversal in contradicted:
        settle(operation_id, _refund_outcome(reversal), actor=actor, now=origin.now)
    return payment, summary


@transaction.atomic(durable=True)
def sync_contradiction(operation_id: str, payment: ProviderPayment, *, now: datetime) -> str:
    """Record whether the payment that contradicts a charge has been returned; return a summary.

    The contradiction ends only when the merchant has none of that payment's funds. It reopens if a
    refund of the payment later fails.
    """
    operation = locks.operation(operation_id)
    if payment.reference != operation.contradicted_by:
        return NO_CHANGES
    if operation.mismatch_amount or payment.is_fully_reversed or payment.refunded_amount:
        write([operation, *mismatches.apply_payment(operation, payment, now=now)])
    if payment.is_fully_reversed != (operation.contradiction_ended_at is not None):
        operation.contradiction_ended_at = now if payment.is_fully_reversed else None
        entry = audit_entries.contradiction_followed(operation, now=now)
        write([operation, entry, *reservations.sync_late_payment(operation, payment)])
        if operation.status in UNSUCCESSFUL_STATUSES and not payment.is_fully_reversed:
            hold_late_charge(operation)
        else:
            balance.reopen_unless_held(operation.purchase)
            write([operation.purchase, *sync_merchant_order_hold(operation.purchase)])
        update_charged_twice(operation.subject_id, origin=provider_origin(operation, now=now))
    state = "all of it is back" if payment.is_fully_reversed else "some of it is not back"
    return f"contradicts the operation, and {state}"


def _look_up_open_operations(order: Order, *, actor: str) -> None:
    """Look up the order's open operations, so that they are not mistaken for external changes."""
    unsettled = [Operation.Status.SUBMITTING, Operation.Status.INDETERMINATE]
    for operation_id in order.operations.filter(status__in=unsettled).values_list("id", flat=True):
        look_up.look_up(operation_id, actor=actor, now=database_now())


@transaction.atomic(durable=True)
def _apply(
    order_id: str, payment: ProviderPayment, *, read_at: datetime, origin: Origin
) -> tuple[str, list[tuple[str, Reversal]]]:
    order = locks.order_and_checkout(order_id)
    if order.provider_seen_at is not None and (
        # A sync time in the future means that the clock was set back, so it is ignored.
        read_at <= order.provider_seen_at <= database_now()
    ):
        return OUTDATED_READ, []
    if payment.reference != order.payment_reference:
        log.error("payment_mismatch", order=order.id, payment=payment.reference)
        return "the provider returned a different payment", []
    if payment.currency != order.currency:
        write([order, *_record_sync(order, payment, read_at=read_at, origin=origin)])
        return "the provider has it in another currency", []
    # A list that grows while it is read may show a reversal twice: it counts once.
    reversals = {
        (reversal.kind, reversal.reference): reversal for reversal in payment.reversals
    }.values()
    refunds = order.operations.filter(type=Operation.Type.REFUND).order_by("-retry_count")
    # Each match has its own copy, so that applying one does not change how another is decided.
    matches = [(copy(_matching_refund(refunds, reversal)), reversal) for reversal in reversals]
    # Failures first: a refund counted together with its replacement could look like a full refund.
    matches.sort(key=lambda match: match[1].status != "failed")
    rows = _apply_status(order, payment, origin=origin)
    # Reversed refunds restore the balance first, to make room for later external refunds.
    for refund, reversal in _reversed_refunds(matches):
        rows += record_reversal(refund, order, reason=reversal.failure_reason, origin=origin)
    for operation, reversal in matches:
        if operation is not None:
            _save_trace_reference(operation, reversal)
        if operation is None or operation.status in UNSUCCESSFUL_STATUSES:
            rows += apply_external(order, reversal, operation, origin=origin)
    rows += apply_dispute_terms(order, reversals, origin=origin)
    rows += fraud_warnings.apply_read(order, payment.fraud_warning, read_at=read_at, origin=origin)
    contradicted = [
        (operation.id, reversal)
        for operation, reversal in matches
        if operation is not None and _contradicts(operation, reversal)
    ]
    rows += _record_sync(order, payment, read_at=read_at, origin=origin)
    write([order, *rows, *sync_merchant_order_hold(order.checkout, order)])
    return _summary(rows), contradicted


def _record_sync(
    order: Order, payment: ProviderPayment, *, read_at: datetime, origin: Origin
) -> Rows:
    """Return an event if the order's shipping holds change."""
    differed = order.capture_failed, bool(order.provider_differs)
    order.provider_seen_at = read_at
    order.provider_differs = discrepancy(order, payment, fetched_at=read_at)
    is_same = (order.capture_failed, bool(order.provider_differs)) == differed
    return [] if is_same else events.order_updated(order, origin=origin)


def _apply_status(order: Order, payment: ProviderPayment, *, origin: Origin) -> Rows:
    """Apply an external capture or void. Those that Sarvex sent are settled as operations."""
    captured = payment.captured_amount if payment.status == "captured" else 0
    if order.amount_captured not in (0, captured) and balance.can_sync_captured(order, captured):
        return _apply_capture(order, captured, origin=origin)
    if (
        order.payment_status != Order.Payment.AUTHORIZED
        or pending_capture_or_void(order) is not None
    ):
        return []
    if captured > 0:
        return _apply_capture(order, captured, origin=origin)
    if payment.status == "voided":
        rows = balance.voided(order, has_expired=payment.has_expired, origin=origin)
        if not _voided_by_us(order):
            balance.reopen(order.checkout, order, now=origin.now)
        return rows
    return []


def _apply_capture(order: Order, amount: int, *, origin: Origin) -> Rows:
    """Record the amount captured at the provider, even if it differs from the agreed amount.

    The order is not confirmed if the merchant tried to void it, since it should not be shipped.
    """
    previous_amount = order.amount_captured
    if previous_amount:
        rows = balance.captured_amount_corrected(order, amount, origin=origin)
    else:
        confirm = order.merchant.auto_confirms and not _voided_by_us(order)
        rows = balance.captured(order, amount, confirm=confirm, origin=origin)
    entry = audit_entries.captured_externally(order, known_before=previous_amount, origin=origin)
    return [entry, *rows]


def _voided_by_us(order: Order) -> bool:
    """Whether Sarvex submitted a void, which may have arrived after it was recorded as failed."""
    return order.operations.filter(type=Operation.Type.VOID, submitted_at__isnull=False).exists()


def _matching_refund(refunds: Iterable[Operation], reversal: Reversal) -> Operation | None:
    """Find a reversal's refund operation by provider reference, or else by operation id.

    `refunds` has the newest attempt first. One that succeeded with another reference is no match.
    """
    referenced = (refund for refund in refunds if refund.reference == reversal.reference != "")
    if (by_reference := next(referenced, None)) or not reversal.operation_id:
        return by_reference
    by_operation_id = next((row for row in refunds if row.root_id == reversal.operation_id), None)
    if by_operation_id is None or by_operation_id.status != Operation.Status.SUCCEEDED:
        return by_operation_id
    return None if by_operation_id.reference else by_operation_id


def _reversed_refunds(
    matches: list[tuple[Operation | None, Reversal]],
) -> list[tuple[Operation, Reversal]]:
    """Return the Sarvex refunds that had succeeded and that the provider now reports as failed."""
    return [
        (operation, reversal)
        for operation, reversal in matches
        if operation is not None
        and operation.status == Operation.Status.SUCCEEDED
        and reversal.status == "failed"
    ]


def _contradicts(operation: Operation, reversal: Reversal) -> bool:
    """Whether the provider has a refund whose operation failed, was cancelled or is queued."""
    if operation.status == Operation.Status.ACCEPTED:
        return reversal.status != "failed" and not operation.reference
    is_unsuccessful = operation.status in UNSUCCESSFUL_STATUSES
    return is_unsuccessful and reversal.status != "failed" and not operation.contradicted_by


def _save_trace_reference(operation: Operation, reversal: Reversal) -> None:
    """Save a refund's bank trace reference, which the provider may report days later."""
    if reversal.trace_reference not in ("", operation.trace_reference):
        Operation.objects.filter(id=operation.id).update(trace_reference=reversal.trace_reference)


def _refund_outcome(reversal: Reversal) -> Outcome:
    pending = reversal.status == "pending"
    return Outcome(
        result=Result.UNKNOWN if pending else Result.SUCCEEDED,
        code=REFUND_PENDING if pending else "",
        waiting_for=PROVIDER if pending else "",
        pending_reason=reversal.pending_reason,
        reference=reversal.reference,
        amount=reversal.amount,
        currency=reversal.currency,
    )


def _summary(rows: Rows) -> str:
    entries = [row for row in rows if isinstance(row, MutationAttempt)]
    if not entries:
        return NO_CHANGES
    return "adopted: " + ", ".join(f"{entry.mutation_type} {entry.to_status}" for entry in entries)
