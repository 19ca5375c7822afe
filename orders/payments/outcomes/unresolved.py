"""Record an outcome that does not end its operation: pending, or unknown."""

from __future__ import annotations

from dataclasses import replace
from datetime import datetime

from idempotency.claims import mark_unresolved
from idempotency.responses import ActionResponse
from idempotency.rows import Rows, write
from orders.core import audit_entries, events, mail_events
from orders.core.responses import pending_response
from orders.handlers.base import (
    AMOUNT_MISMATCH,
    BUYER,
    KEY_TAKEN,
    NO_SUCH_ID,
    OTHER_PAYMENT,
    PROVIDER,
    REFUND_PENDING,
    Outcome,
)
from orders.models import Operation
from orders.payments.movements import SUBJECT_MOVEMENTS
from orders.payments.movements.charge import reindex_checkout
from orders.payments.outcomes import hand_offs
from orders.payments.outcomes.absences import KEY_CONFLICT, NO_PROOF, OTHER_ACCOUNTS

REFERENCE_TAKEN = "reference_taken"
# Further look-ups will not resolve these.
NEEDS_REVIEW = (
    AMOUNT_MISMATCH,
    KEY_CONFLICT,
    NO_PROOF,
    NO_SUCH_ID,
    OTHER_PAYMENT,
    REFERENCE_TAKEN,
    *OTHER_ACCOUNTS,
)


def record_unresolved(operation: Operation, outcome: Outcome, *, now: datetime) -> ActionResponse:
    """Leave a locked operation `indeterminate`, and send an event if its state has changed."""
    if outcome.code == REFUND_PENDING:  # older handlers set only the code
        outcome = replace(outcome, waiting_for=outcome.waiting_for or PROVIDER)
    is_first, waited_for = operation.status == Operation.Status.SUBMITTING, operation.waiting_for
    operation.may_complete_late |= outcome.may_complete_late
    if not _is_still_pending(operation, outcome, now=now):
        operation.error_code, operation.error_message = outcome.code, outcome.message
        operation.waiting_for = outcome.waiting_for
        operation.pending_reason = outcome.pending_reason
    is_charge = operation.type == Operation.Type.CHARGE
    if is_charge and operation.waiting_for == BUYER:
        operation.action_expires_at = hand_offs.deadline(operation)
        hand_offs.store_action_url(operation, outcome)
        operation.error_code = operation.error_message = ""
    rows: Rows = [operation]
    if is_first:
        operation.mark_indeterminate()
        pending = {"waiting_for": outcome.waiting_for} if outcome.waiting_for else {}
        if outcome.pending_reason:
            pending["pending_reason"] = outcome.pending_reason
        entry = audit_entries.unresolved(operation, response=outcome.response | pending)
        rows += [mark_unresolved(operation.record), entry]
        if is_charge:
            reindex_checkout(operation)
            rows.append(operation.purchase)
    if movement := SUBJECT_MOVEMENTS.get(operation.type):
        rows += movement.unresolved(operation, outcome, now=now)
    if is_first or operation.waiting_for != waited_for:
        event = events.operation_updated if operation.is_waiting else events.operation_indeterminate
        rows += [event(operation), *mail_events.outcome_unknown(operation)]
    write(rows)
    return pending_response(operation, order=operation.order)


def _is_still_pending(operation: Operation, outcome: Outcome, *, now: datetime) -> bool:
    """Whether a look-up merely failed, so that the last known pending state still applies."""
    if operation.continued_at and outcome.code == KEY_TAKEN:
        return False  # the buyer has paid an attempt that a restore lost
    if operation.continued_at and outcome.waiting_for == PROVIDER:
        return False  # the provider has the challenge's result
    is_informative = outcome.reference or outcome.code in (
        NO_SUCH_ID,
        OTHER_PAYMENT,
        REFERENCE_TAKEN,
    )
    if is_informative or outcome.absent_at or not operation.waiting_for:
        return False
    return operation.waiting_for != BUYER or now < hand_offs.deadline(operation)
