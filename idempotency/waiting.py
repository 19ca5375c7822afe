"""Wait for the request that owns a key, for a bounded time and without holding a connection."""

from __future__ import annotations

import time
from datetime import timedelta

from django.db import connection
from django.utils import timezone

from idempotency import replay_cache
from idempotency.claims import ClaimedKey, State, read_key
from idempotency.responses import ActionResponse, Claim

INITIAL_INTERVAL = 0.010  # seconds; a fast provider's response is noticed almost immediately
MAX_INTERVAL = 0.200  # at this interval, fifty waiters make at most 250 queries a second
BACKOFF_FACTOR = 1.4


def wait_for_owner(claim: Claim, *, time_limit: timedelta) -> ClaimedKey | ActionResponse | None:
    """Return the owning request's response, or the key's record once it is no longer open.

    Returns None if the owner is still running after `time_limit`. Each poll reads the replay cache
    and every second poll reads the database, so an empty or unreachable cache only costs time.
    """
    deadline = time.monotonic() + time_limit.total_seconds()
    interval, polls = INITIAL_INTERVAL, 0
    while True:
        connection.close()  # return it to the pool, so that waiting blocks no other request
        remaining = deadline - time.monotonic()
        if remaining <= 0:
            return None
        time.sleep(min(interval, remaining))
        interval, polls = min(interval * BACKOFF_FACTOR, MAX_INTERVAL), polls + 1
        cached_response = replay_cache.find(
            merchant=claim.merchant,
            key=claim.key,
            fingerprint=claim.fingerprint,
            now=timezone.now(),
        )
        if cached_response is not None:
            return cached_response
        if polls % 2 == 0 or deadline - time.monotonic() <= 0:
            key = read_key(merchant=claim.merchant, key=claim.key, fingerprint=claim.fingerprint)
            if key is None or key.fingerprint != claim.fingerprint:
                return None  # the owner's claim was undone, or another request now has the key
            if key.state != State.OPEN:
                return key
