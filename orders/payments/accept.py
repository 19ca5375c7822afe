"""Accept: from a claimed key to one movement of money and one answer, however often asked.

What is asked for says what it reads and how it decides; everything else is the same for all.
"""

from __future__ import annotations

from datetime import datetime, timedelta
from typing import TypeVar

from django.db import IntegrityError, InterfaceError, OperationalError, connection, transaction

from idempotency import request_log
from idempotency.claims import ClaimedKey, State, claim_key, first_record, key_to_answer, take_again
from idempotency.guarded import NeedsLocks, without_queries, write_guarded
from idempotency.in_flight import flight_of, new_flight
from idempotency.responses import Answer, Claim
from idempotency.rows import remembered, version_of, write
from orders.base.constraints import violated_rule
from orders.clock import Stopwatch
from orders.core import locks
from orders.core.responses import under_way
from orders.errors import Refusal, ServiceUnavailable
from orders.handlers.registry import handler_for
from orders.models import Operation
from orders.models.operations import new_operation_id
from orders.payments import exclusive_tokens
from orders.payments.effects.merchant_orders import ONE_PAYMENT
from orders.payments.new_operations import plan_operation
from orders.payments.orphans import taken_up
from orders.payments.plans import AskFirst, Intent, MoneyRequest, ReadUnlocked, Turn
from orders.payments.retries import keys
from orders.payments.retries.duplicates import answer_equal_request, follow
from orders.payments.submit import submit

Seen = TypeVar("Seen")

# A released key may be taken by another equal request just before us; then there is an owner to
# wait for. More rounds than this means that every one of them was not sent.
MOST_ROUNDS = 3


def move_money(
    request: MoneyRequest[Seen], claim: Claim, *, respond_async: bool = False, now: datetime
) -> Answer:
    """Bring a claim to its answer: accept what it asks for, send it, or tell how it stands already.

    With `respond_async` nobody waits: the operation is accepted, and a worker sends it.

    Raises:
        KeyReused, RequestInProgress: the key stands for something else; its owner is not done.
        What `read` and `decide` raise: nothing was begun, and the key is free.
    """
    waited = timedelta(0)
    if not respond_async and (first := flight_of(claim)):
        began = Stopwatch.now()
        if answer := follow(claim, first, now=now):
            return answer
        waited = began.ago()
    with new_flight(claim) as flight:
        for _ in range(MOST_ROUNDS):
            try:
                accepted = accept(request, claim, respond_async=respond_async, now=now)
            except Refusal as refusal:
                request.note(claim, refusal)
                raise
            if isinstance(accepted, ClaimedKey):
                answer = answer_equal_request(
                    claim, accepted, patient=not respond_async, waited=waited, now=now
                )
            else:
                operation = accepted.operation
                if operation.retry_count:
                    again = "taken_up" if operation.reference else "sent_again"
                    request_log.remember(claim, again, now=now)
                if operation.status == Operation.Status.ACCEPTED:
                    return under_way(operation)
                answer = submit(accepted, actor=claim.actor)
            if answer is not None:
                flight.answer = keys.cache_answer(claim, answer, now=now)
                return flight.answer
    raise keys.RequestInProgress(
        "Concurrent attempts at this request could not be sent to the provider. Retry the request"
        " with the same Idempotency-Key."
    )


def accept(
    request: MoneyRequest[Seen],
    claim: Claim,
    *,
    respond_async: bool = False,
    lock_timeout: timedelta | None = None,
    now: datetime,
) -> Intent | ClaimedKey:
    """Lock, decide, write: the intent stands before any money moves. Or say how the key stands.

    The operation is `submitting` already when the caller is about to send it, and `accepted` when a
    worker will. Where the answer to COMMIT was lost, what was committed is read and not guessed.

    A request with `read_unlocked` is first decided without locks, and committed by one guarded
    statement. If that loses a race, the request is decided again under locks.

    Waiting longer than `lock_timeout` for any one lock raises `ServiceUnavailable`.
    """
    operation_id = new_operation_id()
    read_unlocked: ReadUnlocked[Seen] | None = getattr(request, "read_unlocked", None)
    while True:
        begun_at, operation = Stopwatch.now(), None
        try:
            if read_unlocked is not None:
                unlocked = read_unlocked(claim, operation_id)
                if isinstance(unlocked, ClaimedKey):
                    return unlocked
                with without_queries():
                    plan = request.decide(unlocked.snapshot)
                    operation, handler, rows = plan_operation(
                        unlocked.turn, plan, respond_async=respond_async, now=now
                    )
                    new_key = first_record(claim, unlocked.turn.key)
                    write_guarded(rows, unlocked.guard, new_key=new_key)
                return Intent(
                    operation=operation, handler=handler, begun_at=begun_at, record=new_key
                )
            with transaction.atomic(durable=True):
                locks.limit_waiting(lock_timeout)
                turn = _take_turn(claim, operation_id, mandate_id=request.mandate_id)
                if isinstance(turn, ClaimedKey):
                    return turn
                plan = request.decide(request.read(turn))
                operation, handler, rows = plan_operation(
                    turn, plan, respond_async=respond_async, now=now
                )
                write(rows)
                taken_up(operation)
            # One transaction wrote both, so the key has the operation's version.
            record = key_to_answer(turn.key.record_id, min_window=claim.min_window)
            record = remembered(record, version_of(operation) if turn.key.fresh else "")
            return Intent(operation=operation, handler=handler, begun_at=begun_at, record=record)
        except (NeedsLocks, Refusal):
            # Without locks even an error may be stale, or the key may have been taken meanwhile.
            if read_unlocked is None:
                raise
            read_unlocked = None
        except AskFirst as missing:
            connection.close()
            missing.ask()
        except IntegrityError as error:
            _raise_unless_lost_race(error)
        except (OperationalError, InterfaceError):
            connection.close()
            return _read_again(operation_id, planned=operation, begun_at=begun_at)


def _take_turn(claim: Claim, operation_id: str, *, mandate_id: str) -> Turn | ClaimedKey:
    """Lock the mandate and claim the key, or return the key if another request owns it."""
    mandate = locks.mandate(merchant_id=claim.merchant, mandate_id=mandate_id)
    key = claim_key(claim, operation_id=operation_id)
    keys.refuse_other_meaning(claim, key)
    earlier = None
    if not key.fresh:
        is_free = key.state == State.RELEASED and take_again(
            key.record_id, operation_id=operation_id, after=key.operation_id
        )
        if not is_free:
            return key
        earlier = Operation.objects.get(id=key.operation_id)
    return Turn(claim=claim, key=key, operation_id=operation_id, earlier=earlier, mandate=mandate)


def _raise_unless_lost_race(error: IntegrityError) -> None:
    """Return only if another checkout paid the merchant's order first: the next read sees it."""
    if violated_rule(error) == exclusive_tokens.RULE:
        raise exclusive_tokens.TokenInUse from error
    if violated_rule(error) != ONE_PAYMENT:
        raise error


def _read_again(operation_id: str, *, planned: Operation | None, begun_at: Stopwatch) -> Intent:
    """Return the intent whose COMMIT was not answered, or say what is known of it.

    It may be visible and not replicated yet. Committing a lock on it waits until it is.
    """
    try:
        with transaction.atomic(durable=True):
            operation = locks.operation(operation_id)
    except (Operation.DoesNotExist, OperationalError, InterfaceError) as error:
        # What cannot be found may still be committed: the server can be at work on it yet.
        raise ServiceUnavailable(
            "The database connection was lost while saving the request, so it is not known"
            " whether it was accepted. Retry the request with the same Idempotency-Key."
        ) from error
    if planned is not None and planned.status == Operation.Status.ACCEPTED:
        # A worker may have begun sending it since, which must not look like our turn to send.
        operation = planned
    handler = handler_for(operation.handler, operation.merchant)
    return Intent(operation=operation, handler=handler, begun_at=begun_at)
