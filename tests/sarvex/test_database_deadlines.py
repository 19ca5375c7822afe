"""How long the client waits for the database. test_database_outages.py lets the waits expire."""

from __future__ import annotations

import psycopg
import pytest
from django.db import connection, connections, transaction

from sarvex.database import deadlines
from sarvex.database.deadlines import Deadline, limit_wait, record_timeout


@pytest.fixture
def clock(monkeypatch):
    class Clock:
        now = 0.0

        def monotonic(self):
            return self.now

    monkeypatch.setattr(deadlines, "time", Clock())
    return deadlines.time


@pytest.fixture
def allowed_wait(monkeypatch):
    """Return a function that runs a statement and returns how long it was allowed to take."""
    wait, timeouts = psycopg.Connection.wait, {}

    def record(session, generator, interval=0.1, timeout=None):
        timeouts[session] = timeout
        return wait(session, generator, interval, timeout)

    def measure(database=connection):
        run("SELECT 1", database)
        return timeouts[database.connection]

    monkeypatch.setattr(psycopg.Connection, "wait", record)
    return measure


def run(statement, database=connection):
    with database.cursor() as cursor:
        cursor.execute(statement)


class TestDeadline:
    @pytest.mark.parametrize("first_wait_at", [0, 5, 12, 20, 23.9])
    def test_waits_that_all_time_out_end_within_it(self, clock, first_wait_at):
        with Deadline(30):
            clock.now = first_wait_at
            for seconds in (17, 5, 5, 17, 5, 17):
                clock.now += limit_wait(seconds)
                record_timeout()

        assert 24 <= clock.now < 29

    def test_a_slow_request_can_still_use_a_healthy_database(self, clock):
        with Deadline(30):
            clock.now = 100

            assert limit_wait(17) == 5

    @pytest.mark.parametrize(("recovered_at", "late_wait"), [(18, 5), (25, 0)])
    def test_an_early_timeout_is_forgotten_once_the_database_responds(
        self, clock, recovered_at, late_wait
    ):
        with Deadline(30):
            record_timeout()
            clock.now = recovered_at
            deadlines.record_response()
            clock.now = 100

            assert limit_wait(17) == late_wait

    def test_an_inner_one_cannot_outlast_the_outer_one(self, clock):
        with Deadline(5), Deadline(30):
            assert limit_wait(17) == 4
        assert limit_wait(17) == 17


class TestStatementWait:
    @pytest.mark.parametrize(
        ("timeout", "seconds"), [("0", None), ("'1500ms'", 3.5), ("'2min'", 122), ("'1h'", 3602)]
    )
    def test_follows_set_until_reset(self, allowed_wait, timeout, seconds):
        run(f"SET statement_timeout = {timeout}")
        changed = allowed_wait()
        run("RESET statement_timeout")

        assert (changed, allowed_wait()) == (seconds, 17)

    def test_follows_set_local_until_the_transaction_ends(self, allowed_wait):
        with transaction.atomic():
            run("SET LOCAL statement_timeout = '2min'")
            assert allowed_wait() == 122

        assert allowed_wait() == 17

    @pytest.mark.parametrize(
        ("options", "outside", "in_request"),
        [("-c statement_timeout=60s", 62, 62), ("-c statement_timeout=0", None, 24), ("", 17, 17)],
    )
    def test_follows_the_operators_timeout(self, allowed_wait, clock, options, outside, in_request):
        database = connections.create_connection("default")
        database.settings_dict = {**database.settings_dict, "OPTIONS": {"options": options}}
        try:
            assert allowed_wait(database) == outside
            with Deadline(30, extendable=True):
                assert allowed_wait(database) == in_request
            with Deadline(5):
                assert allowed_wait(database) == 4
        finally:
            database.close()
