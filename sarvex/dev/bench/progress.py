"""Say what the benchmark is doing, and keep saying so while a step is silent."""

from __future__ import annotations

import time
from collections.abc import Iterator
from contextlib import contextmanager
from threading import Event, Thread

from sarvex.dev.console import say

INTERVAL = 20.0  # seconds


@contextmanager
def step(name: str) -> Iterator[None]:
    """Announce a step, and repeat its name at intervals until the block ends."""
    began, done = time.monotonic(), Event()

    def repeat() -> None:
        while not done.wait(INTERVAL):
            say(f"{name} ({time.monotonic() - began:.0f} s)")

    say(name)
    Thread(target=repeat, daemon=True).start()
    try:
        yield
    finally:
        done.set()
