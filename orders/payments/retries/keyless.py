"""Complete without a key: a key of ours names each try, and never stands in its caller's way.

Whoever sends no key cannot choose another one either. So what it sends is compared with its own
earlier tries for the checkout: the same again is a retry, anything else is another try.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from datetime import datetime, timedelta

from idempotency import request_log
from idempotency.models import IdempotencyRecord
from idempotency.responses import Answer, Claim
from orders.clock import database_now
from orders.core.responses import answer_of
from orders.models import Operation, OrphanCharge
from orders.models.orders import request_digits
from orders.payments import look_up
from orders.payments.retries import keys
from orders.payments.retries.replays import FIRST_REFUSAL

State = IdempotencyRecord.State

# A refusal is repeated for so long: a retry after a lost answer is no second try to pay.
SAME_TRY = timedelta(seconds=60)
# Each further round means that another request of the caller began or ended just before.
MOST_ROUNDS = 5
# Tries of a checkout that were lost and moved nothing, among which a lost purchase is looked for.
MOST_LOST = 20


def complete_without_key(
    claim: Claim, complete: Callable[[Claim], Answer], *, now: datetime
) -> Answer:
    """Complete the claim's checkout under the key that fits, `sarvex:checkout:<id>:<n>` if new.

    While a try of the caller's has no known end, it gets that one's operation (202), whatever else
    it asks for now.

    Raises:
        RequestInProgress: the caller's requests keep overtaking one another.
        What `complete` raises, but `KeyReused`.
    """
    refused: set[str] = set()
    for _ in range(MOST_ROUNDS):
        tries = _tries(claim)
        usable = (record for record in tries if record.key not in refused)
        retried = next((record for record in usable if _is_retried(record, claim)), None)
        under_way = _under_way(tries, claim)
        is_new = retried is None or retried.state == State.RELEASED  # either would be sent
        if under_way is not None and is_new:
            operation = _looked_up(under_way, actor=claim.actor)
            if operation.is_final:
                continue  # then this request is another try, or comes too late
            request_log.remember(replace(claim, key=under_way.key), "in_progress", now=now)
            return answer_of(operation)
        key = retried.key if retried else _next_key(tries, claim)
        try:
            answer = complete(replace(claim, key=key))
        except keys.KeyReused:
            # Another request without a key has taken this one meanwhile, or it has paid for what a
            # person has given up since.
            refused.add(key)
            continue
        if answer.status < FIRST_REFUSAL or not _is_of_a_lost_try(key, claim):
            return answer
    raise keys.RequestInProgress(
        "Other requests to complete this checkout are in progress. Retry the request."
    )


def _tries(claim: Claim) -> list[IdempotencyRecord]:
    """Return all tries to complete the claim's checkout, the newest first."""
    records = IdempotencyRecord.objects.filter(
        merchant=claim.merchant, subject=claim.subject, route=claim.route
    )
    return list(records.defer("answer_body", "answer_headers").order_by("-id"))


def _is_retried(record: IdempotencyRecord, claim: Claim) -> bool:
    """Whether the claim repeats this try, and does not begin another one.

    It does while the try has no end, while its money stands, and where the merchant has given it
    back or had not let it be sent; after a refusal for a minute only.
    """
    if record.fingerprint != claim.fingerprint:
        return False
    if record.answered_at is None or not record.operation_id:  # a free order has no operation
        return True
    charge = Operation.objects.get(id=record.operation_id)
    # A mandate's cancellation has an error code, and lasts only as long as a decline.
    if charge.status == Operation.Status.CANCELLED and not charge.error_code:
        return True
    if charge.status != Operation.Status.SUCCEEDED:
        is_young = record.answered_at + SAME_TRY > database_now()
        return is_young and not charge.takes_up_a_lost_one
    return charge.released_at is None or _was_voided(charge)


def _is_of_a_lost_try(key: str, claim: Claim) -> bool:
    """Whether what was refused under a key of ours is a try that the database had lost.

    Nobody knows with what that one was to be paid, so it says nothing of the claim.
    """
    charges = Operation.objects.filter(merchant_id=claim.merchant, idempotency_key=key)
    charge = charges.order_by("-id").first()
    return charge is not None and charge.takes_up_a_lost_one


def _was_voided(charge: Operation) -> bool:
    voids = Operation.objects.filter(order_id=charge.order_id, type=Operation.Type.VOID)
    return voids.filter(status=Operation.Status.SUCCEEDED).exists()


def _under_way(tries: list[IdempotencyRecord], claim: Claim) -> IdempotencyRecord | None:
    """Return the caller's own try whose end is not known."""
    for record in tries:
        if record.actor == claim.actor and record.state in (State.OPEN, State.UNRESOLVED):
            return record
    return None


def _looked_up(record: IdempotencyRecord, *, actor: str) -> Operation:
    """Return the operation of a try, asking the provider where nobody is sending it any more."""
    operations = Operation.objects.select_related("record")
    operation, now = operations.get(id=record.operation_id), database_now()
    if record.state == State.UNRESOLVED or look_up.sender_is_gone(operation, now=now):
        look_up.look_up(operation.id, actor=actor, now=now)
        operation = operations.get(id=record.operation_id)
    return operation


def _next_key(tries: list[IdempotencyRecord], claim: Claim) -> str:
    """Return the first key of ours after all that were used for the checkout.

    One whose purchase the database has lost is in no record. Where that purchase waits for its
    order, its key is the one; where it was given up, its key buys nothing any more.
    """
    prefix = f"sarvex:checkout:{claim.subject}:"
    numbers = [record.key.removeprefix(prefix) for record in tries if record.key.startswith(prefix)]
    first_number = 1 + max(map(int, numbers), default=0)
    orphans = {
        record.request_digits: record
        for record in OrphanCharge.without_order().filter(
            merchant_id=claim.merchant, checkout_session_id=claim.subject
        )
    }
    if not orphans:
        return f"{prefix}{first_number}"
    unused = [f"{prefix}{first_number + offset}" for offset in range(len(orphans) + MOST_LOST)]
    charges = {key: orphans.get(_digits(key, claim)) for key in unused}
    waiting = [key for key, charge in charges.items() if charge is not None and charge.is_held]
    return next(iter(waiting), None) or next(key for key in unused if charges[key] is None)


def _digits(key: str, claim: Claim) -> str:
    return request_digits(merchant=claim.merchant, key=key, generation=0)
