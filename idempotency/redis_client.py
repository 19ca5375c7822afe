"""The connection of a process to Redis, for what may be missing: it has a short time-out."""

from __future__ import annotations

from functools import lru_cache

import redis
from django.conf import settings
from redis.backoff import NoBackoff
from redis.retry import Retry


@lru_cache(maxsize=1)
def redis_client() -> redis.Redis:
    """Return the client of this process; each command raises `redis.RedisError` in time."""
    patience = settings.SARVEX_REDIS_TIMEOUT.total_seconds()
    return redis.Redis.from_url(
        settings.REDIS_URL,
        socket_timeout=patience,
        socket_connect_timeout=patience,
        retry=Retry(NoBackoff(), 0),
        protocol=2,
        max_connections=2**31,  # the default of 100 is below a web process's threads
    )
