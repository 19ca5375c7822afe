"""Detect a database failover by PostgreSQL's timeline id, which changes on promotion."""

from __future__ import annotations

import time
from threading import Lock

import structlog
from django.db import DatabaseError, connection

from idempotency.refresh_lock import refreshing

log = structlog.get_logger(__name__)

CACHE_TTL = 3.0  # seconds to cache the timeline; a failover takes longer
EXPRESSION = "substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8)"
# A standby returns no row: it may lack the latest commits, and be promoted at any time.
_TIMELINE = f"SELECT {EXPRESSION} WHERE NOT pg_is_in_recovery()"

_cached: tuple[str, float] = ("", 0.0)  # the timeline id and its expiry on the monotonic clock
_lock = Lock()


def timeline() -> str:
    """Return PostgreSQL's timeline id, or "" if it is unknown. Cached for a few seconds.

    Commits made on another timeline may have been lost.
    """
    global _cached
    if time.monotonic() >= _cached[1]:
        with refreshing(_lock):
            if (now := time.monotonic()) >= _cached[1]:
                _cached = (_read(), now + CACHE_TTL)
    return _cached[0]


def _read() -> str:
    try:
        with connection.cursor() as cursor:
            cursor.execute(_TIMELINE)
            row = cursor.fetchone()
    except DatabaseError as error:
        log.warning("timeline_unknown", error=type(error).__name__)
        return ""
    return row[0] if row else ""


def remember(timeline_id: str, *, read_at: float) -> None:
    """Cache an id that another query has returned. `read_at` is on the monotonic clock."""
    global _cached
    _cached = (timeline_id, read_at + CACHE_TTL)


def cached_timeline() -> str:
    """Return the last timeline id that was read, without refreshing it.

    Use it to label a commit made since that read. A fresh id could belong to a newly promoted
    server that lacks the commit.
    """
    return _cached[0]


def expire_cache() -> None:
    """Expire the cached timeline id, so that the next `timeline` call queries the database."""
    global _cached
    _cached = (_cached[0], 0.0)
