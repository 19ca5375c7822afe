"""Accept a money request: claim its idempotency key and commit one operation for it.

Each `MoneyRequest` supplies its own `read` and `decide` steps. The rest of the flow is shared.
"""

from __future__ import annotations

from datetime import datetime, timedelta

from django.db import IntegrityError, InterfaceError, OperationalError, connection, transaction

from idempotency import request_log
from idempotency.claims import (
    ClaimedKey,
    State,
    claim_key,
    claimed_record,
    first_record,
    reopen_key,
)
from idempotency.guarded import CHANGED, LOCKING_PATH, NeedsLocks, without_queries, write_guarded
from idempotency.in_flight import flight_of, new_flight
from idempotency.responses import ActionResponse, Claim
from idempotency.rows import track_changes, version_of, write
from orders.base.constraints import violated_constraint
from orders.clock import Stopwatch
from orders.core import locks
from orders.core.responses import pending_response
from orders.errors import ServiceError, ServiceUnavailable
from orders.handlers.registry import handler_for
from orders.models import Operation
from orders.models.operation_ids import new_operation_id
from orders.payments import exclusive_tokens
from orders.payments.effects.merchant_orders import ONE_PAYMENT
from orders.payments.new_operations import plan_operation
from orders.payments.orphans import link_recovered_orphan
from orders.payments.plans import (
    AttemptContext,
    MoneyRequest,
    NeedsPrerequisite,
    ReadUnlocked,
    Submission,
)
from orders.payments.retries import keys
from orders.payments.retries.duplicates import respond_to_duplicate, wait_for_original
from orders.payments.submit import submit

# A concurrent retry may claim a released key first, and this request then waits for that retry. The
# rounds run out only if every such attempt ended as not sent.
MAX_ROUNDS = 3


def move_money[SnapshotT](
    request: MoneyRequest[SnapshotT], claim: Claim, *, respond_async: bool = False, now: datetime
) -> ActionResponse:
    """Run a money request once: accept and submit it, or return an earlier attempt's result.

    With `respond_async`, return as soon as the operation is accepted. A worker submits it.

    Raises:
        KeyReused: the key was used for a different request.
        RequestInProgress: the request that owns the key has not finished.
        Any error from `read` or `decide`: no operation was created, and the key stays free.
    """
    waited = timedelta(0)
    if not respond_async and (original := flight_of(claim)):
        wait_started = Stopwatch.now()
        if response := wait_for_original(claim, original, now=now):
            return response
        waited = wait_started.ago()
    with new_flight(claim) as flight:
        for _ in range(MAX_ROUNDS):
            try:
                accepted = accept(request, claim, respond_async=respond_async, now=now)
            except ServiceError as error:
                request.note(claim, error)
                raise
            if isinstance(accepted, ClaimedKey):
                response = respond_to_duplicate(
                    claim, accepted, wait=not respond_async, waited=waited, now=now
                )
            else:
                operation = accepted.operation
                if operation.retry_count:
                    log_outcome = "taken_up" if operation.reference else "sent_again"
                    request_log.log_request(claim, log_outcome, now=now)
                if operation.status == Operation.Status.ACCEPTED:
                    return pending_response(operation)
                response = submit(accepted, actor=claim.actor)
            if response is not None:
                flight.response = keys.cache_response(claim, response, now=now)
                return flight.response
    raise keys.RequestInProgress(
        "Concurrent attempts at this request could not be sent to the provider. Retry the request"
        " with the same Idempotency-Key."
    )


def accept[SnapshotT](
    request: MoneyRequest[SnapshotT],
    claim: Claim,
    *,
    respond_async: bool = False,
    lock_timeout: timedelta | None = None,
    now: datetime,
) -> Submission | ClaimedKey:
    """Commit the operation before any money moves, or return the key if another request owns it.

    The operation starts as `submitting` if the caller will send it, and as `accepted` if a worker
    will. If the connection breaks during COMMIT, the operation is read back to check that it was
    saved.

    A request with `read_unlocked` is first decided without locks, and committed by one guarded
    statement. If that loses a race twice, the request is decided under locks.

    Waiting longer than `lock_timeout` for any one lock raises `ServiceUnavailable`.
    """
    operation_id = new_operation_id(request.mandate_id)
    read_unlocked: ReadUnlocked[SnapshotT] | None = getattr(request, "read_unlocked", None)
    is_first = True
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
                        unlocked.context, plan, respond_async=respond_async, now=now
                    )
                    new_key = first_record(claim, unlocked.context.key)
                    write_guarded(rows, unlocked.guard, new_key=new_key)
                return Submission(
                    operation=operation, handler=handler, begun_at=begun_at, record=new_key
                )
            with transaction.atomic(durable=True):
                locks.set_lock_timeout(lock_timeout)
                context = _acquire_key(claim, operation_id, mandate_id=request.mandate_id)
                if isinstance(context, ClaimedKey):
                    return context
                plan = request.decide(request.read(context))
                operation, handler, rows = plan_operation(
                    context, plan, respond_async=respond_async, now=now
                )
                write(rows)
                link_recovered_orphan(operation)
            # One transaction wrote both, so the key has the operation's version.
            record = claimed_record(context.key.record_id, min_window=claim.min_window)
            record = track_changes(record, version_of(operation) if context.key.fresh else "")
            return Submission(
                operation=operation, handler=handler, begun_at=begun_at, record=record
            )
        except (NeedsLocks, ServiceError) as error:
            # Without locks even an error may be stale, or the key may have been taken meanwhile.
            if read_unlocked is None:
                raise
            read_unlocked = None if _takes_locks(error, is_first=is_first) else read_unlocked
            is_first = False
        except NeedsPrerequisite as prerequisite:
            connection.close()
            prerequisite.resolve()
        except IntegrityError as error:
            _raise_unless_lost_race(error)
        except OperationalError, InterfaceError:
            connection.close()
            return _recover_intent(operation_id, planned=operation, begun_at=begun_at)


def _takes_locks(error: NeedsLocks | ServiceError, *, is_first: bool) -> bool:
    """Whether to give up deciding without locks, which is counted. One lost race is no reason."""
    reason = error.reason if isinstance(error, NeedsLocks) else "rejected"
    if is_first and reason == CHANGED:
        return False
    LOCKING_PATH.labels("accept", reason).inc()
    return True


def _acquire_key(
    claim: Claim, operation_id: str, *, mandate_id: str
) -> AttemptContext | ClaimedKey:
    """Lock the mandate and claim the key, or return the key if another request owns it."""
    mandate = locks.mandate(merchant_id=claim.merchant, mandate_id=mandate_id)
    key = claim_key(claim, operation_id=operation_id)
    keys.reject_reused_key(claim, key)
    earlier = None
    if not key.fresh:
        is_free = key.state == State.RELEASED and reopen_key(
            key.record_id, operation_id=operation_id, after=key.operation_id
        )
        if not is_free:
            return key
        earlier = Operation.objects.get(id=key.operation_id)
    return AttemptContext(
        claim=claim, key=key, operation_id=operation_id, earlier=earlier, mandate=mandate
    )


def _raise_unless_lost_race(error: IntegrityError) -> None:
    """Return only if another checkout paid the merchant's order first: the next read sees it."""
    if violated_constraint(error) == exclusive_tokens.RULE:
        raise exclusive_tokens.TokenInUse from error
    if violated_constraint(error) != ONE_PAYMENT:
        raise error


def _recover_intent(
    operation_id: str, *, planned: Operation | None, begun_at: Stopwatch
) -> Submission:
    """Read the operation back after a lost connection, or raise `ServiceUnavailable`.

    The row may be visible but not yet replicated. Locking it and committing waits for replication.
    """
    try:
        with transaction.atomic(durable=True):
            operation = locks.operation(operation_id)
    except (Operation.DoesNotExist, OperationalError, InterfaceError) as error:
        # A missing row does not prove a rollback: the server may still be processing the COMMIT.
        raise ServiceUnavailable(
            "The database connection was lost while saving the request, so it is not known"
            " whether it was accepted. Retry the request with the same Idempotency-Key."
        ) from error
    if planned is not None and planned.status == Operation.Status.ACCEPTED:
        # A worker may have set it to `submitting` since. The caller must not see that status, or it
        # would send the operation too.
        operation = planned
    handler = handler_for(operation.handler, operation.merchant)
    return Submission(operation=operation, handler=handler, begun_at=begun_at)
