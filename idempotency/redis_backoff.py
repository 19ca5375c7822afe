"""A circuit breaker for optional Redis calls: after one failure, all of them back off."""

from __future__ import annotations

import time
from collections.abc import Callable

import redis
import structlog
from django.conf import settings

log = structlog.get_logger(__name__)


_backoff_until = 0.0  # on the monotonic clock


def attempt[Result](call: Callable[[], Result]) -> Result | None:
    """Return the call's result, or None if Redis is down, hung or has failed recently."""
    global _backoff_until
    if time.monotonic() < _backoff_until:
        return None
    try:
        return call()
    except redis.RedisError as error:
        backoff = settings.SARVEX_REDIS_REST.total_seconds()
        _backoff_until = time.monotonic() + backoff
        log.warning("replay_cache_unavailable", error=type(error).__name__, rest_seconds=backoff)
        return None


def reset() -> None:
    """End the backoff, so that the next call goes to Redis."""
    global _backoff_until
    _backoff_until = 0.0
