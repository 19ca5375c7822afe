"""Wake the workers or the senders shortly after a commit that gives them work.

A background thread sends the wake-up, so a Redis that is down or hung slows no request. A lost
wake-up only adds latency, because the database is also polled every two seconds.
"""

from __future__ import annotations

import time
from collections.abc import Sequence
from contextlib import suppress

import redis
import structlog
from django.conf import settings
from django.db import transaction
from django.utils.module_loading import import_string

from idempotency.redis_client import redis_client
from idempotency.write_buffer import WriteBuffer

log = structlog.get_logger(__name__)

# In seconds: between polls while Redis is down, and at least between two wake-ups of a listener.
FALLBACK_INTERVAL, MIN_INTERVAL = 0.25, 0.1


def _send(batch: Sequence[None]) -> None:
    """Send one wake-up for the whole batch."""
    try:
        import_string(settings.OUTBOX_NUDGE)()
    except Exception as error:  # noqa: BLE001 (kombu propagates any error of its transport)
        log.warning("nudge_not_sent", error=type(error).__name__)


def _channel() -> str:
    """All databases of a Redis server share its channels."""
    return f"sarvex:wake_senders:{redis_client().get_connection_kwargs().get('db', 0)}"


def _publish(batch: Sequence[None]) -> None:
    with suppress(redis.RedisError):
        redis_client().publish(_channel(), "")


# Send the first immediately and throttle the rest: each is work for the broker and a worker.
_wake_ups: WriteBuffer[None] = WriteBuffer("wake-ups", _send, batch_window=0, cooldown=0.25)
_sender_wake_ups: WriteBuffer[None] = WriteBuffer(
    "wake-ups", _publish, batch_window=0, cooldown=0.25
)


def is_for_workers(topic: str) -> bool:
    """Whether the workers deliver a topic. The senders deliver the others."""
    return not topic.startswith("sync.") and topic not in settings.OUTBOX_APART


def wake_workers() -> None:
    """Schedule a wake-up for the outbox workers, without I/O."""
    if settings.OUTBOX_NUDGE:
        _wake_ups.add(None)


def wake_senders() -> None:
    """After the commit, wake the senders of webhooks, email and store orders."""
    transaction.on_commit(lambda: _sender_wake_ups.add(None))


class WakeUpListener:
    """Receives the wake-ups of `wake_senders`, from all processes."""

    def __init__(self) -> None:
        self._messages = redis_client().pubsub()

    def wait(self, seconds: float) -> None:
        """Wait for a wake-up. A new subscription counts as one, because some may be missed."""
        time.sleep(MIN_INTERVAL)
        try:
            if not self._messages.subscribed:
                self._messages.subscribe(_channel())
            timeout = seconds - MIN_INTERVAL
            while self._messages.get_message(timeout=timeout):
                timeout = 0
        except redis.RedisError:
            self.close()
            time.sleep(FALLBACK_INTERVAL - MIN_INTERVAL)

    def close(self) -> None:
        self._messages.close()
