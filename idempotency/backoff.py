"""Exponential backoff for outbox deliveries and other background work."""

from __future__ import annotations

from datetime import timedelta
from random import Random

INITIAL_DELAY = timedelta(seconds=5)
MAX_DELAY = timedelta(hours=6)
# An event that is still undelivered at this age is dead-lettered until an operator retries it.
GIVE_UP_AFTER = timedelta(days=3)


def next_delay(*, attempts: int, age: timedelta, random: Random) -> timedelta | None:
    """Return the delay after `attempts` failed deliveries, or None to dead-letter the event.

    The delay doubles from 5 s to 6 h. Half of it is jitter, so that events that failed together are
    not retried together. The last attempt is at the end of the third day.
    """
    remaining = GIVE_UP_AFTER - age
    if remaining <= timedelta(0):
        return None
    delay = min(INITIAL_DELAY * 2 ** min(attempts - 1, 30), MAX_DELAY)
    return min(delay * (0.5 + random.random() / 2), remaining)


def delay_by_age(age: timedelta, *, min_delay: timedelta, max_delay: timedelta) -> timedelta:
    """Return a delay as long as the work has waited, which doubles without counting attempts."""
    return min(max(age, min_delay), max_delay)
