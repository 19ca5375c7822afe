"""Send an operation to its provider at most once, and settle the outcome."""

from __future__ import annotations

from dataclasses import replace
from datetime import timedelta

import structlog
from django.conf import settings
from django.db import InterfaceError, OperationalError, connection, transaction
from django.utils import timezone

from idempotency.responses import ActionResponse
from idempotency.rows import write, write_time
from orders.clock import Stopwatch, database_now
from orders.core import locks, lost_commits
from orders.core.responses import pending_response
from orders.core.rules.mandate_rules import why_unusable
from orders.core.rules.provider_rules import MODE_CHANGED, has_other_mode
from orders.core.rules.restore_rules import reject_after_restore
from orders.handlers.base import (
    KEY_SPENT,
    KEY_TAKEN,
    Handler,
    Outcome,
    Result,
)
from orders.handlers.calls import provider_call
from orders.handlers.look_up_request import LookUpRequest
from orders.handlers.modes import livemode_of
from orders.handlers.registry import handler_for
from orders.models import Operation
from orders.payments import look_up
from orders.payments.cancel_operation import cancel_for_mandate, cancel_unsent
from orders.payments.movements import MOVEMENTS, SUBJECT_MOVEMENTS
from orders.payments.outcomes import absences
from orders.payments.plans import NeedsPrerequisite, Submission
from orders.payments.prepared_charges import TOO_LATE
from orders.payments.provider_time import begin_sending
from orders.payments.reopened_charges import after_ruling_out
from orders.payments.restore.duplicate_outcome import duplicate_outcome
from orders.payments.settle import settle

log = structlog.get_logger(__name__)

CREDENTIALS_CHANGED = Outcome(
    result=Result.NOT_SENT,
    code="credentials_changed",
    message="Not sent: the merchant's provider credentials changed.",
)
UNREACHABLE = Outcome(
    result=Result.NOT_SENT,
    code="unreachable",
    message="The provider could not be reached.",
)
DATABASE_CHANGED = Outcome(
    result=Result.NOT_SENT,
    code=TOO_LATE.code,
    message="Not sent: the database failed over during the request.",
)
NO_LONGER_FOUND = Outcome(
    result=Result.UNKNOWN,
    code="not_seen_any_more",
    message=(
        "The provider previously reported this operation but now has no record of it. It will not"
        " be resubmitted."
    ),
)
KEY_UNUSABLE = Outcome(
    result=Result.DECLINED,
    code=KEY_SPENT,
    message=(
        "The provider failed while processing this request and has no record of the result. It"
        " will return the same error for this key. Use a new Idempotency-Key."
    ),
)
# Treat a provider's idempotency key as expired this long before its documented expiry.
KEY_MARGIN = timedelta(hours=1)


class SubmittedInsideTransaction(Exception):
    """A provider was about to be called with a transaction open."""


def submit(
    submission: Submission, *, actor: str, known_outcome: Outcome | None = None
) -> ActionResponse | None:
    """Send an operation that is committed as `submitting`, and settle the outcome.

    Committing that status before the call makes a crash recoverable: a `submitting` operation may
    have moved money, so it is looked up and never sent again. No database connection is held during
    the call.

    With a `known_outcome`, nothing is sent. Before a retry, earlier attempts are looked up if the
    provider's idempotency key may have expired.

    Returns None if the provider has a different request under the same key. That request may have
    moved the money, so the operation keeps its holds and the caller must look it up.
    """
    operation, handler = submission.operation, submission.handler
    if transaction.get_connection().in_atomic_block:
        raise SubmittedInsideTransaction(operation.id)
    if known_outcome is None and (operation.retry_count or operation.reference):
        try:
            known_outcome = _earlier_outcome(operation, handler)
        except OperationalError, InterfaceError:
            connection.close()
            return pending_response(
                operation
            )  # not sent, but an earlier attempt may have moved money
    known_outcome = known_outcome or _outcome_after_failover(submission)
    connection.close()
    # This process may have stalled since its commit. If it sent after the time limit, another
    # process's look-up could find nothing and conclude that the operation was never sent.
    time_limit: timedelta = settings.SARVEX_STALE_AFTER - settings.SARVEX_PROVIDER_TIMEOUT
    time_left = time_limit - submission.begun_at.ago()
    if known_outcome is not None:
        outcome = known_outcome
    elif operation.credentials != handler.credentials:
        outcome = CREDENTIALS_CHANGED
    elif operation.provider_sent_at is None and handler.clock.is_out_of_reach:
        outcome = UNREACHABLE
    elif time_left <= timedelta(0):
        outcome = TOO_LATE
    else:
        movement = MOVEMENTS[operation.type]
        with provider_call(operation) as call:
            outcome = call.ended(movement.send(operation, handler, begin_within=time_left))
        if outcome.code == KEY_SPENT and operation.retry_count:
            outcome = _resolve_replayed_error(operation, outcome)
        outcome = after_ruling_out(outcome, operation, handler)
    try:
        response = settle(operation.id, outcome, actor=actor, now=timezone.now(), sent=submission)
    except Exception:
        # Money may have moved, so never report a failure. The next request looks the operation up.
        log.exception("settle_failed", operation=operation.id, result=outcome.result.value)
        return pending_response(operation)
    # Even if another process settled the operation first, this caller's response is not a replay.
    is_key_conflict = known_outcome is None and outcome.code == KEY_TAKEN
    return None if is_key_conflict else replace(response, replayed=False)


def _outcome_after_failover(submission: Submission) -> Outcome | None:
    is_safe = lost_commits.allows_sending(submission.operation, begun_at=submission.begun_at)
    return None if is_safe else DATABASE_CHANGED


def _earlier_outcome(operation: Operation, handler: Handler) -> Outcome | None:
    """Return an earlier attempt's outcome at the provider, or None if this one should be sent.

    While the provider retains the key, it replays the original result. After the key expires, the
    same request would move money again. Each earlier attempt was proven to have had no effect when
    it ended; this look-up catches one that took effect later anyway.
    """
    request = look_up.look_up_request_for(operation, include_self=False)
    if not operation.reference and _is_key_retained(request, handler):
        return None
    connection.close()
    outcome = look_up.query_provider(operation, request)
    if outcome.result is not Result.NOT_SENT:
        return outcome
    return NO_LONGER_FOUND if operation.reference else None


def _is_key_retained(request: LookUpRequest, handler: Handler) -> bool:
    """Whether the provider still retains the key, by its own clock. True if it never got it."""
    if not request.spans:
        return True
    now = handler.clock.now()
    return now is not None and now - request.spans[-1].begin < handler.key_window - KEY_MARGIN


def _resolve_replayed_error(operation: Operation, error: Outcome) -> Outcome:
    """Return the outcome of a retry for which the provider replayed a stored error.

    The first request may still complete, so an absence is final only if the previous attempt has
    already waited out the key window.
    """
    operation.may_complete_late = True
    try:
        request = look_up.look_up_request_for(operation)
        has_waited = absences.has_waited_out_error(operation)
    except OperationalError, InterfaceError:
        connection.close()
        return error
    connection.close()
    outcome = look_up.query_provider(operation, request)
    if outcome.result is Result.NOT_SENT:
        outcome = KEY_UNUSABLE if has_waited else error
    return replace(outcome, may_complete_late=True)


def submit_queued(queued: Operation) -> bool:
    """Submit a queued operation, and return whether this call was the one to submit it.

    Committing `submitting` is the point of no return: among concurrent workers and cancellations,
    exactly one finds the operation `accepted`. That transaction holds the mandate's lock, and an
    operation whose mandate has stopped or expired, or whose provider has changed its mode, is
    cancelled instead.

    Raises:
        ClosedAfterRestore: the operation may have been sent before a database restore, and must
            wait until that is known.
    """
    while True:
        try:
            submission = _begin(queued)
        except NeedsPrerequisite as prerequisite:
            connection.close()
            prerequisite.resolve()
        else:
            break
    if submission is not None:
        submit(
            submission,
            actor=submission.operation.actor,
            known_outcome=duplicate_outcome(submission.operation),
        )
    return submission is not None


@transaction.atomic(durable=True)
def _begin(queued: Operation) -> Submission | None:
    begun_at = Stopwatch.now()
    mandate = locks.mandate(merchant_id=queued.merchant_id, mandate_id=queued.mandate_id or "")
    operation = locks.operation(queued.id)
    if operation.status != Operation.Status.ACCEPTED:
        return None
    reject_after_restore(operation.merchant, operation.handler)
    if mandate and not operation.reference:  # with a reference, its money has moved already
        now = database_now()
        if error := why_unusable(mandate, now=now):
            cancel_for_mandate(operation, error, actor="system:mandate", now=now)
            return None
    movement = SUBJECT_MOVEMENTS.get(operation.type)
    if movement and not movement.is_ready(operation):
        return None
    handler = handler_for(operation.handler, operation.merchant)
    if has_other_mode(operation, livemode_of(handler)):
        actor, now = "system:provider-mode", database_now()
        cancel_unsent(
            operation, code=CREDENTIALS_CHANGED.code, reason=MODE_CHANGED, actor=actor, now=now
        )
        return None
    begin_sending(operation, handler, at=write_time())
    write([operation])
    return Submission(operation=operation, handler=handler, begun_at=begun_at)
