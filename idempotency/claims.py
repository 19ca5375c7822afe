"""Claim, read and complete idempotency keys, in the caller's transaction."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Any

import orjson
from django.db import connection

from idempotency.models import IdempotencyRecord
from idempotency.responses import ActionResponse, Claim
from idempotency.rows import track_changes, write_time
from idempotency.statements import ClaimedId

State = IdempotencyRecord.State


@dataclass(frozen=True, slots=True, kw_only=True)
class ClaimedKey:
    """A snapshot of a key's record.

    `fresh` means that this request created the record. `snapshot_at` is the database time of the
    snapshot, and `response` is the stored response.
    """

    record_id: int
    generation: int
    fingerprint: str
    state: str
    operation_id: str
    result_id: str
    first_seen_at: datetime
    snapshot_at: datetime
    fresh: bool = False
    response: ActionResponse | None = None

    @property
    def is_past_window(self) -> bool:
        """Whether the stored response has expired, and is no longer replayed byte for byte."""
        expires_at = self.response.expires_at if self.response else None
        return expires_at is not None and expires_at <= self.snapshot_at


class ClaimVanished(Exception):
    """Two consecutive statements neither found nor inserted the key. PostgreSQL rules this out."""


_COLUMNS = (
    "id, generation, fingerprint, state, operation_id, result_id, first_seen_at,"
    " answer_status, answer_headers, answer_body, expires_at"
)

_HAS_STANDBY = (
    "current_setting('synchronous_standby_names') <> ''"
    " AND current_setting('transaction_read_only') = 'off'"
)

# Return the key's existing record or, if none applies, insert the next generation. A record of any
# generation applies if it is for the same request or subject, is unfinished, or is within its
# replay window. Of two concurrent claims, the second waits for the first to commit and inserts
# nothing. Its snapshot predates that commit, so it has to run the statement again.
_CLAIM = f"""
WITH existing AS (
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
    WHERE NOT EXISTS (SELECT 1 FROM existing)
    ON CONFLICT DO NOTHING
    RETURNING {_COLUMNS}
)
SELECT true, statement_timestamp(), *, false FROM fresh
UNION ALL
SELECT false, statement_timestamp(), *, {_HAS_STANDBY} FROM existing
"""  # noqa: S608 (only column names are interpolated)

_READ = f"""
SELECT false, statement_timestamp(), {_COLUMNS}, {_HAS_STANDBY} FROM idempotency_idempotencyrecord
WHERE merchant = %s AND key = %s ORDER BY fingerprint = %s DESC, generation DESC LIMIT 1
"""  # noqa: S608 (only column names are interpolated)


def _claimed_key(row: tuple[Any, ...]) -> ClaimedKey:
    fresh, read_at, record_id, generation, fingerprint, state, operation_id, result_id = row[:8]
    first_seen_at, status, headers, body, expires_at, has_standby = row[8:]
    response = None
    if state == State.ANSWERED:
        if has_standby:
            _require_replication(record_id)
        response = ActionResponse(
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
        snapshot_at=read_at,
        fresh=fresh,
        response=response,
    )


def _require_replication(record_id: int) -> None:
    """Make this transaction's commit wait until the standby has the stored response.

    If the original's wait was cancelled, the response is visible although a failover can lose it.
    A row lock is a write to PostgreSQL's log, which the standby receives in order.
    """
    with connection.cursor() as cursor:
        cursor.execute(
            "SELECT FROM idempotency_idempotencyrecord WHERE id = %s FOR KEY SHARE", [record_id]
        )


def claim_key(claim: Claim, *, operation_id: str) -> ClaimedKey:
    """Create the key's record or return the existing one. Unique constraints make this atomic.

    A retry finds its own record even if the key has been reused since. After the replay window, by
    the database clock, a request about another subject starts the key's next generation; a request
    about the same subject still gets the old record. An unfinished key never expires.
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
                return _claimed_key(row)
    raise ClaimVanished(claim.key)


def unused_key(claim: Claim, *, operation_id: str, now: datetime) -> ClaimedKey:
    """Return the snapshot that a new key will have once its `first_record` is written."""
    claimed_id: Any = ClaimedId()
    return ClaimedKey(
        record_id=claimed_id,
        generation=0,
        fingerprint=claim.fingerprint,
        state=State.OPEN,
        operation_id=operation_id,
        result_id="",
        first_seen_at=now,
        snapshot_at=now,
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
    """Return the key's record with this fingerprint, or else its newest record, if any.

    Does not claim the key, and blocks no other request.
    """
    with connection.cursor() as cursor:
        cursor.execute(_READ, (merchant, key, fingerprint))
        row = cursor.fetchone()
    return None if row is None else _claimed_key(row)


def reopen_key(record_id: int, *, operation_id: str, after: str) -> bool:
    """Reopen a released key for a retry. Of concurrent callers, exactly one gets True.

    `after` is the id of the unsent operation, as the caller read it. If another retry has replaced
    that operation since, the key is not reopened.
    """
    released_record = IdempotencyRecord.objects.filter(
        id=record_id, state=State.RELEASED, operation_id=after
    )
    return released_record.update(state=State.OPEN, operation_id=operation_id) == 1


def mark_unresolved(key: IdempotencyRecord) -> IdempotencyRecord:
    """Mark a locked, open key as unresolved: no request is running and the outcome is unknown."""
    if key.state == State.OPEN:
        key.state = State.UNRESOLVED
    return key


def mark_released(key: IdempotencyRecord) -> IdempotencyRecord:
    """Release a locked key whose request had no effect, so that a retry can run it again."""
    if key.state in (State.OPEN, State.UNRESOLVED):
        key.state = State.RELEASED
    return key


def set_response(
    key: IdempotencyRecord, result: ActionResponse, result_id: str, window: timedelta
) -> IdempotencyRecord:
    """Set a locked key's final response. Write it together with the change that it reports."""
    key.state, key.result_id = State.ANSWERED, result_id
    key.answered_at, key.expires_at = (
        write_time(),
        write_time(max(window, key.min_window or window)),
    )
    key.answer_status, key.answer_headers, key.answer_body = (
        result.status,
        result.headers,
        result.body,
    )
    return key


def claimed_record(record_id: int, *, min_window: timedelta | None = None) -> IdempotencyRecord:
    """Return an updatable row for a key that this transaction has claimed, without a query."""
    key = IdempotencyRecord(id=record_id, min_window=min_window)
    key._state.adding = False
    return track_changes(key)
