"""Resolve pending and unknown operations by querying the provider.

No money request is repeated from here. A provider may be asked to cancel an unresolved charge, to
prepare it again, or once to capture a charge whose challenge the look-up has proven.
"""

from __future__ import annotations

import time
from collections.abc import Iterator
from dataclasses import replace
from datetime import datetime, timedelta
from functools import partial

import structlog
from django.conf import settings
from django.db import connection, transaction
from django.db.models import Q, QuerySet

from idempotency.responses import ActionResponse
from idempotency.rows import write
from orders.clock import Stopwatch, database_now
from orders.core import locks
from orders.core.responses import current_response
from orders.handlers.base import KEY_TAKEN_CODES, Outcome, Result
from orders.handlers.calls import provider_call
from orders.handlers.look_up_request import LookUpRequest
from orders.handlers.registry import handler_for
from orders.models import CheckoutSession, Operation
from orders.payments.movements import MOVEMENTS
from orders.payments.outcomes import absences, deferred_captures, hand_offs, mismatches, untimed
from orders.payments.restore import lost_requests
from orders.payments.settle import look_up_backoff, settle, settle_locked

log = structlog.get_logger(__name__)

# A look-up makes only a few requests, so its lease is the provider timeout plus this margin. If its
# process dies, another can look the operation up once the lease expires.
LEASE_MARGIN = timedelta(seconds=5)
# The longest that a buyer's payment goes unnoticed without a return or a webhook.
HAND_OFF_POLL = timedelta(minutes=1)

STALE = Outcome(
    result=Result.UNKNOWN,
    code="sender_vanished",
    message="The submission was interrupted. The outcome is being checked with the provider.",
)


def look_up(operation_id: str, *, actor: str, now: datetime, reference: str = "") -> ActionResponse:
    """Look up an operation at the provider, settle the outcome, and return the operation's state.

    Only one concurrent caller queries the provider; the others get the current state. While the
    submitting process may still be running, only a success is settled, and any other outcome is
    left to that process. `now` is the database's time. `reference` is the provider's id, if the
    caller knows it.
    """
    started = _begin(operation_id, actor=actor, now=now, reference=reference)
    if isinstance(started, ActionResponse):
        return started
    request, operation, is_sender_done = started
    connection.close()
    outcome = _outcome_for(operation, request, now=now)
    is_due = is_sender_done and outcome.needs_capture
    if is_due and not operation.merchant.is_restoring(operation.handler):
        outcome = _capture(operation, outcome)
    if is_sender_done and hand_offs.must_cancel(operation, outcome, now=now):
        # The look-up may have set `root_id` to the id of a lost operation.
        operation.refresh_from_db(fields=["root_id"])
        connection.close()
        request = replace(request, operation_id=operation.root_id)
        outcome = hand_offs.cancel(operation, request, outcome)
    outcome = hand_offs.explain_expiry(operation, outcome, now=now)
    now = database_now()
    if outcome.result is not Result.SUCCEEDED and not is_sender_done:
        # The submission may still be in progress, so only a success is conclusive.
        return _leave_to_sender(operation_id)
    if outcome.code == absences.TIME_UNKNOWN and outcome.absent_at:
        # This look-up bounds the send time, so the next one can decide: skip the backoff.
        due_at = now + settings.SARVEX_STALE_AFTER + LEASE_MARGIN
        Operation.objects.filter(id=operation_id, next_look_at__gt=due_at).update(
            next_look_at=due_at
        )
    response = settle(operation_id, outcome, actor=actor, now=now)
    if outcome.result is Result.SUCCEEDED and not response.final:
        mismatches.refresh(operation_id)
    return response


def _capture(charge: Operation, found: Outcome) -> Outcome:
    if not deferred_captures.send_once(charge, found):
        return deferred_captures.give_up(charge, found)
    charge.refresh_from_db(fields=["root_id"])
    return fetch_outcome(charge, found.reference)


def is_being_looked_up(operation: Operation, *, now: datetime) -> bool:
    """Whether a process currently holds the operation's look-up lease."""
    return operation.looking_until is not None and operation.looking_until > now


def is_submission_stale(operation: Operation, *, now: datetime) -> bool:
    """Whether the submission is too old, by the database's clock, to still be in progress."""
    submitted_at = operation.submitted_at
    return submitted_at is not None and submitted_at + settings.SARVEX_STALE_AFTER <= now


def is_in_flight(operation: Operation, *, now: datetime) -> bool:
    """Whether the submitting process may still settle the operation."""
    is_submitting = operation.status == Operation.Status.SUBMITTING
    return is_submitting and not is_submission_stale(operation, now=now)


def look_up_due(*, actor: str, time_limit: timedelta) -> Iterator[tuple[str, str]]:
    """Look up every operation that is due, and yield its id and status.

    Stops after `time_limit`. A failed look-up is logged and skipped. Concurrent callers do not
    repeat each other's work, because an operation is no longer due once its look-up starts.
    """
    deadline = time.monotonic() + time_limit.total_seconds()
    failed: list[str] = []
    while time.monotonic() < deadline:
        now = database_now()
        operation_id = _due(now).exclude(id__in=failed).values_list("id", flat=True).first()
        if operation_id is None:
            return
        try:
            look_up(operation_id, actor=actor, now=now)
        except Exception:
            # One failing operation must not block the rest.
            log.exception("look_up_failed", operation=operation_id)
            failed.append(operation_id)
        yield operation_id, Operation.objects.values_list("status", flat=True).get(id=operation_id)


def _due(now: datetime) -> QuerySet[Operation]:
    """Return the operations that are due for a look-up and not leased, most overdue first."""
    stale_cutoff = now - settings.SARVEX_STALE_AFTER
    return (
        Operation.objects.filter(
            Q(status=Operation.Status.INDETERMINATE, next_look_at__lte=now)
            | Q(status=Operation.Status.SUBMITTING, submitted_at__lte=stale_cutoff)
        )
        .exclude(looking_until__gt=now)
        .order_by("next_look_at", "id")
    )


@transaction.atomic(durable=True)
def _begin(
    operation_id: str, *, actor: str, now: datetime, reference: str
) -> ActionResponse | tuple[LookUpRequest, Operation, bool]:
    """Take the look-up lease. A stale `submitting` operation first becomes `indeterminate`."""
    operation = locks.operation(operation_id)
    if operation.is_final or operation.submitted_at is None:
        return current_response(operation)
    if is_being_looked_up(operation, now=now):
        return current_response(operation)
    is_sender_done = operation.status == Operation.Status.INDETERMINATE or is_submission_stale(
        operation, now=now
    )
    if operation.status == Operation.Status.SUBMITTING and is_sender_done:
        settle_locked(operation, STALE, actor=actor, now=now)
    operation.looking_until = now + settings.SARVEX_PROVIDER_TIMEOUT + LEASE_MARGIN
    operation.looks += 1
    if operation.status == Operation.Status.INDETERMINATE:
        operation.next_look_at = now + look_up_backoff(now - operation.submitted_at)
        if (expires_at := operation.action_expires_at) and expires_at > now:
            operation.next_look_at = min(operation.next_look_at, now + HAND_OFF_POLL, expires_at)
        elif expires_at:
            operation.next_look_at = now + look_up_backoff(now - expires_at)
    write([operation])
    return look_up_request_for(operation, reference), operation, is_sender_done


def fetch_outcome(operation: Operation, reference: str = "") -> Outcome:
    """Return a submitted operation's current outcome at the provider, without settling it.

    This informs a manual resolution; use `look_up` to settle. `reference` is a provider id entered
    by the user, and takes precedence over the stored one.
    """
    now, request = database_now(), look_up_request_for(operation)
    if reference:
        request = replace(request, reference=reference)
    connection.close()
    return _proven_outcome(operation, request, now=now)


def look_up_request_for(
    operation: Operation, reference: str = "", *, include_self: bool = True
) -> LookUpRequest:
    """Build the request with which a handler finds an operation at its provider.

    With `include_self=False`, the search covers only earlier attempts under the same key.
    """
    at, now, checkout = Stopwatch.now(), database_now(), operation.checkout
    return LookUpRequest(
        operation_id=operation.root_id,
        reference=operation.reference or reference,
        amount=operation.amount,
        currency=operation.currency,
        spans=absences.spans_of(operation, include_self=include_self),
        sent_at=operation.provider_sent_at,
        payment=operation.handler_request.get("payment", ""),
        request_digits=lost_requests.operation_digest(operation),
        hands_off=bool(operation.hand_off_url or operation.action_expires_at),
        token=operation.handler_request.get("token", ""),
        prepared=operation.prepared,
        is_saved_method=operation.uses_saved_method,
        credentials=operation.credentials,
        capture=checkout is None or checkout.capture == CheckoutSession.Capture.AUTOMATIC,
        type=operation.type,
        details={} if checkout else operation.handler_request,
        handler_key=operation.handler_key,
        metadata=operation.provider_metadata,
        cancel_requested=operation.cancel_requested_at is not None,
        was_redirected=bool(operation.action_url_sealed),
        continued_ago=now - operation.continued_at if operation.continued_at else None,
        sent_ago=now - (operation.submitted_at or now),
        first_sent_ago=now - (absences.first_submitted_at(operation) or now),
        at=at,
    )


def _proven_outcome(operation: Operation, request: LookUpRequest, *, now: datetime) -> Outcome:
    """Query the provider, and treat an empty result as "not sent" only if it is conclusive.

    `now` is the database's time from before the query.
    """
    assert operation.submitted_at is not None, "only submitted operations are looked up"
    handler, age = handler_for(operation.handler, operation.merchant), now - operation.submitted_at
    prove = partial(absences.proven, operation=operation, handler=handler, age=age)
    outcome = prove(query_provider(operation, request))
    if outcome.result is Result.NOT_SENT and operation.provider_sent_at is None:
        # The wider search can be long, so it runs only once the first is conclusive.
        connection.close()
        outcome = prove(query_provider(operation, untimed.widen(request, operation)))
    return absences.ruled_out(outcome, operation, request, handler=handler, age=age)


def _outcome_for(operation: Operation, request: LookUpRequest, *, now: datetime) -> Outcome:
    """Look up the operation. After a key conflict, first find the request that used its key."""
    is_key_conflict = operation.error_code in KEY_TAKEN_CODES and operation.has_own_reference
    if not is_key_conflict or request.reference or not operation.checkout_id:
        return _proven_outcome(operation, request, now=now)
    handler = handler_for(operation.handler, operation.merchant)
    recognised = lost_requests.recognise(operation, request, handler, now=now)
    if not isinstance(recognised, Outcome):
        return query_provider(operation, recognised)
    is_recent = not is_submission_stale(operation, now=now)
    return replace(recognised, result=Result.UNKNOWN) if is_recent else recognised


def query_provider(operation: Operation, request: LookUpRequest) -> Outcome:
    """Ask the provider for an operation's outcome."""
    handler = handler_for(operation.handler, operation.merchant)
    with provider_call(operation, is_look_up=True) as call:
        return call.ended(MOVEMENTS[operation.type].look_up(handler, request))


@transaction.atomic(durable=True)
def _leave_to_sender(operation_id: str) -> ActionResponse:
    operation = locks.operation(operation_id)
    if not operation.is_final:
        operation.looking_until = None
        write([operation])
    return current_response(operation)
