"""The shelf of answers, as tests fill it, search it and look into it."""

from __future__ import annotations

from datetime import UTC, datetime

import redis

from idempotency import replay_cache, timeline
from idempotency.responses import Answer, Claim
from tests.idempotency.rows import DAY, an_answer

NOON = datetime(2026, 1, 2, 12, tzinfo=UTC)
LASTING = an_answer(expires_at=NOON + DAY)
SHELF = "sarvex:replay:*"


def wipe(server: redis.Redis) -> None:
    """Empty the shelf."""
    for name in entries(server):
        server.delete(name)


def entries(server: redis.Redis) -> list[bytes]:
    """Return the names of what is on the shelf."""
    return list(server.scan_iter(match=SHELF, count=1000))


def keep(claim: Claim, answer: Answer = LASTING, *, now: datetime = NOON) -> None:
    """Put an answer on the shelf, having looked there first as every request does."""
    timeline.timeline()
    put(claim, answer, now=now)


def put(claim: Claim, answer: Answer = LASTING, *, now: datetime = NOON) -> None:
    """Put an answer on the shelf."""
    replay_cache.keep(
        merchant=claim.merchant,
        key=claim.key,
        fingerprint=claim.fingerprint,
        answer=answer,
        now=now,
    )


def find(claim: Claim, *, fingerprint: str = "", now: datetime = NOON) -> Answer | None:
    """Look on the shelf."""
    return replay_cache.find(
        merchant=claim.merchant,
        key=claim.key,
        fingerprint=fingerprint or claim.fingerprint,
        now=now,
    )


def entry_of(server: redis.Redis, claim: Claim) -> tuple[bytes, bytes]:
    """Keep an answer and return the name and the content of its entry."""
    before = set(entries(server))
    keep(claim)
    [name] = set(entries(server)) - before
    content = server.get(name)
    assert isinstance(content, bytes)
    return name, content
