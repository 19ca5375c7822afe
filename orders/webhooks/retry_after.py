"""Read a response's `Retry-After` header (RFC 9110, section 10.2.3)."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import UTC, datetime, timedelta
from email.utils import parsedate_to_datetime

MAX_DELAY = timedelta(hours=24)


def retry_after(headers: Mapping[str, str], *, now: datetime) -> timedelta:
    """Return the requested delay, up to `MAX_DELAY`. It is zero if absent or invalid."""
    value = headers.get("Retry-After", "").strip()
    if value.isascii() and value.isdigit():
        seconds = float(value)
    elif until := _date(value):
        # Measure against the receiver's own clock, which may differ from ours.
        seconds = (until - (_date(headers.get("Date", "")) or now)).total_seconds()
    else:
        seconds = 0
    return timedelta(seconds=min(max(seconds, 0), MAX_DELAY.total_seconds()))


def _date(value: str) -> datetime | None:
    try:
        moment = parsedate_to_datetime(value)
    except (ValueError, OverflowError):
        return None
    return moment if moment.tzinfo else moment.replace(tzinfo=UTC)
