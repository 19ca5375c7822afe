"""Record a payment made in error on its charge, and follow its refunds. Never sends money."""

from __future__ import annotations

from dataclasses import asdict
from datetime import datetime

from django.db import connection, transaction

from audit.record import single_phase_entry
from idempotency.rows import Rows, write
from orders.clock import database_now
from orders.core import locks
from orders.core.error_charges import (
    AUTHORISED,
    CAPTURED,
    VOIDED,
    ErrorCharge,
    error_charge_of,
    is_owed_to_buyer,
)
from orders.handlers.base import SETTLED_MANUALLY, Outcome, ProviderPayment, Result
from orders.handlers.registry import handler_for
from orders.models import Operation

CHARGED_IN_ERROR = "charged_in_error"  # the audit entry


def apply_outcome(operation: Operation, outcome: Outcome, *, now: datetime) -> Rows:
    """Update a locked charge from an outcome that it cannot accept; return the audit entries.

    An outcome does not report refunds, so the known ones stay.
    """
    if operation.type != Operation.Type.CHARGE or outcome.response.get(SETTLED_MANUALLY):
        return []
    amount, currency = operation.mismatch_amount, operation.mismatch_currency
    if outcome.result is Result.SUCCEEDED:
        amount, currency = outcome.captured_amount or outcome.amount, outcome.currency
        status = CAPTURED if outcome.captured_amount else AUTHORISED
    elif outcome.result is Result.DECLINED and _ends_payment(operation, outcome):
        status = VOIDED
    else:
        return []
    if not amount:
        return []
    refunded = operation.mismatch_refunded or 0
    currency = currency or operation.currency
    charge = ErrorCharge(amount=amount, currency=currency, status=status, refunded=refunded)
    return _update_error_charge(operation, charge, now=now)


def _ends_payment(operation: Operation, decline: Outcome) -> bool:
    """Whether a decline is about the payment in error. For captured money, it must name it."""
    if decline.reference:
        return decline.reference == operation.reference
    return operation.mismatch_status == AUTHORISED


def apply_payment(operation: Operation, payment: ProviderPayment, *, now: datetime) -> Rows:
    """Update a locked charge from the payment made in error; return the audit entries."""
    if payment.status not in (AUTHORISED, CAPTURED, VOIDED):
        return []
    charge = ErrorCharge(
        amount=payment.captured_amount or payment.amount,
        currency=payment.currency,
        status=payment.status,
        refunded=payment.refunded_amount,
    )
    return _update_error_charge(operation, charge, now=now)


def refresh(operation_id: str, *, now: datetime | None = None) -> ErrorCharge | None:
    """Read an open charge's mismatched payment, record its refunds, and return its latest state."""
    operations = Operation.objects.filter(id=operation_id, mismatch_amount__isnull=False)
    operation = operations.select_related("merchant").first()
    if operation is None or operation.is_final or not operation.reference:
        return None
    handler = handler_for(operation.handler, operation.merchant)
    connection.close()
    payment = handler.read_payment(operation.reference)
    if payment is None:
        return error_charge_of(operation)
    return record_payment(operation_id, payment, now=now)


@transaction.atomic(durable=True)
def record_payment(
    operation_id: str, payment: ProviderPayment, *, now: datetime | None = None
) -> ErrorCharge | None:
    """Record a payment made in error for a charge that has not succeeded."""
    operation = locks.operation(operation_id)
    if operation.status != Operation.Status.SUCCEEDED and not _has_other_error_charge(
        operation, payment
    ):
        write([operation, *apply_payment(operation, payment, now=now or database_now())])
    return error_charge_of(operation)


def _has_other_error_charge(operation: Operation, payment: ProviderPayment) -> bool:
    """Whether the charge has a different payment in error that is still owed to the buyer."""
    if operation.contradicted_by and operation.contradiction_ended_at is None:
        return payment.reference != operation.contradicted_by
    is_other = payment.reference != (operation.reference or payment.reference)
    return is_other and is_owed_to_buyer(operation)


def _update_error_charge(operation: Operation, charge: ErrorCharge, *, now: datetime) -> Rows:
    if charge == error_charge_of(operation):
        return []
    operation.mismatch_amount, operation.mismatch_currency = charge.amount, charge.currency
    operation.mismatch_status, operation.mismatch_refunded = charge.status, charge.refunded
    entry = single_phase_entry(
        CHARGED_IN_ERROR,
        now=now,
        merchant_id=operation.merchant_id,
        checkout_session_id=operation.checkout_id,
        order_id=operation.planned_order_id,
        operation_id=operation.id,
        idempotency_key=operation.idempotency_key,
        generation=operation.generation,
        actor=f"system:{operation.handler}-event",
        request_id=operation.request_id,
        handler_response=asdict(charge),
    )
    return [entry]
