"""The clock that all simulators share."""

from __future__ import annotations

import time


class Clock:
    """The system clock with an adjustable offset."""

    def __init__(self) -> None:
        self.offset = 0.0

    def time(self) -> float:
        """Return the Unix time."""
        return time.time() + self.offset

    def now(self) -> int:
        """Return the Unix time in whole seconds."""
        return int(self.time())
