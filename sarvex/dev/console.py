"""Terminal output for the development commands."""

from __future__ import annotations

import sys
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager

PROGRESS_INTERVAL = 10.0  # seconds


@contextmanager
def progress(activity: str, *, announce: bool = True) -> Iterator[None]:
    """Name an activity, and report at intervals that it is still running."""
    started_at, done = time.monotonic(), threading.Event()

    def report() -> None:
        while not done.wait(PROGRESS_INTERVAL):
            print_status(f"  still {activity} ({time.monotonic() - started_at:.0f} s)")

    if announce:
        print_status(activity)
    reporter = threading.Thread(target=report, daemon=True)
    reporter.start()
    try:
        yield
    finally:
        done.set()
        reporter.join()


def print_status(line: str) -> None:
    """Print and flush a status line. A closed pipe is ignored."""
    show(f"sarvex: {line}" if line else "")


def show(line: str) -> None:
    """Print a line without a prefix, as for tables, keys and the `ready` line."""
    try:
        # One write, so that lines of several threads and processes do not run together.
        print(f"{line}\n", end="", flush=True)
    except BrokenPipeError:
        sys.stdout = sys.stderr
