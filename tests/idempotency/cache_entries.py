"""Read and write the replay cache in tests."""

from __future__ import annotations

from datetime import UTC, datetime

import redis

from idempotency import replay_cache, timeline
from idempotency.responses import ActionResponse, Claim
from tests.idempotency.rows import DAY, a_response

NOON = datetime(2026, 1, 2, 12, tzinfo=UTC)
RESPONSE = a_response(expires_at=NOON + DAY)
KEY_PATTERN = "sarvex:replay:*"


def wipe(server: redis.Redis) -> None:
    """Empty the replay cache."""
    for name in entries(server):
        server.delete(name)


def entries(server: redis.Redis) -> list[bytes]:
    """Return the cache's Redis keys."""
    return list(server.scan_iter(match=KEY_PATTERN, count=1000))


def store(claim: Claim, response: ActionResponse = RESPONSE, *, now: datetime = NOON) -> None:
    """Cache a response after reading the timeline, as every request does."""
    timeline.timeline()
    put(claim, response, now=now)


def put(claim: Claim, response: ActionResponse = RESPONSE, *, now: datetime = NOON) -> None:
    """Cache a response without reading the timeline first."""
    replay_cache.put(
        merchant=claim.merchant,
        key=claim.key,
        fingerprint=claim.fingerprint,
        result=response,
        now=now,
    )


def find(claim: Claim, *, fingerprint: str = "", now: datetime = NOON) -> ActionResponse | None:
    return replay_cache.find(
        merchant=claim.merchant,
        key=claim.key,
        fingerprint=fingerprint or claim.fingerprint,
        now=now,
    )


def entry_of(server: redis.Redis, claim: Claim) -> tuple[bytes, bytes]:
    """Cache a response, and return its Redis key and value."""
    before = set(entries(server))
    store(claim)
    [name] = set(entries(server)) - before
    content = server.get(name)
    assert isinstance(content, bytes)
    return name, content
