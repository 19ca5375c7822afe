"""Respond to a duplicate request: replay, wait for the original, or look up its operation."""

from __future__ import annotations

from dataclasses import replace
from datetime import datetime, timedelta
from http import HTTPStatus

import structlog
from django.conf import settings
from django.db import InterfaceError, OperationalError, connection

from idempotency import request_log
from idempotency.claims import ClaimedKey, State, read_key
from idempotency.in_flight import Flight
from idempotency.responses import ActionResponse, Claim
from idempotency.waiting import wait_for_owner
from orders.clock import database_now
from orders.core.responses import current_response, pending_response
from orders.handlers.base import KEY_TAKEN_ELSEWHERE
from orders.models import Operation
from orders.payments import look_up
from orders.payments.retries import keys
from orders.payments.retries.replays import replay_response

log = structlog.get_logger(__name__)

# After this long a duplicate polls instead, because a webhook may settle a call that hangs.
MAX_ORIGINAL_WAIT = timedelta(seconds=1)


def wait_for_original(claim: Claim, first: Flight, *, now: datetime) -> ActionResponse | None:
    """Wait briefly for the original request in this process; return its response, or None."""
    connection.close()  # the original request may need this connection
    first.ended.wait(min(MAX_ORIGINAL_WAIT, settings.SARVEX_DUPLICATE_WAIT).total_seconds())
    if first.response is None:
        return None
    if first.response.final:
        return _response_after_wait(claim, replace(first.response, replayed=True), now=now)
    try:
        key = read_key(merchant=claim.merchant, key=claim.key, fingerprint=claim.fingerprint)
        has_ended = key and key.fingerprint == claim.fingerprint and key.state != State.OPEN
        return _response_after_wait(claim, key, now=now) if key and has_ended else None
    except OperationalError, InterfaceError, Operation.DoesNotExist:
        # A 202 is safe to repeat without the database. "Not sent" is not, because another request
        # may have retried since.
        return first.response if first.response.status == HTTPStatus.ACCEPTED else None


def respond_to_duplicate(
    claim: Claim,
    key: ClaimedKey,
    *,
    wait: bool = True,
    waited: timedelta = timedelta(0),
    now: datetime,
) -> ActionResponse | None:
    """Return the response to a duplicate, or None if the caller should claim the key again.

    With `wait=False`, return the current state without waiting. `waited` is the time already
    spent waiting, and counts towards the timeout.
    """
    replay = replay_response(key, actor=claim.actor, now=now)
    if replay is not None:
        request_log.log_request(claim, "replayed", now=now)
        return replay
    if key.state == State.RELEASED:
        return None
    operation = Operation.objects.select_related("record").get(id=key.operation_id)
    try:
        timeout = settings.SARVEX_DUPLICATE_WAIT - waited if wait else None
        return _wait_or_look_up(claim, key, operation, timeout=timeout, now=now)
    except (OperationalError, InterfaceError, Operation.DoesNotExist) as error:
        # An operation exists for this key even if it cannot be read now. After a failover, the new
        # primary may not have its row.
        log.warning("standing_unreadable", operation=operation.id, error=type(error).__name__)
        return pending_response(operation)


def _wait_or_look_up(
    claim: Claim,
    key: ClaimedKey,
    operation: Operation,
    *,
    timeout: timedelta | None,
    now: datetime,
) -> ActionResponse | None:
    needs_review = operation.error_code == KEY_TAKEN_ELSEWHERE and not operation.is_final
    if operation.status == Operation.Status.ACCEPTED or needs_review or timeout is None:
        request_log.log_request(claim, "in_progress", now=now)
        return current_response(operation)
    if key.state == State.UNRESOLVED or look_up.is_submission_stale(operation, now=database_now()):
        return _look_up(claim, key, now=now)
    if owner_result := wait_for_owner(claim, time_limit=timeout):
        return _response_after_wait(claim, owner_result, now=now)
    response = look_up.look_up(key.operation_id, actor=claim.actor, now=database_now())
    if response.final:
        request_log.log_request(claim, "waited", now=now)
        return response
    request_log.log_request(claim, "in_progress", now=now)
    raise keys.RequestInProgress(keys.STILL_IN_PROGRESS)


def _response_after_wait(
    claim: Claim, owner_result: ActionResponse | ClaimedKey, *, now: datetime
) -> ActionResponse:
    """Return the response to a duplicate that waited for the original request to finish."""
    response = owner_result if isinstance(owner_result, ActionResponse) else owner_result.response
    if response is not None:
        request_log.log_request(claim, "waited", now=now)
        return response
    assert isinstance(owner_result, ClaimedKey)
    # The original has no final response. Report its state, so that the waiting duplicates do not
    # all call the provider.
    operation = Operation.objects.select_related("record").get(id=owner_result.operation_id)
    request_log.log_request(claim, _log_outcome(operation), now=now)
    return current_response(operation)


def _look_up(claim: Claim, key: ClaimedKey, *, now: datetime) -> ActionResponse | None:
    """Look up the key's operation. Return None if it was not sent, so the caller may retry."""
    response = look_up.look_up(key.operation_id, actor=claim.actor, now=database_now())
    operation = Operation.objects.select_related("record").get(id=key.operation_id)
    if operation.status == Operation.Status.FAILED and not response.final:
        # Nothing was sent: the key is free, or another retry has already claimed it.
        return None
    outcome = "replayed" if response.final else _log_outcome(operation)
    request_log.log_request(claim, outcome, now=now)
    return response


def _log_outcome(operation: Operation) -> str:
    return "in_progress" if operation.is_waiting else "indeterminate"
