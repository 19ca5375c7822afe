"""The process's Redis client. Its timeout is short, because callers can do without the data."""

from __future__ import annotations

from functools import lru_cache

import redis
from django.conf import settings
from redis.backoff import NoBackoff
from redis.retry import Retry


@lru_cache(maxsize=1)
def redis_client() -> redis.Redis:
    """Return the shared client. A command that times out raises `redis.RedisError`."""
    timeout = settings.SARVEX_REDIS_TIMEOUT.total_seconds()
    return redis.Redis.from_url(
        settings.REDIS_URL,
        socket_timeout=timeout,
        socket_connect_timeout=timeout,
        retry=Retry(NoBackoff(), 0),
        protocol=2,
        max_connections=2**31,  # the default of 100 is below a web process's threads
    )
