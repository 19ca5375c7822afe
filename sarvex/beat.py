"""What sends the workers their periodic work."""

from __future__ import annotations

import fcntl
from itertools import count
from pathlib import Path
from typing import IO, Any

from celery.beat import PersistentScheduler

from sarvex import heartbeats


class Scheduler(PersistentScheduler):
    """Celery's own scheduler, which also goes on when its clock is set back.

    Celery counts from each entry's last run, and keeps that in a file. One that was noted by a
    clock that was ahead lies in the future, and nothing would be sent until that time has come.
    """

    schedule_filename: str
    _lock: IO[bytes] | None = None

    def setup_schedule(self) -> None:
        """Use the first schedule file that no other scheduler has open: two would corrupt it."""
        first = self.schedule_filename
        for number in count(1):
            self.schedule_filename = first if number == 1 else f"{first}-{number}"
            self._lock = Path(f"{self.schedule_filename}.lock").open("ab")  # noqa: SIM115
            try:
                fcntl.flock(self._lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                self._lock.close()
            else:
                break
        super().setup_schedule()

    def close(self) -> None:
        super().close()
        if self._lock is not None:
            self._lock.close()

    def adjust(self, n: float, drift: float = 0.0) -> float:
        """Return when to wake up: on time. Celery wakes 10 ms early, and spins until it is time."""
        return n

    def tick(self, *args: Any, **kwargs: Any) -> float:
        """Send what is due, and note it; a last run that is yet to come counts as one of now."""
        now = self.app.now()
        for entry in self.schedule.values():
            if entry.last_run_at and entry.last_run_at > now:
                entry.last_run_at = now
                self._heap = None  # has the next times in it, and is made anew
        pause = super().tick(*args, **kwargs)
        heartbeats.note(heartbeats.BEAT)
        return pause
