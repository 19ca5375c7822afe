"""Database time, provider time and elapsed time in this process.

Timestamps that one process writes and another compares, such as submission times and look-up
leases, use the database's clock. Hosts then agree on them even if their own clocks are an hour
apart. Any clock can be reset or paused, however, so a wait that proves that no money moved is
measured on the provider's own clock.
"""

from __future__ import annotations

import time
from dataclasses import dataclass
from datetime import datetime, timedelta

from django.db import connection

# A monotonic clock. `CLOCK_BOOTTIME`, where available, also counts time spent suspended.
MONOTONIC_CLOCK = getattr(time, "CLOCK_BOOTTIME", time.CLOCK_MONOTONIC)
# If the monotonic and wall clocks differ by more than this over an interval, assume that one of
# them was reset or paused.
MAX_DRIFT = timedelta(seconds=5)
# The backoff after a failed request for a provider's time.
FAILURE_BACKOFF = timedelta(seconds=10)


def database_now() -> datetime:
    """Return the database's current time, with one query."""
    with connection.cursor() as cursor:
        cursor.execute("SELECT statement_timestamp()")
        now: datetime = cursor.fetchone()[0]
        return now


@dataclass(frozen=True, slots=True)
class Stopwatch:
    """A reading of this process's monotonic and wall clocks."""

    monotonic: float
    wall: float

    @classmethod
    def now(cls) -> Stopwatch:
        return cls(time.clock_gettime(MONOTONIC_CLOCK), time.time())

    def ago(self) -> timedelta:
        """Return the longer of the two clocks' elapsed times, since either may have paused."""
        return max(self._elapsed())

    def reliable_elapsed(self) -> timedelta | None:
        """Return the elapsed time, or None if the clocks differ by more than `MAX_DRIFT`."""
        monotonic, wall = self._elapsed()
        return monotonic if abs(monotonic - wall) <= MAX_DRIFT else None

    def _elapsed(self) -> tuple[timedelta, timedelta]:
        now = Stopwatch.now()
        return (
            timedelta(seconds=now.monotonic - self.monotonic),
            timedelta(seconds=now.wall - self.wall),
        )


class RemoteClock:
    """Estimates a provider's time from the timestamp and age of its last response.

    The estimate runs ahead by at most that request's round-trip time.
    """

    def __init__(self) -> None:
        self._last_response: tuple[datetime, Stopwatch] | None = None
        self._failed_at: Stopwatch | None = None
        self._is_reachable = True

    def observe(self, provider_time: datetime, *, sent_at: Stopwatch) -> None:
        """Record the time in a provider's response. `sent_at` is when the request started."""
        self._last_response, self._failed_at = (provider_time, sent_at), None

    def miss(self, *, is_reachable: bool) -> None:
        """Record that the provider did not report its time or could not be reached."""
        self._failed_at, self._is_reachable = Stopwatch.now(), is_reachable

    def now(self) -> datetime | None:
        """Return the provider's estimated time, or None if it is unknown."""
        if self._last_response is None:
            return None
        provider_time, requested_at = self._last_response
        elapsed = requested_at.reliable_elapsed()
        return None if elapsed is None else provider_time + elapsed

    @property
    def needs_sync(self) -> bool:
        """Whether the time is unknown and no request for it has failed recently."""
        return self.now() is None and not self._failed_recently

    @property
    def is_out_of_reach(self) -> bool:
        """Whether a recent request for the time failed to connect."""
        return self._failed_recently and not self._is_reachable

    @property
    def _failed_recently(self) -> bool:
        return self._failed_at is not None and self._failed_at.ago() <= FAILURE_BACKOFF
