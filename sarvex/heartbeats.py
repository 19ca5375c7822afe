"""Heartbeats of the scheduler and tasks, stored in Redis so that every host can read them."""

from __future__ import annotations

import time
from typing import Any

import redis

from idempotency.redis_client import redis_client

BEAT = "beat"
WEBHOOKS = "webhooks"
_NOTES = "sarvex:last_runs"


def note(name: str) -> None:
    """Record a heartbeat, ignoring Redis errors."""
    try:
        redis_client().hset(_NOTES, name, str(time.time()))
    except redis.RedisError:
        return  # `/metrics` reports the outage


def note_webhooks() -> None:
    note(WEBHOOKS)


def last_runs() -> dict[str, float] | None:
    """Return the Unix time of each last heartbeat, or None if Redis is unavailable."""
    try:
        heartbeats: dict[Any, Any] = redis_client().hgetall(_NOTES)
    except redis.RedisError:
        return None
    return {name.decode(): float(at) for name, at in heartbeats.items()}
