"""How long a delivery and its endpoint rest after a failure: pure decisions."""

from __future__ import annotations

from datetime import timedelta
from random import Random

# After the first try, the second, and so on. The tenth is the last, a little over three days later.
AFTER_TRIES = [
    timedelta(seconds=5),
    timedelta(minutes=5),
    timedelta(minutes=30),
    *(timedelta(hours=hours) for hours in (2, 5, 10, 14, 20, 24)),
]
SHORTEST_REST, LONGEST_REST = timedelta(seconds=5), timedelta(minutes=5)


def next_pause(*, tries: int, random: Random) -> timedelta | None:
    """Return how long a delivery waits that has failed so many times; None to park it.

    A tenth of each pause is random, so that what failed together does not come back together.
    """
    if tries > len(AFTER_TRIES):
        return None
    return AFTER_TRIES[max(tries, 1) - 1] * (0.95 + random.random() / 10)


def rest_of_endpoint(*, failing_for: timedelta) -> timedelta:
    """Return how long nothing at all is sent to an endpoint that has just failed.

    After the first failure it is tried at once with another event: it may have refused only this
    one. Once it is back, it gets what waits within a tenth of the time that it was away.
    """
    if not failing_for:
        return timedelta(0)
    return min(max(failing_for / 10, SHORTEST_REST), LONGEST_REST)
