"""One clock for Python, PostgreSQL and the simulator."""

from datetime import UTC, datetime, timedelta

import pytest
import time_machine
from django.db import connection

from tests.support.database.databases import settable_clock

# A column's default keeps the function that it was created with.
REBIND_DEFAULTS = """
SELECT format('ALTER TABLE %I ALTER %I SET DEFAULT statement_timestamp()', table_name, column_name)
FROM information_schema.columns WHERE column_default = 'pg_catalog.statement_timestamp()'
"""


@pytest.fixture(scope="module")
def set_database_clock(alone):
    with settable_clock() as set_offset:
        with connection.cursor() as cursor:
            cursor.execute(REBIND_DEFAULTS)
            for (statement,) in cursor.fetchall():
                cursor.execute(statement)
        yield set_offset


@pytest.fixture
def advance_clock(set_database_clock, stripe):
    """Start 40 hours before a month ends, so that a seed behaves the same on any date."""
    now, offset = datetime.now(UTC), timedelta(0)

    def advance(duration):
        nonlocal offset
        offset += duration
        traveller.shift(duration)
        set_database_clock(offset)
        stripe.shift_clock(duration.total_seconds())

    with time_machine.travel(now) as traveller:
        later = now + timedelta(days=35)
        advance(datetime(later.year, later.month, 1, tzinfo=UTC) - timedelta(hours=40) - now)
        yield advance
