"""A pytest plugin that keeps the date from changing during a test.

PostgreSQL, the simulators and the web server read the real clock, so it cannot be frozen. Instead,
a test that would start just before midnight waits for it, before its timeout begins.
"""

from __future__ import annotations

import time

import pytest

HOUR, DAY = 3600, 86_400
# In seconds. A file's tests can share data, so a whole file must fit before midnight in UTC.
FILE_MARGIN = 120
# Every full hour is midnight for a merchant in some time zone.
TEST_MARGIN = 10

_CURRENT_FILE = pytest.StashKey()


def seconds_to_wait(now, *, starts_file):
    if starts_file and -now % DAY <= FILE_MARGIN:
        return -now % DAY + 1
    return -now % HOUR + 1 if -now % HOUR <= TEST_MARGIN else 0


@pytest.hookimpl(wrapper=True, tryfirst=True)
def pytest_runtest_protocol(item):
    starts_file = item.config.stash.get(_CURRENT_FILE, None) != item.path
    item.config.stash[_CURRENT_FILE] = item.path
    if seconds := seconds_to_wait(time.time(), starts_file=starts_file):
        time.sleep(seconds)
    return (yield)
