"""Which history the database is writing: whoever takes over from a lost server begins another."""

from __future__ import annotations

import time
from threading import Lock

import structlog
from django.db import DatabaseError, connection

from idempotency.refresh_lock import refreshing

log = structlog.get_logger(__name__)

KNOWN_FOR = 3.0  # seconds; taking over from a server that was lost takes longer
# A standby tells nothing: it may lack the last commits, and take over at any moment.
_TIMELINE = """
SELECT substr(pg_walfile_name(pg_current_wal_lsn()), 1, 8) WHERE NOT pg_is_in_recovery()
"""

_cached: tuple[str, float] = ("", 0.0)  # the timeline, and until when it need not be asked for
_lock = Lock()


def timeline() -> str:
    """Return the name of PostgreSQL's timeline, or nothing when it cannot be known.

    What was committed on another one may be lost. The database is asked every few seconds.
    """
    global _cached
    if time.monotonic() >= _cached[1]:
        with refreshing(_lock):
            if (asked_at := time.monotonic()) >= _cached[1]:
                _cached = (_read(), asked_at + KNOWN_FOR)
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


def known_before() -> str:
    """Return the timeline that was asked for last, without asking.

    For what was committed meanwhile: another server may have taken over since, without it.
    """
    return _cached[0]


def forget() -> None:
    """Ask the database at once."""
    global _cached
    _cached = (_cached[0], 0.0)
