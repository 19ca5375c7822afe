"""Log the requests for each idempotency key, without making them wait for the write.

A key's first request is stored in the key's record before any work starts. This log holds the later
requests, and those that had no effect.
"""

from __future__ import annotations

import time
from collections.abc import Sequence
from datetime import datetime

import orjson
from django.db import connection

from idempotency.responses import Claim
from idempotency.write_buffer import BATCH_WINDOW, WriteBuffer

Row = dict[str, str | datetime]

# One statement for a batch of any size, so that PostgreSQL prepares it once.
_INSERT = """
INSERT INTO idempotency_arrival
    (merchant, key, route, subject, actor, request_id, traceparent, fingerprint, outcome,
     arrived_at, sent_key, platform)
SELECT merchant, key, route, subject, actor, request_id, traceparent, fingerprint, outcome,
       arrived_at, sent_key, platform
FROM json_populate_recordset(NULL::idempotency_arrival, %s::json)
"""


def _insert(rows: Sequence[Row]) -> None:
    with connection.cursor() as cursor:
        cursor.execute(_INSERT, [orjson.dumps(rows).decode()])


_writer: WriteBuffer[Row] = WriteBuffer("request-log", _insert)


def log_request(claim: Claim, outcome: str, *, now: datetime) -> None:
    """Log a request and its outcome, without I/O.

    `outcome` is `replayed`, `waited`, `mismatch`, `in_progress`, `indeterminate`, `refused:CODE`,
    `changed_nothing` (the key stayed unused), `sent_again` (the previous attempt had no effect) or
    `taken_up` (the previous attempt had an effect after all, and was recovered).
    """
    _writer.add(
        {
            "merchant": claim.merchant,
            "key": claim.key,
            "route": claim.route,
            "subject": claim.subject,
            "actor": claim.actor,
            "request_id": claim.request_id,
            "traceparent": claim.traceparent,
            "fingerprint": claim.fingerprint,
            "outcome": outcome,
            "arrived_at": now,
            "sent_key": claim.sent_key,
            "platform": claim.platform,
        }
    )


def flush_and_wait() -> None:
    """Flush this process's logged requests, and give other processes time to flush theirs."""
    _writer.flush()
    time.sleep(2 * BATCH_WINDOW)
