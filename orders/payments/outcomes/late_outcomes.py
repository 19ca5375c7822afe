"""Record outcomes that arrive after an operation has ended, or before it was sent."""

from __future__ import annotations

from datetime import datetime
from typing import Any

import structlog

from idempotency.responses import Answer
from idempotency.rows import Rows, remembered, write
from orders.core import audit_lines, events
from orders.core.responses import answer_of
from orders.handlers.base import BY_HAND, Outcome, ProviderPayment, Result
from orders.models import CheckoutSession, Operation
from orders.payments.effects import reservations
from orders.payments.movements import SUBJECT_MOVEMENTS
from orders.payments.movements.base import provider_origin
from orders.payments.movements.charge import close_again, hold_stray
from orders.payments.outcomes import mismatches
from orders.payments.outcomes.double_charges import update_charged_twice

log = structlog.get_logger(__name__)


def response_for_audit(outcome: Outcome, operation: Operation, actor: str) -> dict[str, Any]:
    """Return the provider's answer as the trail keeps it, with who brought it."""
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
    )


def can_have_order(operation: Operation, amount: int | None, currency: str) -> bool:
    """Whether a payment made after its operation ended can still become the checkout's order."""
    closed = (CheckoutSession.Status.COMPLETED, CheckoutSession.Status.CANCELED)
    return (
        operation.status != Operation.Status.SUCCEEDED
        and operation.is_of(amount, currency)
        and operation.purchase.status not in closed
    )


def record_late_outcome(
    operation: Operation, outcome: Outcome, *, actor: str, now: datetime
) -> Answer:
    """Take an outcome that comes after the operation's end, or before it was sent.

    It is an earlier try's under the same key, or came against all proof. The newest try that was
    not taken back speaks for the key: one that is under way takes up what was made, and one that
    has ended otherwise is marked.
    """
    newest = remembered(operation.newest_try())
    setattr(newest, operation.subject_field, getattr(operation, operation.subject_field))
    if newest.is_final:
        if _contradicts(newest, outcome):
            _keep_hold(newest, outcome, actor=actor, now=now)
    elif _has_moved(outcome) and not newest.reference:
        newest.reference = outcome.reference
        write([newest])
    return answer_of(newest)


def _has_moved(outcome: Outcome) -> bool:
    """Whether the provider names what it has made, ended or not."""
    return bool(outcome.reference) and outcome.result in (Result.SUCCEEDED, Result.UNKNOWN)


def _contradicts(operation: Operation, outcome: Outcome) -> bool:
    """Whether money moved, or may have, contrary to how the operation ended.

    After a success, another movement under the same name; else any, or one under way where the
    operation had been taken for not sent.
    """
    if operation.status == Operation.Status.SUCCEEDED:
        other = operation.names_itself and outcome.reference not in ("", operation.reference)
        return other and outcome.result is Result.SUCCEEDED
    if outcome.result is Result.UNKNOWN:
        was_not_sent = operation.error_code == Result.NOT_SENT
        if operation.error_code == BY_HAND and not operation.checkout_id:
            was_not_sent = True  # a payout can stay pending for weeks
        return operation.names_itself and was_not_sent and bool(outcome.reference)
    return outcome.result is Result.SUCCEEDED and not _is_failed_refund(operation, outcome)


def _is_failed_refund(operation: Operation, outcome: Outcome) -> bool:
    """Whether the provider reported this refund as failed. That is final, so a success is stale."""
    return (
        operation.type == Operation.Type.REFUND
        and operation.reference == outcome.reference
        and operation.error_code not in (Result.NOT_SENT, BY_HAND)
    )


def _amount(operation: Operation, outcome: Outcome) -> int:
    """Return how much moved, or the operation's amount if the provider's is not comparable."""
    return (
        outcome.amount
        if outcome.amount and outcome.currency == operation.currency
        else operation.amount
    )


def _keep_hold(operation: Operation, outcome: Outcome, *, actor: str, now: datetime) -> None:
    """Keep hold of money that moved although the operation had ended otherwise.

    One that had ended without money is answered as under way from now on, never as "nothing was
    charged": an equal request takes the movement up, and until then it stands out for a person. A
    charge holds its checkout against other keys.
    """
    is_over = operation.contradiction_ended_at is not None
    if operation.contradicted_by and not (
        is_over and outcome.reference != operation.contradicted_by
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
    had_moved = operation.status == Operation.Status.SUCCEEDED
    if not had_moved:
        operation.error_code = "contradicted"
        operation.error_message = (
            f"The provider created {outcome.reference}, although this operation was recorded as"
            " not sent."
        )
    line = audit_lines.contradicted(
        operation, response=response_for_audit(outcome, operation, actor), now=now
    )
    is_charge = operation.type == Operation.Type.CHARGE
    rows: Rows = [operation, line, *reservations.count_late(operation, _amount(operation, outcome))]
    if not operation.is_of(outcome.amount, outcome.currency):
        rows += mismatches.note_outcome(operation, outcome, now=now)
    if movement := SUBJECT_MOVEMENTS.get(operation.type):
        rows += movement.contradicted(operation, outcome, now=now)
    if is_charge or movement or not had_moved:
        rows.append(events.payment_check(operation))
    if not had_moved:
        rows.append(events.operation_updated(operation))
    write(rows)
    if not is_charge:
        return
    if had_moved:
        close_again(operation.purchase)
    else:
        hold_stray(operation)
    update_charged_twice(operation.subject_id, origin=provider_origin(operation, now=now))
