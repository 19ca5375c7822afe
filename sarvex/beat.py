"""The scheduler for periodic tasks."""

from __future__ import annotations

import fcntl
import math
import time
from itertools import count
from pathlib import Path
from typing import IO, Any

from celery.beat import PersistentScheduler, ScheduleEntry

from orders.due_work import MAX_IDLE, POLL_INTERVAL, TASKS, DueWork
from sarvex import heartbeats


class Scheduler(PersistentScheduler):
    """Celery's scheduler, which holds each of `TASKS` back until it has work."""

    schedule_filename: str
    _lock: IO[bytes] | None = None

    def __init__(self, *args: Any, **kwargs: Any) -> None:
        self._work = DueWork(TASKS)
        self._due: set[str] = set()
        self._next_poll = 0.0
        self._held: dict[str | None, ScheduleEntry] = {}
        self._sent_at: dict[str | None, float] = {}
        super().__init__(*args, **kwargs)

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
        self._work.close()
        if self._lock is not None:
            self._lock.close()

    def adjust(self, n: float, drift: float = 0.0) -> float:
        """Wake up on time. By default, Celery wakes 10 ms early and busy-waits."""
        return n

    def apply_entry(self, entry: ScheduleEntry, producer: Any = None) -> None:
        """Send the entry's task, or hold it for the next poll."""
        idle = time.monotonic() - self._sent_at.get(entry.name, -math.inf)
        if entry.task in TASKS and entry.task not in self._due and idle < MAX_IDLE:
            self._held[entry.name] = entry
        else:
            self._held.pop(entry.name, None)
            self._sent_at[entry.name] = time.monotonic()
            super().apply_entry(entry, producer)

    def tick(self, *args: Any, **kwargs: Any) -> float:
        """Send due tasks, and return the seconds until the next one or the next poll.

        Celery stores each entry's last run in a file. If the clock was ahead, that time is now in
        the future, and Celery would not send the task until then. So it is reset.
        """
        now = self.app.now()
        for entry in self.schedule.values():
            if entry.last_run_at and entry.last_run_at > now:
                entry.last_run_at = now
                self.populate_heap()  # recomputes the next run times
        if time.monotonic() >= self._next_poll:
            self._poll()
        return max(min(super().tick(*args, **kwargs), self._next_poll - time.monotonic()), 0)

    def _poll(self) -> None:
        intervals = [
            getattr(entry.schedule, "seconds", math.inf) for entry in self.schedule.values()
        ]
        self._next_poll = time.monotonic() + min([POLL_INTERVAL, *intervals])
        self._due = self._work.find()
        for entry in list(self._held.values()):
            self.apply_entry(entry, self.producer)
        heartbeats.record(heartbeats.BEAT)
