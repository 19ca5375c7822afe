"""Heartbeats of the scheduler and tasks, stored in Redis so that every host can read them."""

from __future__ import annotations

import time
from typing import Any

import redis

from idempotency.redis_client import redis_client

BEAT = "beat"
WEBHOOKS = "webhooks"
_REDIS_KEY = "sarvex:last_runs"


def record(name: str) -> None:
    """Record a heartbeat, ignoring Redis errors."""
    try:
        redis_client().hset(_REDIS_KEY, name, str(time.time()))
    except redis.RedisError:
        return  # `/metrics` reports the outage


def record_webhooks() -> None:
    record(WEBHOOKS)


def last_runs() -> dict[str, float] | None:
    """Return the Unix time of each last heartbeat, or None if Redis is unavailable."""
    try:
        heartbeats: dict[Any, Any] = redis_client().hgetall(_REDIS_KEY)
    except redis.RedisError:
        return None
    return {name.decode(): float(at) for name, at in heartbeats.items()}
