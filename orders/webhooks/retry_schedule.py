"""Backoff schedules for webhook deliveries and endpoints. Pure functions."""

from __future__ import annotations

from datetime import timedelta
from random import Random

# The delay after each failed attempt. The tenth and last attempt is a little over three days later.
RETRY_DELAYS = [
    timedelta(seconds=5),
    timedelta(minutes=5),
    timedelta(minutes=30),
    *(timedelta(hours=hours) for hours in (2, 5, 10, 14, 20, 24)),
]
MIN_ENDPOINT_BACKOFF, MAX_ENDPOINT_BACKOFF = timedelta(seconds=5), timedelta(minutes=5)


def next_backoff(*, tries: int, random: Random) -> timedelta | None:
    """Return the backoff after `tries` failed attempts, or None to dead-letter the delivery.

    Jitter of ±5% spreads the retries of deliveries that failed together.
    """
    if tries > len(RETRY_DELAYS):
        return None
    return RETRY_DELAYS[max(tries, 1) - 1] * (0.95 + random.random() / 10)


def endpoint_backoff(*, failing_for: timedelta) -> timedelta:
    """Return how long to suspend all deliveries to an endpoint that has just failed.

    The first failure causes no backoff, because the endpoint may have rejected only that event.
    After an outage, deliveries resume within about a tenth of its duration.
    """
    if not failing_for:
        return timedelta(0)
    return min(max(failing_for / 10, MIN_ENDPOINT_BACKOFF), MAX_ENDPOINT_BACKOFF)
