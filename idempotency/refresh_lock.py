"""Keep a burst of requests from all refreshing the same cached value."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from threading import Lock

MAX_WAIT = 1.0  # seconds


@contextmanager
def refreshing(lock: Lock) -> Iterator[None]:
    """Wait for another thread's refresh, unless it hangs. Check the cache again inside."""
    is_held = lock.acquire(timeout=MAX_WAIT)
    try:
        yield
    finally:
        if is_held:
            lock.release()
