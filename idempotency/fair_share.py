"""Whose turn it is: a merchant whose work takes long comes after all others for a while."""

from __future__ import annotations

import time
from collections.abc import Iterator
from contextlib import contextmanager

FOR = 60.0  # seconds


class Turns:
    """What one process remembers of the merchants that it worked for.

    A provider that answers slowly makes all of one merchant's work slow. Without turns, whoever has
    one piece of work due waits until all that was due before it is done.
    """

    def __init__(self, *, slow: float) -> None:
        """Let a merchant come last whose work took more than so many seconds."""
        self._slow = slow
        self._last_until: dict[str, float] = {}

    @contextmanager
    def of(self, merchant: str) -> Iterator[None]:
        """Measure a piece of work for a merchant."""
        began = time.monotonic()
        try:
            yield
        finally:
            now = time.monotonic()
            if now - began > self._slow:
                self._last_until[merchant] = now + FOR

    def last(self) -> list[str]:
        """Return the merchants that come after all others now."""
        now = time.monotonic()
        self._last_until = {
            merchant: until for merchant, until in self._last_until.items() if until > now
        }
        return list(self._last_until)
