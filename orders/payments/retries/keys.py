"""Shared idempotency key handling: cached replays, reuse checks and database-only changes."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field, replace
from datetime import datetime

from django.conf import settings
from django.db import connection, transaction

from audit.models import MutationAttempt
from audit.record import record
from idempotency import replay_cache, request_log
from idempotency.claims import ClaimedKey, claim_key, claimed_record, set_response
from idempotency.in_flight import flight_of
from idempotency.models import IdempotencyRecord
from idempotency.responses import ActionResponse, Claim
from idempotency.rows import Rows, write
from orders.core import audit_entries, locks
from orders.core.audit_entries import Origin
from orders.core.rules.checkout_rules import PRECONDITION_BY_ERROR
from orders.core.rules.mandate_rules import MandateError
from orders.errors import ServiceError
from orders.payments.plans import NeedsPrerequisite
from orders.payments.retries.replays import replay_response

STILL_IN_PROGRESS = (
    "The original request is still in progress. Retry with the same Idempotency-Key."
)


class KeyReused(ServiceError):
    """The key was used for a request with a different body, actor or resource."""

    code = "idempotency_key_reused"


class RequestInProgress(ServiceError):
    """The original request with this key did not finish within the wait."""

    code = "idempotency_request_in_progress"


def get_cached_response(claim: Claim, *, now: datetime) -> ActionResponse | None:
    """Return the cached response for a retry, if any, and log the replay."""
    if flight_of(claim) is not None:
        return None  # the running original missed the cache, and will share its response
    response = replay_cache.find(
        merchant=claim.merchant, key=claim.key, fingerprint=claim.fingerprint, now=now
    )
    if response is not None:
        request_log.log_request(claim, "replayed", now=now)
    return response


def cache_response(claim: Claim, result: ActionResponse, *, now: datetime) -> ActionResponse:
    """Cache the response for retries if it is final, and return it."""
    replay_cache.put(
        merchant=claim.merchant,
        key=claim.key,
        fingerprint=claim.fingerprint,
        result=result,
        now=now,
    )
    return result


def reject_reused_key(claim: Claim, key: ClaimedKey) -> None:
    """Raise `KeyReused` if the key was used for a different request.

    For a merchant, the message names the original request and its actor. Agents get no details.
    """
    if key.fingerprint == claim.fingerprint:
        return
    message = "This idempotency key was used for a different request"
    if claim.actor.startswith("merchant:"):
        key_record = IdempotencyRecord.objects.get(id=key.record_id)
        subject = key_record.subject or key_record.result_id
        subject_suffix = f" for {subject}" if subject else ""
        message += f": {key_record.route}{subject_suffix}, by {key_record.actor}"
    raise KeyReused(
        f"{message}. Reuse a key only to retry the same request. Use a new key for a new purchase."
    )


def origin(claim: Claim, key: ClaimedKey | None, *, now: datetime) -> Origin:
    """Return the audit context for the changes that a request makes."""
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
    """The rows and response of a request that completes in one transaction.

    `result_id` is the affected object's id. `is_noop` marks a no-op, which leaves the key free.
    """

    response: ActionResponse
    result_id: str = ""
    rows: Rows = field(default_factory=list)
    is_noop: bool = False


def change_once(
    claim: Claim,
    change: Callable[[ClaimedKey | None], Change],
    *,
    mandate_id: str = "",
    now: datetime,
) -> ActionResponse:
    """Apply a change at most once per key, and store its response in the same transaction.

    `change` receives the claimed key, or None if the request has no key. It locks, decides and
    returns the rows to write, and is called again after it raises `NeedsPrerequisite`. If it locks
    a mandate, pass `mandate_id`, because a mandate must be locked before the key.

    Raises:
        KeyReused: the key was used for a different request.
        Any error from `change`: the key stays free.
    """
    while True:
        try:
            return _change_once(claim, change, mandate_id=mandate_id, now=now)
        except NeedsPrerequisite as prerequisite:
            connection.close()
            prerequisite.resolve()


def _change_once(
    claim: Claim, change: Callable[[ClaimedKey | None], Change], *, mandate_id: str, now: datetime
) -> ActionResponse:
    with transaction.atomic(durable=True):
        locks.mandate(merchant_id=claim.merchant, mandate_id=mandate_id)
        key = claim_key(claim, operation_id="") if claim.key else None
        if key is not None:
            reject_reused_key(claim, key)
            response = replay_response(key, actor=claim.actor, now=now)
            if response is not None:
                return response
        result = change(key)
        if result.is_noop:
            transaction.set_rollback(True)
            return result.response
        if key is None:
            write(result.rows)
            return result.response
        row = claimed_record(key.record_id, min_window=claim.min_window)
        set_response(row, result.response, result.result_id, settings.SARVEX_REPLAY_WINDOW)
        write([*result.rows, row])
        return replace(result.response, final=True, expires_at=row.expires_at)


def respond_once(
    claim: Claim,
    change: Callable[[ClaimedKey | None], Change],
    *,
    mandate_id: str = "",
    now: datetime,
) -> ActionResponse:
    """Run `change_once` and `finish`, for a request whose errors need no audit entry."""
    try:
        response = change_once(claim, change, mandate_id=mandate_id, now=now)
    except ServiceError as error:
        record_rejection(claim, error, None, now=now)
        raise
    return finish(claim, response, now=now)


def finish(claim: Claim, result: ActionResponse, *, now: datetime) -> ActionResponse:
    """Log the request if it was a replay, cache the response for retries, and return it."""
    if not claim.key:
        return result
    if result.replayed:
        request_log.log_request(claim, "replayed", now=now)
    return cache_response(claim, result, now=now)


def record_rejection(
    claim: Claim,
    error: ServiceError,
    entry: MutationAttempt | None,
    *,
    also_write: Callable[[], None] | None = None,
    now: datetime,
) -> None:
    """Log a rejected request and write its audit entry (`entry`), if any. The key stays free.

    `also_write` runs in the entry's transaction, and saves changes that must survive the error.
    """
    outcome = "mismatch" if isinstance(error, KeyReused) else f"refused:{error.code}"
    request_log.log_request(claim, outcome, now=now)
    if entry is not None:
        with transaction.atomic(durable=True):
            if also_write is not None:
                also_write()
            record([entry])


def record_checkout_rejection(
    claim: Claim, error: ServiceError, *, mutation_type: str, order_id: str = "", now: datetime
) -> None:
    """Log a rejected checkout request, with an audit entry for a state conflict or mandate error.

    Other errors, such as an unknown checkout id, do not count as attempted mutations.
    """
    entry = None
    if isinstance(error, MandateError):
        entry = audit_entries.denied_by_mandate(claim, error, mutation_type=mutation_type, now=now)
    elif error.code in PRECONDITION_BY_ERROR:
        entry = audit_entries.rejected(
            claim,
            mutation_type=mutation_type,
            code=error.code,
            reason=error.detail,
            preconditions=[{"name": PRECONDITION_BY_ERROR[error.code], "passed": False}],
            order_id=order_id,
            now=now,
        )
    record_rejection(claim, error, entry, now=now)
