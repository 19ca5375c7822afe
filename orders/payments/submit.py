"""Submit: carry an operation to its provider, at most once, and see it settled."""

from __future__ import annotations

from dataclasses import replace
from datetime import timedelta

import structlog
from django.conf import settings
from django.db import InterfaceError, OperationalError, connection, transaction
from django.utils import timezone

from idempotency.responses import Answer
from idempotency.rows import later, write
from orders.clock import Stopwatch, database_now
from orders.core import locks
from orders.core.responses import under_way
from orders.core.rules.mandate_rules import why_unusable
from orders.core.rules.restore_rules import refuse_after_restore
from orders.handlers.base import (
    KEY_SPENT,
    KEY_TAKEN,
    Handler,
    Outcome,
    Result,
)
from orders.handlers.calls import provider_call
from orders.handlers.look_up_request import LookUpRequest
from orders.handlers.registry import handler_for
from orders.models import Operation
from orders.payments import look_up
from orders.payments.cancel_operation import cancel_for_mandate
from orders.payments.movements import MOVEMENTS, SUBJECT_MOVEMENTS
from orders.payments.outcomes import absences
from orders.payments.plans import AskFirst, Intent
from orders.payments.prepared_charges import TOO_LATE
from orders.payments.provider_time import begin_sending
from orders.payments.restore.made_meanwhile import made_meanwhile
from orders.payments.settle import settle

log = structlog.get_logger(__name__)

OTHER_KEY = Outcome(
    result=Result.NOT_SENT,
    code="credentials_changed",
    message="Not sent: the merchant's provider credentials changed.",
)
UNREACHABLE = Outcome(
    result=Result.NOT_SENT,
    code="unreachable",
    message="The provider could not be reached.",
)
GONE = Outcome(
    result=Result.UNKNOWN,
    code="not_seen_any_more",
    message=(
        "The provider previously reported this operation but now has no record of it. It will not"
        " be resubmitted."
    ),
)
SPENT = Outcome(
    result=Result.DECLINED,
    code=KEY_SPENT,
    message=(
        "The provider failed while processing this request and has no record of the result. It"
        " will return the same error for this key. Use a new Idempotency-Key."
    ),
)
# A key counts as forgotten so long before the provider says that it may forget it.
KEY_MARGIN = timedelta(hours=1)


class SubmittedInsideTransaction(Exception):
    """A provider was about to be called with a transaction open."""


def submit(intent: Intent, *, actor: str, known_outcome: Outcome | None = None) -> Answer | None:
    """Send an operation whose `submitting` is committed, once, and settle what comes back.

    Having committed `submitting` before the call is what makes a crash readable: an operation
    found there may have moved money, so it is looked up and never sent again. No database
    connection is held during the call.

    With a `known_outcome` nothing is sent. The outcome of an earlier try under the key is looked up
    first, since the provider may have forgotten the key.

    Returns None where the provider has another request under the key: that one may have moved the
    money, so the operation is held, and its caller is to look it up.
    """
    operation, handler = intent.operation, intent.handler
    if transaction.get_connection().in_atomic_block:
        raise SubmittedInsideTransaction(operation.id)
    if known_outcome is None and (operation.retry_count or operation.reference):
        try:
            known_outcome = _made_before(operation, handler)
        except (OperationalError, InterfaceError):
            connection.close()
            return under_way(operation)  # nothing was sent, but an earlier try may have moved money
    connection.close()
    # Later than this, others may have looked for it in vain and concluded that nobody sends it:
    # this process may have been frozen between its commit and now.
    latest: timedelta = settings.SARVEX_STALE_AFTER - settings.SARVEX_PROVIDER_TIMEOUT
    left = latest - intent.begun_at.ago()
    if known_outcome is not None:
        outcome = known_outcome
    elif operation.credentials != handler.credentials:
        outcome = OTHER_KEY
    elif operation.provider_sent_at is None and handler.clock.is_out_of_reach:
        outcome = UNREACHABLE
    elif left <= timedelta(0):
        outcome = TOO_LATE
    else:
        movement = MOVEMENTS[operation.type]
        with provider_call(operation) as call:
            outcome = call.ended(movement.send(operation, handler, begin_within=left))
        if outcome.code == KEY_SPENT and operation.retry_count:
            outcome = _under_spent_key(operation, outcome)
    try:
        answer = settle(operation.id, outcome, actor=actor, now=timezone.now(), sent=intent)
    except Exception:
        # Never report money that moved as failed: the next request looks it up.
        log.exception("settle_failed", operation=operation.id, result=outcome.result.value)
        return under_way(operation)
    # Somebody else may have settled it first; to this caller it is no replay.
    is_taken = known_outcome is None and outcome.code == KEY_TAKEN
    return None if is_taken else replace(answer, replayed=False)


def _made_before(operation: Operation, handler: Handler) -> Outcome | None:
    """Return what the provider has made of an earlier try, or None when this one is to be sent.

    A provider that still remembers the key answers a repeated request with what it made; from one
    that may have forgotten it the same request would be another movement. Each earlier try was
    proven not to have been made when it ended: this look is for what came later all the same.
    """
    before = look_up.look_up_request_for(operation, with_itself=False)
    if not operation.reference and _is_remembered(before, handler):
        return None
    connection.close()
    outcome = look_up.query_provider(operation, before)
    if outcome.result is not Result.NOT_SENT:
        return outcome
    return GONE if operation.reference else None


def _is_remembered(before: LookUpRequest, handler: Handler) -> bool:
    """Whether the provider still remembers the key, by its own clock, if it ever got it."""
    if not before.spans:
        return True
    now = handler.clock.now()
    return now is not None and now - before.spans[-1].begin < handler.key_window - KEY_MARGIN


def _under_spent_key(operation: Operation, error: Outcome) -> Outcome:
    """Return the outcome of a retry for which the provider replayed a stored error.

    The first request may still complete, so an absence is final only if the previous attempt has
    already waited out the key window.
    """
    operation.may_complete_late = True
    try:
        request = look_up.look_up_request_for(operation)
        has_waited = absences.has_waited_out_error(operation)
    except (OperationalError, InterfaceError):
        connection.close()
        return error
    connection.close()
    outcome = look_up.query_provider(operation, request)
    if outcome.result is Result.NOT_SENT:
        outcome = SPENT if has_waited else error
    return replace(outcome, may_complete_late=True)


def submit_accepted(operation_id: str) -> bool:
    """Do `submit_queued` for the operation with this id."""
    return submit_queued(Operation.objects.get(id=operation_id))


def submit_queued(queued: Operation) -> bool:
    """Send an operation that was accepted to be sent later; whether it was ours to send.

    Committing `submitting` is the point of no return: of those who would send it and those who
    would cancel it exactly one finds it `accepted`. That commit holds the mandate's lock, and an
    operation whose mandate has stopped or expired is cancelled instead.

    Raises:
        ClosedAfterRestore: it may have been sent before, and waits until that is known.
    """
    while True:
        try:
            intent = _begin(queued)
        except AskFirst as missing:
            connection.close()
            missing.ask()
        else:
            break
    if intent is not None:
        submit(intent, actor=intent.operation.actor, known_outcome=made_meanwhile(intent.operation))
    return intent is not None


@transaction.atomic(durable=True)
def _begin(queued: Operation) -> Intent | None:
    begun_at = Stopwatch.now()
    mandate = locks.mandate(merchant_id=queued.merchant_id, mandate_id=queued.mandate_id or "")
    operation = locks.operation(queued.id)
    if operation.status != Operation.Status.ACCEPTED:
        return None
    refuse_after_restore(operation.merchant)
    if mandate and not operation.reference:  # with a reference, its money has moved already
        now = database_now()
        if error := why_unusable(mandate, now=now):
            cancel_for_mandate(operation, error, actor="system:mandate", now=now)
            return None
    movement = SUBJECT_MOVEMENTS.get(operation.type)
    if movement and not movement.is_ready(operation):
        return None
    handler = handler_for(operation.handler, operation.merchant)
    begin_sending(operation, handler, at=later())
    write([operation])
    return Intent(operation=operation, handler=handler, begun_at=begun_at)
