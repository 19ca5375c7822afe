"""Send and look up a payout, and keep its status in step with its operation."""

from __future__ import annotations

from datetime import datetime, timedelta
from typing import Any

from idempotency.rows import Rows
from orders.core import events
from orders.core.api_objects.operation_documents import operation_document
from orders.core.api_objects.payout_documents import payout_changed
from orders.handlers.base import Handler, Outcome
from orders.handlers.look_up_request import LookUpRequest
from orders.handlers.payouts import REFERENCE_DIGEST, PayoutRequest, provider_class, provider_for
from orders.models import Operation, Payout
from orders.models.payouts import reference_digest
from orders.payments.effects import reservations
from orders.payments.movements.base import Effect

Status = Payout.Status


def payout_request(operation: Operation, *, begin_within: timedelta) -> PayoutRequest:
    """Return the request for the provider, which is the same for every attempt."""
    details = operation.handler_request
    digest = reference_digest(details["destination"], details["reference"])
    return PayoutRequest(
        operation_id=operation.root_id,
        handler_key=operation.handler_key,
        destination=details["destination"],
        amount=operation.amount,
        currency=operation.currency,
        reference=details["reference"],
        metadata=operation.provider_metadata | {REFERENCE_DIGEST: digest},
        begin_within=begin_within,
    )


def send(operation: Operation, handler: Handler, *, begin_within: timedelta) -> Outcome:
    return provider_for(handler).send_payout(payout_request(operation, begin_within=begin_within))


def look_up(handler: Handler, request: LookUpRequest) -> Outcome:
    return provider_for(handler).look_up_payout(request)


def proves_absence(operation: Operation) -> bool:
    return provider_class(operation.handler).proves_absence


def is_ready(operation: Operation) -> bool:
    return True


def amount_captured(operation: Operation) -> int:
    return 0


def may_have_captured(operation: Operation, amount: int) -> bool:
    return amount == 0


def document(operation: Operation) -> dict[str, Any]:
    return operation_document(operation)


def succeed(operation: Operation, outcome: Outcome, *, now: datetime) -> Effect:
    """Mark the payout as paid. One found by a look-up may have been reversed since."""
    rows = _update(operation, Status.PAID, "", now=now)
    rows += reservations.count(operation, spent=operation.amount)
    if operation.looks:
        rows.append(events.payment_check(operation))
    return Effect(rows=rows, document=document(operation), result_id=operation.subject_id)


def fail(operation: Operation, outcome: Outcome | None, *, now: datetime) -> Rows:
    """End the payout, which frees its reference."""
    status = Status.FAILED if outcome else Status.CANCELLED
    return _update(operation, status, operation.decline_code or operation.error_code, now=now)


def unresolved(operation: Operation, outcome: Outcome, *, now: datetime) -> Rows:
    if operation.waiting_for:
        return _update(operation, Status.PENDING, operation.pending_reason, now=now)
    return _update(operation, Status.INDETERMINATE, "", now=now)


def contradicted(operation: Operation, outcome: Outcome, *, now: datetime) -> Rows:
    """Hold the reference again, until a retry recovers the provider's payout."""
    if operation.status == Operation.Status.SUCCEEDED:
        return []
    return payout_changed(
        _payout(operation),
        status=Status.PENDING,
        status_reason=operation.error_code,
        provider_reference=outcome.reference,
        is_late=True,
        now=now,
    )


def _update(operation: Operation, status: Payout.Status, reason: str, *, now: datetime) -> Rows:
    return payout_changed(
        _payout(operation),
        status=status,
        status_reason=reason,
        provider_reference=operation.reference,
        now=now,
    )


def _payout(operation: Operation) -> Payout:
    assert operation.payout is not None, "a constraint requires it"
    return operation.payout
