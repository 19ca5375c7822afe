"""Complete a checkout without an Idempotency-Key, by generating a key for each attempt.

Such a client cannot switch to a new key, so a generated key must never block it. Its request is
compared with its earlier attempts for the checkout: an identical request is a retry, and any other
is a new attempt.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from datetime import datetime, timedelta

from idempotency import request_log
from idempotency.models import IdempotencyRecord
from idempotency.responses import ActionResponse, Claim
from orders.clock import database_now
from orders.core.responses import current_response
from orders.models import Operation, OrphanCharge
from orders.models.orders import key_digest
from orders.payments import look_up
from orders.payments.retries import keys
from orders.payments.retries.replays import MIN_ERROR_STATUS

State = IdempotencyRecord.State

# How long a decline is replayed, so that a retry after a lost response is not a second attempt.
DECLINE_REPLAY_WINDOW = timedelta(seconds=60)
# Another round is needed only if a concurrent request from the client has just started or ended.
MAX_ROUNDS = 5
# The search for an orphan charge's key allows for this many lost attempts that moved no money.
MAX_LOST_ATTEMPTS = 20


def complete_without_key(
    claim: Claim, complete: Callable[[Claim], ActionResponse], *, now: datetime
) -> ActionResponse:
    """Complete the checkout under an earlier attempt's key or a new `sarvex:checkout:<id>:<n>`.

    While the client has an unresolved attempt, it gets that attempt's operation (202), even if the
    new request differs.

    Raises:
        RequestInProgress: the client's concurrent requests keep racing each other.
        Any error from `complete`, except `KeyReused`.
    """
    rejected_keys: set[str] = set()
    for _ in range(MAX_ROUNDS):
        attempts = _attempts(claim)
        usable = (record for record in attempts if record.key not in rejected_keys)
        retried = next((record for record in usable if _is_retried(record, claim)), None)
        in_progress = _attempt_in_progress(attempts, claim)
        is_new = retried is None or retried.state == State.RELEASED  # either would be sent
        if in_progress is not None and is_new:
            operation = _refreshed_operation(in_progress, actor=claim.actor)
            if operation.is_final:
                continue  # this request is now a new attempt, or the checkout is already paid
            request_log.log_request(replace(claim, key=in_progress.key), "in_progress", now=now)
            return current_response(operation)
        key = retried.key if retried else _next_key(attempts, claim)
        try:
            response = complete(replace(claim, key=key))
        except keys.KeyReused:
            # A concurrent keyless request claimed this key, or the key belongs to an orphan charge
            # that a user has since released.
            rejected_keys.add(key)
            continue
        if response.status < MIN_ERROR_STATUS or not _is_lost_attempt(key, claim):
            return response
    raise keys.RequestInProgress(
        "Other requests to complete this checkout are in progress. Retry the request."
    )


def _attempts(claim: Claim) -> list[IdempotencyRecord]:
    """Return all attempts to complete the claim's checkout, newest first."""
    records = IdempotencyRecord.objects.filter(
        merchant=claim.merchant, subject=claim.subject, route=claim.route
    )
    return list(records.defer("answer_body", "answer_headers").order_by("-id"))


def _is_retried(record: IdempotencyRecord, claim: Claim) -> bool:
    """Whether the claim is a retry of this attempt rather than a new attempt.

    An identical request is a retry if the attempt is unresolved, its payment is still valid, or the
    merchant voided it or cancelled it before submission. After a decline, it is a retry only within
    `DECLINE_REPLAY_WINDOW`.
    """
    if record.fingerprint != claim.fingerprint:
        return False
    if record.answered_at is None or not record.operation_id:  # a free order has no operation
        return True
    charge = Operation.objects.get(id=record.operation_id)
    # A charge cancelled by its mandate has an error code, and is treated like a decline.
    if charge.status == Operation.Status.CANCELLED and not charge.error_code:
        return True
    if charge.status != Operation.Status.SUCCEEDED:
        is_recent = record.answered_at + DECLINE_REPLAY_WINDOW > database_now()
        return is_recent and not charge.recovers_lost_operation
    return charge.released_at is None or _was_voided(charge)


def _is_lost_attempt(key: str, claim: Claim) -> bool:
    """Whether the failed charge under a generated key recovered an attempt lost from the database.

    That attempt's payment method is unknown, so its failure does not apply to this request.
    """
    charges = Operation.objects.filter(merchant_id=claim.merchant, idempotency_key=key)
    charge = charges.order_by("-id").first()
    return charge is not None and charge.recovers_lost_operation


def _was_voided(charge: Operation) -> bool:
    voids = Operation.objects.filter(order_id=charge.order_id, type=Operation.Type.VOID)
    return voids.filter(status=Operation.Status.SUCCEEDED).exists()


def _attempt_in_progress(
    attempts: list[IdempotencyRecord], claim: Claim
) -> IdempotencyRecord | None:
    """Return the client's own open or unresolved attempt, if any."""
    for record in attempts:
        if record.actor == claim.actor and record.state in (State.OPEN, State.UNRESOLVED):
            return record
    return None


def _refreshed_operation(record: IdempotencyRecord, *, actor: str) -> Operation:
    """Return an attempt's operation, after a look-up if no process is still sending it."""
    operations = Operation.objects.select_related("record")
    operation, now = operations.get(id=record.operation_id), database_now()
    if record.state == State.UNRESOLVED or look_up.is_submission_stale(operation, now=now):
        look_up.look_up(operation.id, actor=actor, now=now)
        operation = operations.get(id=record.operation_id)
    return operation


def _next_key(attempts: list[IdempotencyRecord], claim: Claim) -> str:
    """Return the next unused generated key for the checkout.

    The key of an orphan charge has no idempotency record. Return that key, so that the request gets
    the orphan's order. If the orphan was released, skip its key, which can no longer be used.
    """
    prefix = f"sarvex:checkout:{claim.subject}:"
    numbers = [
        record.key.removeprefix(prefix) for record in attempts if record.key.startswith(prefix)
    ]
    first_number = 1 + max(map(int, numbers), default=0)
    orphans = {
        record.request_digits: record
        for record in OrphanCharge.without_request().filter(
            merchant_id=claim.merchant, checkout_session_id=claim.subject
        )
    }
    if not orphans:
        return f"{prefix}{first_number}"
    unused = [
        f"{prefix}{first_number + offset}" for offset in range(len(orphans) + MAX_LOST_ATTEMPTS)
    ]
    charges = {key: orphans.get(_request_digest(key, claim)) for key in unused}
    held_keys = [key for key, charge in charges.items() if charge and not charge.released_at]
    return next(iter(held_keys), None) or next(key for key in unused if charges[key] is None)


def _request_digest(key: str, claim: Claim) -> str:
    return key_digest(merchant=claim.merchant, key=key, generation=0)
