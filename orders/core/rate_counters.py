"""Fixed-window counters that all processes share through Redis.

Without Redis, each process counts by itself against the same limit.
"""

from __future__ import annotations

import time
from collections import OrderedDict
from collections.abc import Callable
from functools import lru_cache
from threading import Lock
from typing import NamedTuple

import redis
import structlog
from django.db import connection
from limits import RateLimitItem, RateLimitItemPerSecond
from limits.storage import MemoryStorage, RedisStorage
from limits.strategies import FixedWindowRateLimiter
from prometheus_client import Counter

from idempotency import redis_backoff
from idempotency.redis_client import redis_client
from idempotency.refresh_lock import refreshing

log = structlog.get_logger(__name__)


RATE_LIMITED = Counter("sarvex_rate_limited_total", "Requests refused with 429.", ["limit"])

MAX_SUBJECTS = 10_000
# A process takes allowance in batches, so that most requests need no round trip. A batch is at most
# 0.5% of the limit, which makes small limits exact.
MAX_BATCH_SIZE, MIN_BATCHES = 100, 200
# `wait` trusts a reading for this many seconds if it was more than `FAR_FROM_LIMIT` from the limit.
FRESH_FOR, FAR_FROM_LIMIT = 1.0, 100
TTL_ROUNDING = 0.5  # Redis reports the end of a window to the nearest second

_local_lock = Lock()  # `MemoryStorage` can start its timer twice if two threads count at once


class Limit(NamedTuple):
    """At most `amount` events in a window of `seconds`, which starts with its first event."""

    amount: int
    seconds: int

    @property
    def reduced(self) -> Limit:
        """A tenth of a caller's limit, which it keeps once a shared limit is reached."""
        return Limit((self.amount + 9) // 10, self.seconds)


class _Subject:
    """This process's cached state of one counter. Times are Unix times, as in `limits`."""

    __slots__ = ("allowance", "blocked_until", "limit", "lock", "trusted_until")

    def __init__(self, limit: Limit) -> None:
        self.limit = limit
        self.lock = Lock()
        self.allowance = 0
        self.blocked_until = self.trusted_until = 0.0

    def take(self) -> bool:
        has_allowance = self.allowance > 0
        self.allowance -= has_allowance
        return has_allowance

    def is_stale(self) -> bool:
        return not self.wait() and not 0 < self.trusted_until - time.time() <= FRESH_FOR

    def wait(self) -> float:
        left = self.blocked_until - time.time()
        return left if 0 < left <= self.limit.seconds else 0.0  # the clock may have been set back


class RateCounter:
    """Counts one kind of event for each subject, such as an API key or an IP address."""

    def __init__(self, name: str) -> None:
        self.name = name
        self._subjects: OrderedDict[str, _Subject] = OrderedDict()
        self._lock = Lock()

    def take(self, subject: str, limit: Limit) -> float:
        """Count an event if the limit allows it. Return 0, or else the seconds until it does."""
        with self._lock:
            state = self._state_for(subject, limit)
            if state.take():
                return 0.0
        with refreshing(state.lock):
            return self._take_batch(subject, state)

    def _take_batch(self, subject: str, state: _Subject) -> float:
        limit = state.limit
        with self._lock:
            if state.take():
                return 0.0
        if wait := state.wait():
            return wait
        batch = max(1, min(limit.amount // MIN_BATCHES, MAX_BATCH_SIZE))
        if not self._hit(subject, limit, batch):
            self._read(subject, state)
            return state.wait()
        with self._lock:
            state.allowance += batch - 1
        return 0.0

    def add(self, subject: str, limit: Limit) -> None:
        """Count an event that has already happened."""
        self._hit(subject, limit, 1)
        with self._lock:
            self._state_for(subject, limit).trusted_until = 0.0

    def wait(self, subject: str, limit: Limit) -> float:
        """Return the seconds until the limit allows another event, without counting one."""
        with self._lock:
            state = self._state_for(subject, limit)
        if state.is_stale():
            with refreshing(state.lock):
                if state.is_stale():
                    self._read(subject, state)
        return state.wait()

    def clear_cache(self) -> None:
        """Clear this process's cached state, as a restart would. Redis keeps its counts."""
        with self._lock:
            self._subjects.clear()

    def _state_for(self, subject: str, limit: Limit) -> _Subject:
        state = self._subjects.get(subject)
        if state is None or state.limit != limit:
            state = self._subjects[subject] = _Subject(limit)
            if len(self._subjects) > MAX_SUBJECTS:
                self._subjects.popitem(last=False)
        return state

    def _hit(self, subject: str, limit: Limit, cost: int) -> bool:
        return _run(lambda limiter: limiter.hit(self._item(limit), subject, cost=cost))

    def _read(self, subject: str, state: _Subject) -> None:
        item = self._item(state.limit)
        window = _run(lambda limiter: limiter.get_window_stats(item, subject))
        now = time.time()
        if window.remaining > FAR_FROM_LIMIT:
            state.trusted_until = now + FRESH_FOR
        elif not window.remaining:
            state.blocked_until = min(window.reset_time + TTL_ROUNDING, now + state.limit.seconds)
            log.warning("rate_limit_reached", limit=self.name, subject=subject)

    def _item(self, limit: Limit) -> RateLimitItem:
        # The database's name separates two installations that share one Redis.
        namespace = f"{connection.settings_dict['NAME']}/{self.name}"
        return RateLimitItemPerSecond(limit.amount, limit.seconds, namespace=namespace)


def _run[Result](call: Callable[[FixedWindowRateLimiter], Result]) -> Result:
    result = redis_backoff.attempt(lambda: call(_shared(redis_client().connection_pool)))
    if result is not None:
        return result
    with _local_lock:
        return call(_local())


class _Storage(RedisStorage):
    # `limits` also imports `valkey` if it is installed, which costs each process 5 MiB.
    DEPENDENCIES = {"redis": RedisStorage.DEPENDENCIES["redis"]}


@lru_cache(maxsize=1)
def _shared(pool: redis.ConnectionPool) -> FixedWindowRateLimiter:
    # The pool supplies the host and the timeout, so the URL is not used.
    storage = _Storage("redis://", connection_pool=pool, key_prefix="sarvex:limits")
    return FixedWindowRateLimiter(storage)


@lru_cache(maxsize=1)
def _local() -> FixedWindowRateLimiter:
    return FixedWindowRateLimiter(MemoryStorage())
