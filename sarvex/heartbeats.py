"""When beat and each task were last at work, wherever they run: noted in Redis, which all share."""

from __future__ import annotations

import time
from typing import Any

import redis

from idempotency.redis_client import redis_client

BEAT = "beat"
WEBHOOKS = "webhooks"
_NOTES = "sarvex:last_runs"


def note(name: str) -> None:
    """Note that a task, or beat, has done its work; a Redis that is away hinders nobody."""
    try:
        redis_client().hset(_NOTES, name, str(time.time()))
    except redis.RedisError:
        return  # `/metrics` tells that it is away


def note_webhooks() -> None:
    note(WEBHOOKS)


def last_runs() -> dict[str, float] | None:
    """Return each one's last time, as seconds since 1970; None where Redis does not answer."""
    try:
        notes: dict[Any, Any] = redis_client().hgetall(_NOTES)
    except redis.RedisError:
        return None
    return {name.decode(): float(at) for name, at in notes.items()}
