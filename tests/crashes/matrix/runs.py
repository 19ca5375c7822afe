"""Distribute cells to stacks in rounds, and stop at the first failure."""

from __future__ import annotations

import threading
import time
from collections import deque
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from datetime import UTC, datetime

from sarvex.dev.console import print_status
from tests.crashes.cells import Cell
from tests.crashes.matrix.record import Record, Run
from tests.crashes.matrix.stacks import Stack

PROGRESS_INTERVAL = 15.0  # seconds between progress lines


class CellFailed(Exception):
    """A cell failed. The message has its name, the reason and the path of the diagnostics."""


@dataclass
class Progress:
    left: int
    started_at: float
    passed: int = 0

    def line(self) -> str:
        """Return the progress and the estimated time remaining."""
        elapsed = time.monotonic() - self.started_at
        minutes = elapsed / self.passed * self.left / 60 if self.passed else 0.0
        rate = 60 * self.passed / elapsed if elapsed else 0.0
        pace = f"{rate:.0f} a minute, about {minutes:.0f} min to go"
        return f"{self.passed} runs passed, {self.left} left, {pace}"


class Runs:
    """The remaining runs, in rounds that each run every cell once."""

    def __init__(self, record: Record, cells: list[Cell], times: int, *, keep_going: bool) -> None:
        self._record, self._keep_going = record, keep_going
        counts = {cell: len(runs) for cell, runs in record.runs().items()}
        self._jobs = deque(
            cell for number in range(times) for cell in cells if counts.get(cell, 0) <= number
        )
        self._lock = threading.Lock()
        self._failure: CellFailed | None = None
        self._progress = Progress(len(self._jobs), time.monotonic())

    @property
    def left(self) -> int:
        """The number of remaining runs."""
        return self._progress.left

    def make(self, stacks: list[Stack]) -> None:
        """Do all remaining runs.

        Raises:
            CellFailed: a cell failed. Runs in progress were still finished and recorded.
            Refused: a stack exited unexpectedly.
        """
        self._progress.started_at = time.monotonic()
        with ThreadPoolExecutor(len(stacks)) as pool:
            futures = [pool.submit(self._work, stack) for stack in stacks]
            try:
                while not all(future.done() for future in futures):
                    time.sleep(PROGRESS_INTERVAL if self.left > len(stacks) else 1.0)
                    print_status(self._progress.line())
            except BaseException:
                self._jobs.clear()  # runs in progress still finish and are recorded
                raise
        for future in futures:
            future.result()
        if self._failure:
            raise self._failure

    def _work(self, stack: Stack) -> None:
        while (cell := self._next()) is not None:
            try:
                result = stack.run(cell)
            except BaseException:
                self._jobs.clear()
                raise
            self._record_result(cell, result)

    def _next(self) -> Cell | None:
        with self._lock:
            return self._jobs.popleft() if self._jobs else None

    def _record_result(self, cell: Cell, result: dict[str, object]) -> None:
        run = Run(
            cell=cell,
            held=bool(result["held"]),
            outcome=str(result["outcome"]),
            seconds=round(float(str(result["seconds"])), 2),
            commit=self._record.code.commit,
            code=self._record.code.fingerprint,
            at=datetime.now(UTC).isoformat(timespec="seconds"),
        )
        with self._lock:
            self._record.add_run(run)
            self._progress.passed += run.held
            self._progress.left -= 1
            if not run.held:
                self._failure = CellFailed(f"{cell}: {run.outcome} (see {result['evidence']})")
                if self._keep_going:
                    print_status(str(self._failure))
                else:
                    self._jobs.clear()
