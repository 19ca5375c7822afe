"""Create a beneficiary's account at the provider, and keep its status in step."""

from __future__ import annotations

from dataclasses import replace
from datetime import datetime, timedelta
from typing import Any

from idempotency.rows import Rows
from orders.core.api_objects.payout_documents import beneficiary_changed, beneficiary_document
from orders.handlers.base import Handler, Outcome
from orders.handlers.look_up_request import LookUpRequest
from orders.handlers.payouts import RecipientRequest, provider_class, provider_for
from orders.models import Beneficiary, Operation
from orders.payments.movements.base import Effect

Status = Beneficiary.Status


def send(operation: Operation, handler: Handler, *, begin_within: timedelta) -> Outcome:
    details = operation.handler_request
    request = RecipientRequest(
        handler_key=operation.handler_key,
        name=details["name"],
        email=details["email"],
        country=details["country"],
        metadata=operation.provider_metadata,
        begin_within=begin_within,
    )
    outcome = provider_for(handler).create_recipient(request)
    return replace(outcome, amount=0, currency=operation.currency)


def look_up(handler: Handler, request: LookUpRequest) -> Outcome:
    outcome = provider_for(handler).look_up_recipient(request)
    return replace(outcome, amount=0, currency=request.currency)


def proves_absence(operation: Operation) -> bool:
    return provider_class(operation.handler).proves_absence


def is_ready(operation: Operation) -> bool:
    return True


def amount_captured(operation: Operation) -> int:
    return 0


def may_have_captured(operation: Operation, amount: int) -> bool:
    return amount == 0


def document(operation: Operation) -> dict[str, Any]:
    return beneficiary_document(_beneficiary(operation))


def succeed(operation: Operation, outcome: Outcome, *, now: datetime) -> Effect:
    """Give the beneficiary its destination. The recipient still has to complete the account."""
    rows = beneficiary_changed(
        _beneficiary(operation),
        destination=operation.reference,
        status=Status.ONBOARDING,
        status_reason="",
        now=now,
    )
    return Effect(
        rows=rows, document=document(operation), result_id=operation.subject_id, status=201
    )


def fail(operation: Operation, outcome: Outcome | None, *, now: datetime) -> Rows:
    return _update(operation, Status.FAILED, operation.error_code, now=now)


def unresolved(operation: Operation, outcome: Outcome, *, now: datetime) -> Rows:
    return _update(operation, Status.INDETERMINATE, "", now=now)


def contradicted(operation: Operation, outcome: Outcome, *, now: datetime) -> Rows:
    """Set the beneficiary back to pending, until a retry recovers the provider's account."""
    if operation.status == Operation.Status.SUCCEEDED:
        return []
    return _update(operation, Status.PENDING, "", now=now)


def _update(
    operation: Operation, status: Beneficiary.Status, reason: str, *, now: datetime
) -> Rows:
    beneficiary = _beneficiary(operation)
    return beneficiary_changed(beneficiary, status=status, status_reason=reason, now=now)


def _beneficiary(operation: Operation) -> Beneficiary:
    assert operation.beneficiary is not None, "a constraint requires it"
    return operation.beneficiary
