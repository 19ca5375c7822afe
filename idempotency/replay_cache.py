"""A cache of final answers in Redis: an entry is always right, a missing one only costs time.

An entry is sealed with a MAC over the key that it belongs to, so an entry that was damaged, moved
or forged reads as missing. So does one from before another database server took over: it may speak
of rows that were lost with the old one. Redis that is down or does not answer costs one short
time-out, and is then left alone for a while.
"""

from __future__ import annotations

import hmac
from collections.abc import Iterable
from datetime import datetime, timedelta
from functools import lru_cache
from hashlib import sha256
from typing import Any

import orjson
import redis
import structlog
from django.conf import settings

from idempotency import redis_backoff, redis_commands
from idempotency.redis_client import redis_client
from idempotency.responses import Answer
from idempotency.timeline import known_before, timeline

log = structlog.get_logger(__name__)

PREFIX = b"sarvex:replay:"
_MAC_BYTES = 32
_MAX_EARLIER_TIMELINES = 100  # more failovers than an entry can outlive


@lru_cache(maxsize=8)
def _keyed_mac(secret_key: str) -> hmac.HMAC:
    """Return a MAC to copy: setting a key up costs more than authenticating an entry."""
    key = sha256(b"sarvex replay cache\0" + secret_key.encode()).digest()
    return hmac.new(key, digestmod="sha256")


def _name(merchant: str, key: str, *, history: str) -> bytes:
    # The database's name keeps two stacks that share one Redis apart.
    scope = orjson.dumps([str(settings.DATABASES["default"]["NAME"]), history, merchant, key])
    return PREFIX + sha256(scope).hexdigest().encode()


def _seal(name: bytes, content: bytes, secret_key: str = "") -> bytes:
    mac = _keyed_mac(secret_key or settings.SECRET_KEY).copy()
    mac.update(name + b"\0" + content)
    return mac.digest()


def _is_ours(seal: bytes, name: bytes, content: bytes) -> bool:
    """Whether the present secret key made the seal, or a former one."""
    return any(
        hmac.compare_digest(seal, _seal(name, content, secret_key))
        for secret_key in (settings.SECRET_KEY, *settings.SECRET_KEY_FALLBACKS)
    )


def _try(*command: bytes | int) -> Any:
    """Ask Redis once; None when it is down, hung or being left alone."""
    return redis_backoff.attempt(lambda: redis_commands.execute(*command))


def find(*, merchant: str, key: str, fingerprint: str, now: datetime) -> Answer | None:
    """Return the answer of an equal request whose window has not passed, or None.

    A different fingerprint is None as well: only the database may say that a key is taken.
    """
    history = timeline()
    if not history:
        return None
    name = _name(merchant, key, history=history)
    entry = _try(b"GET", name)
    if entry is None or len(entry) <= _MAC_BYTES:
        return None
    seal, content = entry[:_MAC_BYTES], entry[_MAC_BYTES:]
    if not _is_ours(seal, name, content):
        log.warning("replay_cache_entry_not_ours")
        return None
    head, _, body = content.partition(b"\n")
    metadata = orjson.loads(head)
    expires_at = datetime.fromisoformat(metadata["expires_at"])
    if metadata["fingerprint"] != fingerprint or now >= expires_at:
        return None
    return Answer(
        status=metadata["status"],
        body=body,
        headers=metadata["headers"],
        final=True,
        replayed=True,
        expires_at=expires_at,
    )


def wake_up() -> None:
    """End a rest early: ask Redis again at once."""
    redis_backoff.wake_up()


def is_up() -> bool:
    """Whether Redis answers now."""
    return bool(_try(b"PING") == b"PONG")


def forget(*, merchant: str, keys: Iterable[str]) -> bool:
    """Delete these keys' cached responses, those from before a failover too.

    Returns whether they are known to be gone.
    """
    if not (history := timeline()):
        return False
    earlier = range(1, int(history, 16))[-_MAX_EARLIER_TIMELINES:]
    histories = [history, *(f"{number:08X}" for number in earlier)]
    try:
        with redis_client().pipeline(transaction=False) as pipeline:
            for key in keys:
                pipeline.unlink(*(_name(merchant, key, history=each) for each in histories))
            pipeline.execute()
    except redis.RedisError as error:
        log.warning("replay_cache_unavailable", error=type(error).__name__)
        return False
    return True


def forget_all() -> bool:
    """Delete every answer, of all databases that share this Redis; return whether Redis answered.

    For a database that was set back in time: cached answers may be about rows that it lost.
    """
    try:
        for name in redis_client().scan_iter(match=f"{PREFIX.decode()}*", count=1000):
            redis_client().unlink(name)
    except redis.RedisError as error:
        log.warning("replay_cache_unavailable", error=type(error).__name__)
        return False
    return True


def keep(*, merchant: str, key: str, fingerprint: str, answer: Answer, now: datetime) -> None:
    """Cache a final answer until its window ends. When Redis fails, the request does not."""
    if not answer.final or answer.expires_at is None:
        return
    remaining, history = answer.expires_at - now, known_before()
    if remaining <= timedelta(0) or not history:
        return
    head = orjson.dumps(
        {
            "fingerprint": fingerprint,
            "status": answer.status,
            "headers": answer.headers,
            "expires_at": answer.expires_at.isoformat(),
        }
    )
    name, content = _name(merchant, key, history=history), head + b"\n" + answer.body
    milliseconds = int(remaining.total_seconds() * 1000) or 1
    _try(b"SET", name, _seal(name, content) + content, b"PX", milliseconds)
