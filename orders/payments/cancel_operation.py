"""Cancel an operation that has been accepted but not yet sent."""

from __future__ import annotations

from dataclasses import replace
from datetime import datetime

from django.conf import settings
from django.db import transaction

from audit.record import record
from idempotency.claims import set_response
from idempotency.responses import ActionResponse, Claim
from idempotency.rows import write
from orders.core import audit_entries, events, locks
from orders.core.api_objects.operation_documents import operation_and_order_document
from orders.core.responses import success_response
from orders.core.rules.mandate_rules import MandateError
from orders.core.rules.restore_rules import reject_after_restore
from orders.errors import ServiceError
from orders.models import Operation
from orders.payments.effects import reservations
from orders.payments.effects.payment_details import without_sending_details
from orders.payments.movements import MOVEMENTS


class AlreadySent(ServiceError):
    """The operation may have reached its provider, so it cannot be cancelled."""

    code = "invalid_transition"


def cancel_operation(*, operation_id: str, claim: Claim, now: datetime) -> ActionResponse:
    """Cancel an accepted operation. This races the submitting worker, and exactly one wins.

    The cancellation is stored as the response for the operation's idempotency key, so a late retry
    cannot revive the operation. Cancelling twice changes nothing.

    Raises:
        AlreadySent: the operation was sent, or has ended.
        ClosedAfterRestore: the operation may have been sent before the database was restored.
    """
    try:
        return _cancel(operation_id, claim, now=now)
    except AlreadySent as error:
        with transaction.atomic(durable=True):
            record(
                [
                    audit_entries.rejected(
                        claim,
                        mutation_type="cancel_operation",
                        code=error.code,
                        reason=error.detail,
                        preconditions=[{"name": "not_sent", "passed": False}],
                        operation=Operation.objects.get(id=operation_id),
                        now=now,
                    )
                ]
            )
        raise


@transaction.atomic(durable=True)
def _cancel(operation_id: str, claim: Claim, *, now: datetime) -> ActionResponse:
    operation = locks.operation(operation_id)
    if operation.status == Operation.Status.CANCELLED:
        return success_response(operation_and_order_document(operation, operation.order))
    if operation.status != Operation.Status.ACCEPTED:
        raise AlreadySent(
            "Only an operation that has not been sent can be cancelled.",
            violations=[f"The operation's status must be accepted, but it is {operation.status}."],
        )
    if operation.reference:
        raise AlreadySent(
            f"The provider has already created {operation.reference}, which is being recovered.",
            violations=["The operation is recovering a transaction that has already happened."],
        )
    reject_after_restore(operation.merchant, operation.handler)
    return _cancel_locked(operation, claim, now=now)


def cancel_for_mandate(
    operation: Operation, error: MandateError, *, actor: str, now: datetime
) -> None:
    """Cancel a locked, accepted operation that its mandate no longer allows."""
    cancel_unsent(operation, code=error.code, reason=error.reason, actor=actor, now=now)


def cancel_unsent(
    operation: Operation, *, code: str, reason: str, actor: str, now: datetime
) -> None:
    """Cancel a locked, accepted operation that must no longer be sent."""
    operation.error_code, operation.error_message = code, f"Not sent. {reason}"
    claim = Claim(
        merchant=operation.merchant_id,
        key="",
        actor=actor,
        fingerprint="",
        route="cancel_operation",
        subject=operation.subject_id,
        request_id=operation.request_id,
        traceparent=operation.traceparent,
    )
    _cancel_locked(operation, claim, now=now)


def _cancel_locked(operation: Operation, claim: Claim, *, now: datetime) -> ActionResponse:
    operation.cancel()
    operation.settled_at = now
    operation.handler_request = without_sending_details(operation)
    write([operation])  # before `fail` queries which charges still hold the checkout
    rows = MOVEMENTS[operation.type].fail(operation, None, now=now)
    rows += reservations.release(operation)
    if operation.type != Operation.Type.REFUND:  # A refund has its own event.
        rows.append(events.operation_updated(operation))
    decision = audit_entries.decided(
        claim, "cancel_operation", operation=operation, to_status=operation.status, now=now
    )
    response = success_response(operation_and_order_document(operation, operation.order))
    key = set_response(operation.record, response, "", settings.SARVEX_REPLAY_WINDOW)
    entry = audit_entries.completed(operation, response={"cancelled_by": claim.actor})
    write([key, decision, entry, *rows])
    return replace(response, final=True, expires_at=key.expires_at)
