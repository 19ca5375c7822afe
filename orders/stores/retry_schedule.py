"""The delay before a failed order sync is retried."""

from __future__ import annotations

from datetime import timedelta
from random import SystemRandom

MAX_BACKOFF = 30  # seconds
AFTER_REJECTION = timedelta(minutes=15)

_random = SystemRandom()


def backoff(failures: int) -> timedelta:
    max_delay = min(2 ** min(failures, 10), MAX_BACKOFF)
    return timedelta(seconds=max_delay * _random.uniform(0.5, 1))
