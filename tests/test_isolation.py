from datetime import datetime

import pytest
from django.contrib.auth.models import Group
from django.db import DatabaseError, connection

from tests.support.database.cleaning import Snapshot
from tests.support.runner.midnight import seconds_to_wait
from tests.support.shops.shop import open_shop


def test_cleaning_restores_the_initial_rows_and_keeps_the_triggers(acme, initial_rows):
    acme.bought()
    Group.objects.get(name="support").permissions.clear()

    initial_rows.restore()

    assert Snapshot().rows == initial_rows.rows
    open_shop("later").bought()
    with pytest.raises(DatabaseError, match="append"), connection.cursor() as cursor:
        cursor.execute("UPDATE audit_mutationattempt SET actor = 'staff:forger'")


@pytest.mark.parametrize(
    ("time", "starts_file", "seconds"),
    [
        ("23:57:00", True, 0),
        ("23:58:30", True, 91),
        ("23:58:30", False, 0),
        ("23:59:55", False, 6),
        ("14:59:55", False, 6),  # midnight in Tokyo
        ("00:00:01", True, 0),
    ],
)
def test_a_test_waits_for_a_near_midnight(time, starts_file, seconds):
    now = datetime.fromisoformat(f"2026-12-31T{time}Z").timestamp()

    assert seconds_to_wait(now, starts_file=starts_file) == seconds
