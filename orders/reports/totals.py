"""The start of a local day, which bounds the periods of reports and lists."""

from __future__ import annotations

from datetime import date, datetime
from datetime import time as clock_time
from zoneinfo import ZoneInfo


def start_of_day(day: date, time_zone: ZoneInfo) -> datetime:
    """Return local midnight, also on days when daylight saving time changes."""
    return datetime.combine(day, clock_time.min, tzinfo=time_zone)
