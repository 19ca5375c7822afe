"""A Redis cache of final responses. A hit is always correct, and a miss only costs time.

Each entry has a MAC over its cache key and content, so a corrupt, moved or forged entry is a miss.
So is an entry from before a database failover, which may describe rows that were lost. If Redis is
down or hung, it costs one short timeout and is then skipped for a backoff period.
"""

from __future__ import annotations

import hmac
from collections.abc import Iterable
from datetime import datetime, timedelta
from functools import lru_cache
from hashlib import sha256

import orjson
import redis
import structlog
from django.conf import settings

from idempotency import redis_backoff
from idempotency.redis_client import redis_client
from idempotency.responses import ActionResponse
from idempotency.timeline import cached_timeline, timeline

log = structlog.get_logger(__name__)

PREFIX = b"sarvex:replay:"
_MAC_BYTES = 32
_TOMBSTONE_LIFETIME = timedelta(hours=1)  # longer than any request
_MAX_EARLIER_TIMELINES = 100  # more failovers than an entry can outlive


@lru_cache(maxsize=8)
def _keyed_mac(secret_key: str) -> hmac.HMAC:
    """Return a MAC to copy: setting a key up costs more than authenticating an entry."""
    key = sha256(b"sarvex replay cache\0" + secret_key.encode()).digest()
    return hmac.new(key, digestmod="sha256")


def _cache_key(merchant: str, key: str, *, timeline_id: str) -> bytes:
    # The database name separates installations that share one Redis.
    scope = orjson.dumps([str(settings.DATABASES["default"]["NAME"]), timeline_id, merchant, key])
    return PREFIX + sha256(scope).hexdigest().encode()


def _mac(name: bytes, content: bytes, secret_key: str = "") -> bytes:
    mac = _keyed_mac(secret_key or settings.SECRET_KEY).copy()
    mac.update(name + b"\0" + content)
    return mac.digest()


def _is_authentic(mac: bytes, name: bytes, content: bytes) -> bool:
    """Whether the MAC was made with SECRET_KEY or one of its fallbacks."""
    return any(
        hmac.compare_digest(mac, _mac(name, content, secret_key))
        for secret_key in (settings.SECRET_KEY, *settings.SECRET_KEY_FALLBACKS)
    )


def find(*, merchant: str, key: str, fingerprint: str, now: datetime) -> ActionResponse | None:
    """Return the cached response for a retry within the replay window, or None.

    A different fingerprint is a miss too: only the database may report a key conflict.
    """
    timeline_id = timeline()
    if not timeline_id:
        return None
    name = _cache_key(merchant, key, timeline_id=timeline_id)
    entry = redis_backoff.attempt(lambda: redis_client().get(name))
    if not isinstance(entry, bytes) or len(entry) <= _MAC_BYTES:
        return None
    mac, content = entry[:_MAC_BYTES], entry[_MAC_BYTES:]
    if not _is_authentic(mac, name, content):
        log.warning("replay_cache_entry_not_ours")
        return None
    head, _, body = content.partition(b"\n")
    metadata = orjson.loads(head)
    expires_at = datetime.fromisoformat(metadata["expires_at"])
    if metadata["fingerprint"] != fingerprint or now >= expires_at:
        return None
    return ActionResponse(
        status=metadata["status"],
        body=body,
        headers=metadata["headers"],
        final=True,
        replayed=True,
        expires_at=expires_at,
    )


def reset_backoff() -> None:
    """End the backoff, so that the next call goes to Redis."""
    redis_backoff.reset()


def is_up() -> bool:
    """Whether Redis responds to a ping. False during a backoff."""
    return bool(redis_backoff.attempt(lambda: redis_client().ping()))


def evict(*, merchant: str, keys: Iterable[str]) -> bool:
    """Delete these keys' cached responses, including those from before a failover.

    A tombstone replaces each entry, so that a request that has read the old response cannot cache
    it again. Returns whether they are known to be gone.
    """
    if not (timeline_id := timeline()):
        return False
    earlier = range(1, int(timeline_id, 16))[-_MAX_EARLIER_TIMELINES:]
    timeline_ids = [f"{number:08X}" for number in earlier]
    try:
        with redis_client().pipeline(transaction=False) as pipeline:
            for key in keys:
                name = _cache_key(merchant, key, timeline_id=timeline_id)
                pipeline.set(name, b"", px=_TOMBSTONE_LIFETIME)
                if old := [_cache_key(merchant, key, timeline_id=each) for each in timeline_ids]:
                    pipeline.unlink(*old)
            pipeline.execute()
    except redis.RedisError as error:
        log.warning("replay_cache_unavailable", error=type(error).__name__)
        return False
    return True


def evict_all() -> bool:
    """Delete the cached responses of all databases on this Redis. Return whether that succeeded.

    Needed after a database restore, when cached responses may describe lost rows.
    """
    try:
        for name in redis_client().scan_iter(match=f"{PREFIX.decode()}*", count=1000):
            redis_client().unlink(name)
    except redis.RedisError as error:
        log.warning("replay_cache_unavailable", error=type(error).__name__)
        return False
    return True


def put(
    *, merchant: str, key: str, fingerprint: str, result: ActionResponse, now: datetime
) -> None:
    """Cache a final response until its replay window ends. A Redis failure is not an error."""
    if not result.final or result.expires_at is None:
        return
    remaining, timeline_id = result.expires_at - now, cached_timeline()
    if remaining <= timedelta(0) or not timeline_id:
        return
    head = orjson.dumps(
        {
            "fingerprint": fingerprint,
            "status": result.status,
            "headers": result.headers,
            "expires_at": result.expires_at.isoformat(),
        }
    )
    name, content = _cache_key(merchant, key, timeline_id=timeline_id), head + b"\n" + result.body
    milliseconds = int(remaining.total_seconds() * 1000) or 1
    entry = _mac(name, content) + content
    redis_backoff.attempt(lambda: redis_client().set(name, entry, px=milliseconds, nx=True))
