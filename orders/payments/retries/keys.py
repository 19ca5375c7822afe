"""What every verb does with the key that it was asked under, before and instead of its own work."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field, replace
from datetime import datetime

from django.conf import settings
from django.db import connection, transaction

from audit.models import MutationAttempt
from audit.record import record
from idempotency import replay_cache, request_log
from idempotency.claims import ClaimedKey, answered, claim_key, key_to_answer
from idempotency.in_flight import flight_of
from idempotency.models import IdempotencyRecord
from idempotency.responses import Answer, Claim
from idempotency.rows import Rows, write
from orders.core import audit_lines, locks
from orders.core.audit_lines import Origin
from orders.core.rules.checkout_rules import BROKEN_BY
from orders.core.rules.mandate_rules import MandateError
from orders.errors import Refusal
from orders.payments.plans import AskFirst
from orders.payments.retries.replays import repeated_answer

STILL_IN_PROGRESS = (
    "The original request is still in progress. Retry with the same Idempotency-Key."
)


class KeyReused(Refusal):
    """The key already stands for a request of another content, actor or resource."""

    code = "idempotency_key_reused"


class RequestInProgress(Refusal):
    """The same request is still being worked on, by somebody who has not answered in time."""

    code = "idempotency_request_in_progress"


def cached_answer(claim: Claim, *, now: datetime) -> Answer | None:
    """Return the replay that the cache has for an equal request, noting that it arrived."""
    if flight_of(claim) is not None:
        return None  # the request that is running has missed the cache, and will share its response
    answer = replay_cache.find(
        merchant=claim.merchant, key=claim.key, fingerprint=claim.fingerprint, now=now
    )
    if answer is not None:
        request_log.remember(claim, "replayed", now=now)
    return answer


def cache_answer(claim: Claim, answer: Answer, *, now: datetime) -> Answer:
    """Cache a final answer for equal requests, and return it."""
    replay_cache.keep(
        merchant=claim.merchant,
        key=claim.key,
        fingerprint=claim.fingerprint,
        answer=answer,
        now=now,
    )
    return answer


def refuse_other_meaning(claim: Claim, key: ClaimedKey) -> None:
    """Raise `KeyReused` when the key already means something else.

    The merchant learns what the key stands for and who used it first; agents learn nothing.
    """
    if key.fingerprint == claim.fingerprint:
        return
    message = "This idempotency key was used for a different request"
    if claim.actor.startswith("merchant:"):
        key_record = IdempotencyRecord.objects.get(id=key.record_id)
        subject = key_record.subject or key_record.result_id
        of_subject = f" for {subject}" if subject else ""
        message += f": {key_record.route}{of_subject}, by {key_record.actor}"
    raise KeyReused(
        f"{message}. Reuse a key only to retry the same request. Use a new key for a new purchase."
    )


def origin(claim: Claim, key: ClaimedKey | None, *, now: datetime) -> Origin:
    """Return where a change comes from that a claim asks for."""
    return Origin(
        actor=claim.actor,
        request_id=claim.request_id,
        traceparent=claim.traceparent,
        idempotency_key=claim.key,
        generation=key.generation if key else 0,
        now=now,
    )


@dataclass(frozen=True, slots=True, kw_only=True)
class Change:
    """What a request has changed at once, and the answer to it.

    `result_id` is the object that it was about. A change of nothing leaves the key free.
    """

    answer: Answer
    result_id: str = ""
    rows: Rows = field(default_factory=list)
    is_nothing: bool = False


def change_once(
    claim: Claim,
    change: Callable[[ClaimedKey | None], Change],
    *,
    mandate_id: str = "",
    now: datetime,
) -> Answer:
    """Change something at most once for the claim's key, and answer; all in one transaction.

    `change` is called with the key, or None for a claim without one. It locks, decides, and returns
    what is to be written. A mandate that it locks must be named, to be locked before the key.
    It is called again after it raises `AskFirst`.

    Raises:
        KeyReused, and what `change` raises: then the key is free.
    """
    while True:
        try:
            return _change_once(claim, change, mandate_id=mandate_id, now=now)
        except AskFirst as missing:
            connection.close()
            missing.ask()


def _change_once(
    claim: Claim, change: Callable[[ClaimedKey | None], Change], *, mandate_id: str, now: datetime
) -> Answer:
    with transaction.atomic(durable=True):
        locks.mandate(merchant_id=claim.merchant, mandate_id=mandate_id)
        key = claim_key(claim, operation_id="") if claim.key else None
        if key is not None:
            refuse_other_meaning(claim, key)
            answer = repeated_answer(key, actor=claim.actor, now=now)
            if answer is not None:
                return answer
        changed = change(key)
        if changed.is_nothing:
            transaction.set_rollback(True)
            return changed.answer
        if key is None:
            write(changed.rows)
            return changed.answer
        row = key_to_answer(key.record_id, min_window=claim.min_window)
        answered(row, changed.answer, changed.result_id, settings.SARVEX_REPLAY_WINDOW)
        write([*changed.rows, row])
        return replace(changed.answer, final=True, expires_at=row.expires_at)


def respond_once(
    claim: Claim,
    change: Callable[[ClaimedKey | None], Change],
    *,
    mandate_id: str = "",
    now: datetime,
) -> Answer:
    """Do `change_once` and `finish`, for a request whose errors need no audit entry."""
    try:
        response = change_once(claim, change, mandate_id=mandate_id, now=now)
    except Refusal as error:
        note_refusal(claim, error, None, now=now)
        raise
    return finish(claim, response, now=now)


def finish(claim: Claim, answer: Answer, *, now: datetime) -> Answer:
    """Note a replay, cache the answer for the next equal request, and return it."""
    if not claim.key:
        return answer
    if answer.replayed:
        request_log.remember(claim, "replayed", now=now)
    return cache_answer(claim, answer, now=now)


def note_refusal(
    claim: Claim,
    refusal: Refusal,
    line: MutationAttempt | None,
    *,
    also_write: Callable[[], None] | None = None,
    now: datetime,
) -> None:
    """Note a refused arrival, and in the trail what was refused; the key stays free.

    `also_write` saves what must outlive the refusal, in the same transaction as the line.
    """
    outcome = "mismatch" if isinstance(refusal, KeyReused) else f"refused:{refusal.code}"
    request_log.remember(claim, outcome, now=now)
    if line is not None:
        with transaction.atomic(durable=True):
            if also_write is not None:
                also_write()
            record([line])


def note_checkout_refusal(
    claim: Claim, refusal: Refusal, *, mutation_type: str, order_id: str = "", now: datetime
) -> None:
    """Note a refused arrival, and in the trail what the checkout's state refused.

    A wrong address is no mutation.
    """
    line = None
    if isinstance(refusal, MandateError):
        line = audit_lines.denied_by_mandate(claim, refusal, mutation_type=mutation_type, now=now)
    elif refusal.code in BROKEN_BY:
        line = audit_lines.refused(
            claim,
            mutation_type=mutation_type,
            code=refusal.code,
            reason=refusal.detail,
            preconditions=[{"name": BROKEN_BY[refusal.code], "passed": False}],
            order_id=order_id,
            now=now,
        )
    note_refusal(claim, refusal, line, now=now)
