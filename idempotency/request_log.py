"""Remember which requests arrived for a key, without making any of them wait for a write.

The request that gave a key its meaning stands in its record, written before anything was begun;
here are the ones that came after it, or in vain.
"""

from __future__ import annotations

import time
from collections.abc import Sequence
from datetime import datetime

import orjson
from django.db import connection

from idempotency.responses import Claim
from idempotency.write_buffer import MOMENT, LaterWriter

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


_writer: LaterWriter[Row] = LaterWriter("arrivals", _insert)


def remember(claim: Claim, outcome: str, *, now: datetime) -> None:
    """Note that a request arrived and how it was answered; costs no I/O.

    `outcome` is `replayed`, `waited`, `mismatch`, `in_progress`, `indeterminate`, `refused:CODE`,
    `changed_nothing` where the key stayed free, `sent_again` where nothing had come of the one
    before, or `taken_up` where it had after all.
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
    """Return when the arrivals up to now, of this and of other processes, can be read back."""
    _writer.write_out()
    time.sleep(2 * MOMENT)
