"""Local days, including daylight saving changes."""

from datetime import UTC, date, timedelta
from zoneinfo import ZoneInfo

import pytest

from orders.reports.totals import start_of_day

COPENHAGEN = ZoneInfo("Europe/Copenhagen")


@pytest.mark.parametrize(("day", "hours"), [(date(2026, 3, 29), 23), (date(2026, 10, 25), 25)])
def test_a_day_is_shorter_or_longer_when_daylight_saving_changes(day, hours):
    start, end = (start_of_day(day + timedelta(days), COPENHAGEN) for days in (0, 1))

    assert end.astimezone(UTC) - start.astimezone(UTC) == timedelta(hours=hours)
