"""Fair scheduling: temporarily serve merchants with slow jobs last."""

from __future__ import annotations

import time
from collections.abc import Iterator
from contextlib import contextmanager

PENALTY_SECONDS = 60.0  # seconds for which a slow merchant is served last


class FairShare:
    """Tracks which merchants' jobs were recently slow in this process.

    A slow provider slows all jobs of one merchant. In strict queue order, another merchant's single
    job would wait for that whole backlog.
    """

    def __init__(self, *, slow: float) -> None:
        """`slow` is the duration in seconds above which a job counts as slow."""
        self._slow = slow
        self._slow_until: dict[str, float] = {}

    @contextmanager
    def track(self, merchant: str) -> Iterator[None]:
        """Time one job of a merchant."""
        started = time.monotonic()
        try:
            yield
        finally:
            now = time.monotonic()
            if now - started > self._slow:
                self._slow_until[merchant] = now + PENALTY_SECONDS

    def slow_merchants(self) -> list[str]:
        """Return the merchants that are currently served last."""
        now = time.monotonic()
        self._slow_until = {
            merchant: until for merchant, until in self._slow_until.items() if until > now
        }
        return list(self._slow_until)
