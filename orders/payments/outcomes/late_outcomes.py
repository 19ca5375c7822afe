"""Record outcomes that arrive after an operation has ended, or before it was sent."""

from __future__ import annotations

from datetime import datetime
from typing import Any

import structlog

from idempotency.responses import ActionResponse
from idempotency.rows import Rows, track_changes, write
from orders.core import audit_entries, events
from orders.core.responses import current_response
from orders.handlers.base import SETTLED_MANUALLY, Outcome, ProviderPayment, Result
from orders.models import CheckoutSession, Operation
from orders.payments.effects import reservations
from orders.payments.movements import SUBJECT_MOVEMENTS
from orders.payments.movements.base import provider_origin
from orders.payments.movements.charge import complete_reopened, hold_late_charge
from orders.payments.outcomes import mismatches
from orders.payments.outcomes.double_charges import update_charged_twice

log = structlog.get_logger(__name__)


def response_for_audit(outcome: Outcome, operation: Operation, actor: str) -> dict[str, Any]:
    """Return the provider's response for the audit log, naming the settling actor if different."""
    response = {**outcome.response, "result": outcome.result.value}
    if outcome.reference:
        response["reference"] = outcome.reference
    if outcome.decline_code:
        response["decline_code"] = outcome.decline_code
    if actor != operation.actor:
        response["settled_by"] = actor
    return response


def outcome_of(payment: ProviderPayment) -> Outcome:
    """Return an authorised or captured payment as the outcome of its charge."""
    return Outcome(
        result=Result.SUCCEEDED,
        reference=payment.reference,
        amount=payment.amount,
        captured_amount=payment.captured_amount,
        currency=payment.currency,
        payment_method=payment.payment_method,
    )


def can_have_order(operation: Operation, amount: int | None, currency: str) -> bool:
    """Whether a payment made after its operation ended can still become the checkout's order."""
    closed = (CheckoutSession.Status.COMPLETED, CheckoutSession.Status.CANCELED)
    return (
        operation.status != Operation.Status.SUCCEEDED
        and operation.matches_amount(amount, currency)
        and operation.purchase.status not in closed
    )


def record_late_outcome(
    operation: Operation, outcome: Outcome, *, actor: str, now: datetime
) -> ActionResponse:
    """Record an outcome for an operation that has already ended or has not been sent.

    The outcome belongs to an earlier attempt under the same key, or contradicts the evidence on
    which the operation was settled. It is applied to the newest attempt that was not cancelled. An
    attempt in progress adopts the provider's reference, and one that ended differently is marked as
    contradicted.
    """
    newest = track_changes(operation.latest_attempt())
    setattr(newest, operation.subject_field, getattr(operation, operation.subject_field))
    if newest.is_final:
        if _contradicts(newest, outcome):
            _record_contradiction(newest, outcome, actor=actor, now=now)
    elif _exists_at_provider(outcome) and not newest.reference:
        newest.reference = outcome.reference
        write([newest])
    return current_response(newest)


def _exists_at_provider(outcome: Outcome) -> bool:
    """Whether the outcome names a provider object that has succeeded or still may."""
    return bool(outcome.reference) and outcome.result in (Result.SUCCEEDED, Result.UNKNOWN)


def _contradicts(operation: Operation, outcome: Outcome) -> bool:
    """Whether money moved, or may have, contrary to the operation's final status.

    A success is contradicted by a second provider object for the same operation. Any other status
    is contradicted by a success, or by a pending object if the operation was recorded as not sent.
    """
    if operation.status == Operation.Status.SUCCEEDED:
        has_other_reference = operation.has_own_reference and outcome.reference not in (
            "",
            operation.reference,
        )
        return has_other_reference and outcome.result is Result.SUCCEEDED
    if outcome.result is Result.UNKNOWN:
        was_not_sent = operation.error_code == Result.NOT_SENT
        if operation.error_code == SETTLED_MANUALLY and not operation.checkout_id:
            was_not_sent = True  # a payout can stay pending for weeks
        return operation.has_own_reference and was_not_sent and bool(outcome.reference)
    return outcome.result is Result.SUCCEEDED and not _is_failed_refund(operation, outcome)


def _is_failed_refund(operation: Operation, outcome: Outcome) -> bool:
    """Whether the provider reported this refund as failed. That is final, so a success is stale."""
    return (
        operation.type == Operation.Type.REFUND
        and operation.reference == outcome.reference
        and operation.error_code not in (Result.NOT_SENT, SETTLED_MANUALLY)
    )


def _amount(operation: Operation, outcome: Outcome) -> int:
    """Return how much moved, or the operation's amount if the provider's is not comparable."""
    return (
        outcome.amount
        if outcome.amount and outcome.currency == operation.currency
        else operation.amount
    )


def _record_contradiction(
    operation: Operation, outcome: Outcome, *, actor: str, now: datetime
) -> None:
    """Record that money moved contrary to the operation's final status.

    An operation that ended as not sent is reported as in progress from now on, never as "nothing
    was charged". A retry recovers the provider's object, and until then the operation is flagged
    for review. A charge also holds its checkout against other keys.
    """
    is_resolved = operation.contradiction_ended_at is not None
    if operation.contradicted_by and not (
        is_resolved and outcome.reference != operation.contradicted_by
    ):
        return
    log.critical(
        "settlement_contradicted",
        operation=operation.id,
        status=operation.status,
        reference=outcome.reference,
        actor=actor,
    )
    if operation.mismatch_amount and outcome.reference != (
        operation.contradicted_by or operation.reference
    ):
        operation.mismatch_amount = operation.mismatch_refunded = None  # that was another payment
    operation.contradicted_by, operation.contradiction_ended_at = outcome.reference, None
    had_succeeded = operation.status == Operation.Status.SUCCEEDED
    if not had_succeeded:
        operation.error_code = "contradicted"
        operation.error_message = (
            f"The provider created {outcome.reference}, although this operation was recorded as"
            " not sent."
        )
    entry = audit_entries.contradicted(
        operation, response=response_for_audit(outcome, operation, actor), now=now
    )
    is_charge = operation.type == Operation.Type.CHARGE
    rows: Rows = [
        operation,
        entry,
        *reservations.count_late(operation, _amount(operation, outcome)),
    ]
    if not operation.matches_amount(outcome.amount, outcome.currency):
        rows += mismatches.apply_outcome(operation, outcome, now=now)
    if movement := SUBJECT_MOVEMENTS.get(operation.type):
        rows += movement.contradicted(operation, outcome, now=now)
    if is_charge or movement or not had_succeeded:
        rows.append(events.payment_check(operation))
    if not had_succeeded:
        rows.append(events.operation_updated(operation))
    write(rows)
    if not is_charge:
        return
    if had_succeeded:
        complete_reopened(operation.purchase)
    else:
        hold_late_charge(operation)
    update_charged_twice(operation.subject_id, origin=provider_origin(operation, now=now))
