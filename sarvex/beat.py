"""The scheduler for periodic tasks."""

from __future__ import annotations

import fcntl
from itertools import count
from pathlib import Path
from typing import IO, Any

from celery.beat import PersistentScheduler

from sarvex import heartbeats


class Scheduler(PersistentScheduler):
    """Celery's scheduler, adapted to keep running when the clock is set back.

    Celery stores each entry's last run in a file. If the clock was ahead, that time is now in the
    future, and Celery would not send the task until then.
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
        """Wake up on time. By default, Celery wakes 10 ms early and busy-waits."""
        return n

    def tick(self, *args: Any, **kwargs: Any) -> float:
        """Send due tasks and record a heartbeat. A last run in the future is reset to now."""
        now = self.app.now()
        for entry in self.schedule.values():
            if entry.last_run_at and entry.last_run_at > now:
                entry.last_run_at = now
                self.populate_heap()  # recomputes the next run times
        delay = super().tick(*args, **kwargs)
        heartbeats.note(heartbeats.BEAT)
        return delay
