"""Answer an equal request from how its key stands: replay, wait for the owner, or look it up."""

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
from idempotency.responses import Answer, Claim
from idempotency.waiting import wait_for_owner
from orders.clock import database_now
from orders.core.responses import answer_of, under_way
from orders.handlers.base import KEY_TAKEN_ELSEWHERE
from orders.models import Operation
from orders.payments import look_up
from orders.payments.retries import keys
from orders.payments.retries.replays import repeated_answer

log = structlog.get_logger(__name__)

# Then a duplicate polls instead: a provider's event may settle a call that hangs.
MAX_FOLLOW = timedelta(seconds=1)


def follow(claim: Claim, first: Flight, *, now: datetime) -> Answer | None:
    """Return the response of the original request in this process; None if it has none soon."""
    connection.close()  # a waiter must hold nothing that its original needs
    first.ended.wait(min(MAX_FOLLOW, settings.SARVEX_DUPLICATE_WAIT).total_seconds())
    if first.answer is None:
        return None
    if first.answer.final:
        return _of_owner(claim, replace(first.answer, replayed=True), now=now)
    try:
        key = read_key(merchant=claim.merchant, key=claim.key, fingerprint=claim.fingerprint)
        has_ended = key and key.fingerprint == claim.fingerprint and key.state != State.OPEN
        return _of_owner(claim, key, now=now) if key and has_ended else None
    except (OperationalError, InterfaceError, Operation.DoesNotExist):
        # "In progress" stays true without the database. "Not sent" may not: another could retry.
        return first.answer if first.answer.status == HTTPStatus.ACCEPTED else None


def answer_equal_request(
    claim: Claim,
    key: ClaimedKey,
    *,
    patient: bool = True,
    waited: timedelta = timedelta(0),
    now: datetime,
) -> Answer | None:
    """Answer an equal request from how its key stands; None when the caller is to try again.

    A caller that is not `patient` gets the present state at once. `waited` shortens the wait.
    """
    repeated = repeated_answer(key, actor=claim.actor, now=now)
    if repeated is not None:
        request_log.remember(claim, "replayed", now=now)
        return repeated
    if key.state == State.RELEASED:
        return None
    operation = Operation.objects.select_related("record").get(id=key.operation_id)
    try:
        patience = settings.SARVEX_DUPLICATE_WAIT - waited if patient else None
        return _of_operation(claim, key, operation, patience=patience, now=now)
    except (OperationalError, InterfaceError, Operation.DoesNotExist) as error:
        # Something was begun under this key, whatever the database can say of it at this moment:
        # one that has just taken over may lack it.
        log.warning("standing_unreadable", operation=operation.id, error=type(error).__name__)
        return under_way(operation)


def _of_operation(
    claim: Claim,
    key: ClaimedKey,
    operation: Operation,
    *,
    patience: timedelta | None,
    now: datetime,
) -> Answer | None:
    is_for_a_person = operation.error_code == KEY_TAKEN_ELSEWHERE and not operation.is_final
    if operation.status == Operation.Status.ACCEPTED or is_for_a_person or patience is None:
        request_log.remember(claim, "in_progress", now=now)
        return answer_of(operation)
    if key.state == State.UNRESOLVED or look_up.sender_is_gone(operation, now=database_now()):
        return _look_up(claim, key, now=now)
    if owned := wait_for_owner(claim, at_most=patience):
        return _of_owner(claim, owned, now=now)
    answer = look_up.look_up(key.operation_id, actor=claim.actor, now=database_now())
    if answer.final:
        request_log.remember(claim, "waited", now=now)
        return answer
    request_log.remember(claim, "in_progress", now=now)
    raise keys.RequestInProgress(keys.STILL_IN_PROGRESS)


def _of_owner(claim: Claim, ended: Answer | ClaimedKey, *, now: datetime) -> Answer:
    """Return the response for a duplicate that has waited until the key's owner ended."""
    answer = ended if isinstance(ended, Answer) else ended.answer
    if answer is not None:
        request_log.remember(claim, "waited", now=now)
        return answer
    assert isinstance(ended, ClaimedKey)
    # The owner ended without a final answer; its waiters hear the same and do not pile in.
    operation = Operation.objects.select_related("record").get(id=ended.operation_id)
    request_log.remember(claim, _open_outcome(operation), now=now)
    return answer_of(operation)


def _look_up(claim: Claim, key: ClaimedKey, *, now: datetime) -> Answer | None:
    """Ask the provider; None when it shows that nothing was sent, so that the caller may send."""
    answer = look_up.look_up(key.operation_id, actor=claim.actor, now=database_now())
    operation = Operation.objects.select_related("record").get(id=key.operation_id)
    if operation.status == Operation.Status.FAILED and not answer.final:
        # Nothing was sent: the key is free, or another equal request has it by now.
        return None
    outcome = "replayed" if answer.final else _open_outcome(operation)
    request_log.remember(claim, outcome, now=now)
    return answer


def _open_outcome(operation: Operation) -> str:
    return "in_progress" if operation.is_waiting else "indeterminate"
