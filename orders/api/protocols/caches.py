"""Per-process caches that keep configuration queries off the payment path."""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import Callable, Hashable
from threading import Lock
from time import monotonic
from typing import Any

from idempotency.refresh_lock import refreshing

# As for API keys: a change applies everywhere within five seconds.
SECONDS = 3.0

_caches: list[ExpiringCache[Any, Any]] = []


class ExpiringCache[K: Hashable, V]:
    """A thread-safe mapping whose entries expire. When it is full, the oldest entry is evicted."""

    def __init__(self, *, size: int = 10_000, seconds: float = SECONDS) -> None:
        self._size, self._seconds = size, seconds
        self._entries: OrderedDict[K, tuple[V, float, Lock]] = OrderedDict()
        self._lock = Lock()
        _caches.append(self)

    def get(self, key: K) -> V | None:
        entry = self._entries.get(key)
        return entry[0] if entry and monotonic() < entry[1] else None

    def load(self, key: K, read: Callable[[K], V]) -> V:
        """Return the cached value, or read it. One thread reads an expired value again.

        Its age counts from before the read.
        """
        if (value := self.get(key)) is not None:
            return value
        expired = self._entries.get(key)
        with refreshing(expired[2] if expired else Lock()):
            if (value := self.get(key)) is None:
                read_at = monotonic()
                value = read(key)
                self.put(key, value, read_at=read_at)
        return value

    def put(self, key: K, value: V, *, read_at: float | None = None) -> None:
        with self._lock:
            self._entries[key] = value, (read_at or monotonic()) + self._seconds, Lock()
            self._entries.move_to_end(key)
            if len(self._entries) > self._size:
                self._entries.popitem(last=False)

    def clear(self) -> None:
        with self._lock:
            self._entries.clear()


def clear_all() -> None:
    """Empty every cache of this process."""
    for cache in _caches:
        cache.clear()
