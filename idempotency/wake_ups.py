"""Wake the workers shortly after a commit that makes outbox events due.

A background thread sends the wake-up, so a broker that is down or hung slows no request. A lost
wake-up only adds latency, because the workers also poll every few seconds.
"""

from __future__ import annotations

from collections.abc import Sequence

import structlog
from django.conf import settings
from django.utils.module_loading import import_string

from idempotency.write_buffer import LaterWriter

log = structlog.get_logger(__name__)


def _send(batch: Sequence[None]) -> None:
    """Send one wake-up for the whole batch."""
    try:
        import_string(settings.OUTBOX_NUDGE)()
    except Exception as error:  # noqa: BLE001 (kombu propagates any error of its transport)
        log.warning("nudge_not_sent", error=type(error).__name__)


# Send the first immediately and throttle the rest: each is work for the broker and a worker.
_wake_ups: LaterWriter[None] = LaterWriter("nudges", _send, gather=0, rest=0.25)


def is_for_workers(topic: str) -> bool:
    """Whether the workers deliver a topic. The webhook sender polls for the others."""
    return not topic.startswith("sync.") and topic not in settings.OUTBOX_APART


def nudge_later() -> None:
    """Schedule a wake-up for the outbox workers, without I/O."""
    if settings.OUTBOX_NUDGE:
        _wake_ups.add(None)
