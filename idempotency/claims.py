"""Claim a key, find what it means, give it its answer. Every function joins the caller's phase."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Any

import orjson
from django.db import connection

from idempotency.models import IdempotencyRecord
from idempotency.responses import Answer, Claim
from idempotency.rows import later, remembered
from idempotency.statements import ClaimedId

State = IdempotencyRecord.State


@dataclass(frozen=True, slots=True, kw_only=True)
class ClaimedKey:
    """What a key means at this moment. `fresh` says that this very claim gave it its meaning.

    `told_at` is the database's time of that moment.
    """

    record_id: int
    generation: int
    fingerprint: str
    state: str
    operation_id: str
    result_id: str
    first_seen_at: datetime
    told_at: datetime
    fresh: bool = False
    answer: Answer | None = None

    @property
    def is_past_window(self) -> bool:
        """Whether it has an answer that is no longer repeated byte for byte."""
        expires_at = self.answer.expires_at if self.answer else None
        return expires_at is not None and expires_at <= self.told_at


class ClaimVanished(Exception):
    """Two statements in a row saw neither the key nor room for it; PostgreSQL forbids that."""


_COLUMNS = (
    "id, generation, fingerprint, state, operation_id, result_id, first_seen_at,"
    " answer_status, answer_headers, answer_body, expires_at"
)

# One statement: return what the key means to this claim, or, where nothing stands in the way, begin
# the next generation. In the way stand an equal request of any generation, anything about the same
# subject, and a meaning that is unfinished or within its window. Of two claims at once the second
# waits for the first to commit, and then inserts nothing; its snapshot is older than that commit,
# so it must ask once more.
_CLAIM = f"""
WITH standing AS (
    SELECT {_COLUMNS} FROM idempotency_idempotencyrecord
    WHERE merchant = %(merchant)s AND key = %(key)s AND (
        state <> 'answered' OR expires_at > statement_timestamp()
        OR fingerprint = %(fingerprint)s OR bound_to = %(bound_to)s
        OR (%(subject)s <> '' AND %(subject)s IN (subject, result_id))
    )
    ORDER BY fingerprint = %(fingerprint)s DESC, generation DESC LIMIT 1
), fresh AS (
    INSERT INTO idempotency_idempotencyrecord
        (merchant, key, generation, fingerprint, actor, route, subject, bound_to, request_id,
         traceparent, state, operation_id, result_id, first_seen_at, answer_headers,
         sent_key, platform, min_window)
    SELECT %(merchant)s, %(key)s,
           (SELECT COALESCE(max(generation) + 1, 0) FROM idempotency_idempotencyrecord
            WHERE merchant = %(merchant)s AND key = %(key)s),
           %(fingerprint)s, %(actor)s, %(route)s, %(subject)s, %(bound_to)s, %(request_id)s,
           %(traceparent)s, 'open', %(operation_id)s, '', statement_timestamp(), '{{}}',
           %(sent_key)s, %(platform)s, %(min_window)s::interval
    WHERE NOT EXISTS (SELECT 1 FROM standing)
    ON CONFLICT DO NOTHING
    RETURNING {_COLUMNS}
)
SELECT true, statement_timestamp(), * FROM fresh
UNION ALL
SELECT false, statement_timestamp(), * FROM standing
"""  # noqa: S608 (only our own column names are put in)

_READ = f"""
SELECT false, statement_timestamp(), {_COLUMNS} FROM idempotency_idempotencyrecord
WHERE merchant = %s AND key = %s ORDER BY fingerprint = %s DESC, generation DESC LIMIT 1
"""  # noqa: S608 (only our own column names are put in)


def _standing(row: tuple[Any, ...]) -> ClaimedKey:
    fresh, told_at, record_id, generation, fingerprint, state, operation_id, result_id = row[:8]
    first_seen_at, status, headers, body, expires_at = row[8:]
    answer = None
    if state == State.ANSWERED:
        answer = Answer(
            status=status,
            body=bytes(body or b""),
            headers=orjson.loads(headers) if isinstance(headers, str) else headers,
            final=True,
            replayed=True,
            expires_at=expires_at,
        )
    return ClaimedKey(
        record_id=record_id,
        generation=generation,
        fingerprint=fingerprint,
        state=state,
        operation_id=operation_id,
        result_id=result_id,
        first_seen_at=first_seen_at,
        told_at=told_at,
        fresh=fresh,
        answer=answer,
    )


def claim_key(claim: Claim, *, operation_id: str) -> ClaimedKey:
    """Give a key its meaning, or say what it already means; one statement, atomic by constraint.

    An equal request finds its own record, whatever the key has come to mean since. After an
    answer's window, by the database's clock, the key begins its next generation for a request about
    another subject; about the same one it keeps its meaning. An unfinished key is never forgotten.
    """
    parameters: dict[str, Any] = {
        "merchant": claim.merchant,
        "key": claim.key,
        "fingerprint": claim.fingerprint,
        "actor": claim.actor,
        "route": claim.route,
        "subject": claim.subject,
        "bound_to": claim.bound_to,
        "request_id": claim.request_id,
        "traceparent": claim.traceparent,
        "operation_id": operation_id,
        "sent_key": claim.sent_key,
        "platform": claim.platform,
        "min_window": claim.min_window,
    }
    with connection.cursor() as cursor:
        for _ in range(2):
            cursor.execute(_CLAIM, parameters)
            row = cursor.fetchone()
            if row is not None:
                return _standing(row)
    raise ClaimVanished(claim.key)


def unused_key(claim: Claim, *, operation_id: str, now: datetime) -> ClaimedKey:
    """Return what a key that has no record will mean once `first_record` is written."""
    claimed_id: Any = ClaimedId()
    return ClaimedKey(
        record_id=claimed_id,
        generation=0,
        fingerprint=claim.fingerprint,
        state=State.OPEN,
        operation_id=operation_id,
        result_id="",
        first_seen_at=now,
        told_at=now,
        fresh=True,
    )


def first_record(claim: Claim, key: ClaimedKey) -> IdempotencyRecord:
    """Return the row that `claim_key` would insert for an `unused_key`."""
    return IdempotencyRecord(
        merchant=claim.merchant,
        key=claim.key,
        generation=key.generation,
        fingerprint=claim.fingerprint,
        actor=claim.actor,
        route=claim.route,
        subject=claim.subject,
        bound_to=claim.bound_to,
        request_id=claim.request_id,
        traceparent=claim.traceparent,
        state=key.state,
        operation_id=key.operation_id,
        first_seen_at=key.first_seen_at,
        sent_key=claim.sent_key,
        platform=claim.platform,
        min_window=claim.min_window,
    )


def read_key(*, merchant: str, key: str, fingerprint: str = "") -> ClaimedKey | None:
    """Return what a key means to an equal request, else its newest meaning; None if nothing.

    Takes no lock and makes no claim.
    """
    with connection.cursor() as cursor:
        cursor.execute(_READ, (merchant, key, fingerprint))
        row = cursor.fetchone()
    return None if row is None else _standing(row)


def take_again(record_id: int, *, operation_id: str, after: str) -> bool:
    """Let an equal request try a released key again; of several at once exactly one may.

    `after` is the operation that was not sent, as the caller knows it: one that another try has
    meanwhile replaced is not tried again.
    """
    free = IdempotencyRecord.objects.filter(id=record_id, state=State.RELEASED, operation_id=after)
    return free.update(state=State.OPEN, operation_id=operation_id) == 1


def unresolved(key: IdempotencyRecord) -> IdempotencyRecord:
    """Say of a locked key that nobody works on it any longer and that its outcome is not known."""
    if key.state == State.OPEN:
        key.state = State.UNRESOLVED
    return key


def released(key: IdempotencyRecord) -> IdempotencyRecord:
    """Say that nothing happened under a locked key, so that an equal request may try again."""
    if key.state in (State.OPEN, State.UNRESOLVED):
        key.state = State.RELEASED
    return key


def answered(
    key: IdempotencyRecord, answer: Answer, result_id: str, window: timedelta
) -> IdempotencyRecord:
    """Give a locked key its final answer, to be written with what it tells of."""
    key.state, key.result_id = State.ANSWERED, result_id
    key.answered_at, key.expires_at = later(), later(max(window, key.min_window or window))
    key.answer_status, key.answer_headers, key.answer_body = (
        answer.status,
        answer.headers,
        answer.body,
    )
    return key


def key_to_answer(record_id: int, *, min_window: timedelta | None = None) -> IdempotencyRecord:
    """Return the row of a key that the caller's transaction has claimed."""
    key = IdempotencyRecord(id=record_id, min_window=min_window)
    key._state.adding = False
    return remembered(key)
