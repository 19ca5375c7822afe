"""Wait for the request that owns a key, for a bounded time and without holding a connection."""

from __future__ import annotations

import time
from datetime import timedelta

from django.db import connection
from django.utils import timezone

from idempotency import replay_cache
from idempotency.claims import ClaimedKey, State, read_key
from idempotency.responses import Answer, Claim

FIRST_PAUSE = 0.010  # seconds: a fast provider's answer is seen almost at once
LONGEST_PAUSE = 0.200  # fifty waiters then ask PostgreSQL 250 times a second at the most
GROWTH = 1.4


def wait_for_owner(claim: Claim, *, at_most: timedelta) -> ClaimedKey | Answer | None:
    """Return the owner's answer, or how the key stands once it is no longer being worked on.

    None when the owner is still at work after `at_most`. Reads the replay cache each time and the
    database every second time, so a cache that is empty or out of reach only costs time.
    """
    deadline = time.monotonic() + at_most.total_seconds()
    pause, looks = FIRST_PAUSE, 0
    while True:
        connection.close()  # back to the pool: a waiter holds nothing that others need
        left = deadline - time.monotonic()
        if left <= 0:
            return None
        time.sleep(min(pause, left))
        pause, looks = min(pause * GROWTH, LONGEST_PAUSE), looks + 1
        cached_answer = replay_cache.find(
            merchant=claim.merchant,
            key=claim.key,
            fingerprint=claim.fingerprint,
            now=timezone.now(),
        )
        if cached_answer is not None:
            return cached_answer
        if looks % 2 == 0 or deadline - time.monotonic() <= 0:
            key = read_key(merchant=claim.merchant, key=claim.key, fingerprint=claim.fingerprint)
            if key is None or key.fingerprint != claim.fingerprint:
                return None  # the owner's claim was taken back, or is another's by now
            if key.state != State.OPEN:
                return key
