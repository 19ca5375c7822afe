"""Accept: from a claimed key to one movement of money and one answer, however often asked.

What is asked for says what it reads and how it decides; everything else is the same for all.
"""

from __future__ import annotations

from datetime import datetime, timedelta
from typing import TypeVar

from django.db import IntegrityError, InterfaceError, OperationalError, connection, transaction

from audit.record import new_mutation_id
from idempotency import arrivals
from idempotency.answers import Answer, Claim
from idempotency.claims import ClaimedKey, State, claim_key, take_again
from idempotency.rows import write
from orders.base.constraints import violated_rule
from orders.clock import Stopwatch
from orders.core import audit_lines, events, locks
from orders.core.answers import under_way
from orders.core.restore_rules import refuse_after_restore
from orders.errors import Refusal, ServiceUnavailable
from orders.handlers.base import Handler
from orders.handlers.registry import handler_for
from orders.models import Operation
from orders.models.operations import Subject, handler_key, new_operation_id
from orders.models.orders import request_digits
from orders.payments import exclusive_tokens, keys
from orders.payments.equal_requests import answer_equal_request
from orders.payments.merchant_orders import ONE_PAYMENT
from orders.payments.orphans import taken_up
from orders.payments.plans import AskFirst, Intent, MoneyRequest, Plan, Turn
from orders.payments.provider_time import begin_sending
from orders.payments.reservations import reserve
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
    for _ in range(MOST_ROUNDS):
        try:
            accepted = accept(request, claim, respond_async=respond_async, now=now)
        except Refusal as refusal:
            request.note(claim, refusal)
            raise
        if isinstance(accepted, ClaimedKey):
            answer = answer_equal_request(claim, accepted, patient=not respond_async, now=now)
        else:
            operation = accepted.operation
            if operation.retry_count:
                again = "taken_up" if operation.reference else "sent_again"
                arrivals.remember(claim, again, now=now)
            if operation.status == Operation.Status.ACCEPTED:
                return under_way(operation)
            answer = submit(accepted, actor=claim.actor)
        if answer is not None:
            return keys.cache_answer(claim, answer, now=now)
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
    worker will. Where the answer to COMMIT was lost, what was committed is read and not guessed: an
    intent that is found is ours to send, since nobody else knows of it.

    Waiting longer than `lock_timeout` for any one lock raises `ServiceUnavailable`.
    """
    operation_id = new_operation_id()
    while True:
        begun_at = Stopwatch.now()
        try:
            with transaction.atomic(durable=True):
                locks.limit_waiting(lock_timeout)
                mandate = locks.mandate(merchant_id=claim.merchant, mandate_id=request.mandate_id)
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
                turn = Turn(
                    claim=claim,
                    key=key,
                    operation_id=operation_id,
                    earlier=earlier,
                    mandate=mandate,
                )
                plan = request.decide(request.read(turn))
                if not (plan.spend and plan.spend.is_unapproved):  # which sends nothing
                    refuse_after_restore(plan.target.merchant)
                handler = handler_for(plan.handler, plan.target.merchant)
                operation = _operation(turn, plan, plan.target, handler, now=now)
                reserved = reserve(operation, plan.spend, earlier=plan.earlier, now=key.told_at)
                if not (respond_async or plan.queued):
                    begin_sending(operation, handler, at=key.told_at, is_inbound=plan.inbound)
                line = audit_lines.attempted(operation, plan.preconditions)
                write([*plan.changed, operation, *reserved, line, events.order_intent(operation)])
                taken_up(operation)
            return Intent(operation=operation, handler=handler, begun_at=begun_at)
        except AskFirst as missing:
            connection.close()
            missing.ask()
        except IntegrityError as error:
            _raise_unless_lost_race(error)
        except (OperationalError, InterfaceError):
            connection.close()
            return _read_again(operation_id, begun_at=begun_at)


def _raise_unless_lost_race(error: IntegrityError) -> None:
    """Return only if another checkout paid the merchant's order first: the next read sees it."""
    if violated_rule(error) == exclusive_tokens.RULE:
        raise exclusive_tokens.TokenInUse from error
    if violated_rule(error) != ONE_PAYMENT:
        raise error


def _operation(
    turn: Turn, plan: Plan, subject: Subject, handler: Handler, *, now: datetime
) -> Operation:
    """Return the operation as a worker will send it."""
    claim, key, earlier, merchant = turn.claim, turn.key, plan.earlier, subject.merchant
    digits = request_digits(merchant=claim.merchant, key=claim.key, generation=key.generation)
    metadata = (
        plan.checkout.provider_metadata(digits) if plan.checkout else {"sarvex_request": digits}
    )
    metadata |= plan.handler_request.get("metadata", {}) if plan.subject else {}
    operation = Operation(
        id=turn.operation_id,
        merchant=merchant,
        type=plan.type,
        amount=plan.amount,
        currency=subject.currency,
        handler=plan.handler,
        handler_key=handler_key(
            merchant=claim.merchant,
            key=claim.key,
            generation=key.generation,
            longest=handler.longest_key,
        ),
        handler_request={**plan.handler_request, "metadata": metadata},
        mandate=plan.mandate,
        order=plan.order,
        planned_order_id=plan.planned_order_id,
        record_id=key.record_id,
        idempotency_key=claim.key,
        generation=key.generation,
        mutation_id=new_mutation_id(),
        root_id=turn.operation_id,
        actor=claim.actor,
        request_id=claim.request_id,
        traceparent=claim.traceparent,
        created_at=now,
    )
    setattr(operation, operation.subject_field, subject)
    if plan.checkout and handler.capabilities.exclusive_tokens:
        operation.token_digest = exclusive_tokens.digest(plan)
    if earlier is not None:
        _go_on_from(earlier, operation, plan)
    return operation


def _go_on_from(earlier: Operation, operation: Operation, plan: Plan) -> None:
    """Make an operation the next try of an earlier one: what the provider sees never changes."""
    operation.root_id, operation.reference = earlier.root_id, earlier.contradicted_by
    operation.handler_key = earlier.handler_key or operation.handler_key
    operation.prepared = earlier.prepared
    # Nothing for a key whose first try was sent without it, or was lost.
    metadata = earlier.handler_request.get("metadata")
    operation.handler_request = {
        **plan.handler_request, **({"metadata": metadata} if metadata else {})
    }  # fmt: skip
    tries = Operation.objects.filter(merchant=operation.merchant, handler=earlier.handler)
    # Those that were taken back count too.
    operation.retry_count = tries.filter(handler_key=operation.handler_key).count()


def _read_again(operation_id: str, *, begun_at: Stopwatch) -> Intent:
    """Return the intent whose COMMIT was not answered, or say what is known of it."""
    written = Operation.objects.select_related("checkout", "merchant", "record")
    try:
        operation = written.get(id=operation_id)
    except (Operation.DoesNotExist, OperationalError, InterfaceError) as error:
        # What cannot be found may still be committed: the server can be at work on it yet.
        raise ServiceUnavailable(
            "The database connection was lost while saving the request, so it is not known"
            " whether it was accepted. Retry the request with the same Idempotency-Key."
        ) from error
    handler = handler_for(operation.handler, operation.merchant)
    return Intent(operation=operation, handler=handler, begun_at=begun_at)
