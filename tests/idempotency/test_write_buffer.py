"""Buffered rows are written once and in order, without blocking the caller."""

from __future__ import annotations

import os
import secrets
import subprocess
import sys
from collections.abc import Callable, Sequence
from pathlib import Path
from threading import Event, get_ident
from typing import Any, TypeVar

import psycopg
import pytest
from django.db import DataError, InterfaceError, OperationalError, connection, transaction

from idempotency import request_log, write_buffer
from idempotency.models import Arrival
from idempotency.write_buffer import BATCH_SIZE, WriteBuffer
from sarvex.dev.servers import CHECKOUT
from tests.audit.rules import sql
from tests.idempotency.rows import a_claim
from tests.support.database.databases import database_url_of
from tests.support.runner.timeouts import TEST_TIMEOUT

pytestmark = pytest.mark.slow

LAST = -1
Row = TypeVar("Row")


class Sink:
    """Records the batches that it receives, and the threads that write them."""

    def __init__(self, before: Callable[[int], object] = lambda _: None) -> None:
        self.batches: list[list[int]] = []
        self.writers: set[int] = set()
        self.tries = 0
        self.complete = Event()
        self._before = before

    def write(self, rows: Sequence[int]) -> None:
        """Record a batch, unless the `before` hook raises."""
        self.tries += 1
        self._before(self.tries)
        self.writers.add(get_ident())
        self.batches.append(list(rows))
        if LAST in rows:
            self.complete.set()

    @property
    def rows(self) -> list[int]:
        """Everything that was written, in order."""
        return [row for batch in self.batches for row in batch]


def fail_once(error: Exception) -> Callable[[int], None]:
    """Return a hook that fails only the first attempt."""

    def before(number: int) -> None:
        if number == 1:
            raise error

    return before


class ManualWriter(WriteBuffer[Row]):
    """A writer without a thread, which writes only on `flush`."""

    def _ensure_thread(self) -> None:
        pass


class TestWriteBuffer:
    def test_writes_in_a_background_thread(self) -> None:
        sink = Sink()
        WriteBuffer("paper", sink.write).add(LAST)

        assert sink.complete.wait(TEST_TIMEOUT)
        assert sink.writers != {get_ident()}

    def test_keeps_the_order_in_batches_of_bounded_size(self) -> None:
        may_write = Event()
        sink = Sink(lambda _: may_write.wait(TEST_TIMEOUT))
        writer = WriteBuffer("paper", sink.write)
        expected = [*range(3 * BATCH_SIZE), LAST]
        for row in expected:
            writer.add(row)
        may_write.set()

        assert sink.complete.wait(TEST_TIMEOUT)
        assert sink.rows == expected
        assert max(map(len, sink.batches)) == BATCH_SIZE

    @pytest.mark.fast
    @pytest.mark.parametrize("error", [OperationalError("away"), InterfaceError("closed")])
    def test_keeps_rows_after_a_connection_error(self, error: Exception) -> None:
        sink = Sink(fail_once(error))
        writer = ManualWriter("paper", sink.write)
        expected = list(range(2 * BATCH_SIZE + 1))
        for row in expected:
            writer.add(row)
        writer.flush()
        assert sink.rows == []
        writer.flush()

        assert sink.rows == expected

    def test_retries_without_waiting_for_another_row(self, monkeypatch: pytest.MonkeyPatch) -> None:
        monkeypatch.setattr(write_buffer, "RETRY_AFTER", 0.01)
        sink = Sink(fail_once(OperationalError("away")))
        WriteBuffer("paper", sink.write).add(LAST)

        assert sink.complete.wait(TEST_TIMEOUT)

    @pytest.mark.fast
    def test_drops_a_batch_after_a_permanent_error(self) -> None:
        sink = Sink(fail_once(DataError("too long")))
        writer = ManualWriter("paper", sink.write)
        for row in range(BATCH_SIZE + 1):
            writer.add(row)

        writer.flush()

        assert sink.rows == [BATCH_SIZE]

    @pytest.mark.fast
    def test_continues_after_an_unexpected_exception(self) -> None:
        failed = Event()

        def before(number: int) -> None:
            if number == 1:
                failed.set()
                raise ValueError("no note at all")

        sink = Sink(before)
        writer = WriteBuffer("paper", sink.write)
        writer.add(1)
        assert failed.wait(TEST_TIMEOUT)
        writer.add(LAST)

        assert sink.complete.wait(TEST_TIMEOUT)

    @pytest.mark.fast
    def test_drops_the_oldest_rows_when_full(self, monkeypatch: pytest.MonkeyPatch) -> None:
        monkeypatch.setattr(write_buffer, "MAX_BUFFERED", 3)
        started, may_write = Event(), Event()

        def before(_: int) -> None:
            started.set()
            may_write.wait(TEST_TIMEOUT)

        sink = Sink(before)
        writer = WriteBuffer("paper", sink.write)
        writer.add(0)
        assert started.wait(TEST_TIMEOUT)
        for row in [1, 2, 3, 4, 5, LAST]:
            writer.add(row)
        may_write.set()

        assert sink.complete.wait(TEST_TIMEOUT)
        assert sink.rows == [0, 4, 5, LAST]


def a_logged_request(outcome: str, key: str) -> Arrival:
    """Return an unsaved request log row."""
    return Arrival(
        merchant="acme",
        key=key,
        subject="cs_1",
        actor="agent:bot",
        request_id="req_1",
        outcome=outcome,
        arrived_at="2026-01-02T12:00:00Z",
    )


def outcomes(key: str) -> list[str]:
    """Return the outcomes of a key's logged requests, in insertion order."""
    logged = Arrival.objects.filter(key=key).order_by("id")
    return list(logged.values_list("outcome", flat=True))


class TestDatabaseOutage:
    @pytest.mark.fast
    def test_loses_no_row_when_the_table_is_locked(self, database: str) -> None:
        key = a_claim().key
        writer = ManualWriter("arrivals", Arrival.objects.bulk_create)
        writer.add(a_logged_request("first", key))
        sql("SET lock_timeout = '1ms'")
        with psycopg.connect(database_url_of(database)) as other:
            other.execute("LOCK TABLE idempotency_arrival IN ACCESS EXCLUSIVE MODE")
            writer.flush()
            writer.add(a_logged_request("second", key))
            writer.flush()
        sql("RESET lock_timeout")
        writer.add(a_logged_request("third", key))
        writer.flush()
        writer.flush()

        assert outcomes(key) == ["first", "second", "third"]

    def test_loses_no_row_when_the_connection_drops(self, database: str) -> None:
        key = a_claim().key
        writer = ManualWriter("arrivals", Arrival.objects.bulk_create)
        writer.add(a_logged_request("first", key))
        with connection.cursor() as cursor:
            cursor.execute("SELECT pg_backend_pid()")
            pid = cursor.fetchone()
        with psycopg.connect(database_url_of(database), autocommit=True) as other:
            other.execute("SELECT pg_terminate_backend(%s, 10000)", pid)
        writer.flush()
        connection.close()
        writer.add(a_logged_request("second", key))
        writer.flush()

        assert outcomes(key) == ["first", "second"]


class TestLoggedRequests:
    def test_record_the_request_and_its_outcome(self) -> None:
        claim = a_claim(traceparent="00-1")
        request_log.log_request(claim, "replayed", now=arrived_at())
        request_log.flush_and_wait()
        logged = Arrival.objects.get(key=claim.key)

        for field in ("merchant", "subject", "actor", "request_id", "traceparent", "fingerprint"):
            assert getattr(logged, field) == getattr(claim, field)
        assert (logged.outcome, logged.arrived_at) == ("replayed", arrived_at())

    def test_are_written_outside_the_callers_transaction(self) -> None:
        claim = a_claim()
        with transaction.atomic():
            request_log.log_request(claim, "mismatch", now=arrived_at())
            transaction.set_rollback(True)
        request_log.flush_and_wait()

        assert outcomes(claim.key) == ["mismatch"]


def arrived_at() -> Any:
    """Return a fixed timestamp as the database would."""
    return Arrival._meta.get_field("arrived_at").to_python("2026-01-02T12:00:00.123456+00:00")


EXIT = """
import sys
import django
django.setup()
from django.utils import timezone
from idempotency import request_log
from idempotency.responses import Claim
for number in range(700):
    request_log.log_request(
        Claim(merchant="acme", key=sys.argv[1], actor="agent:bot", fingerprint="f", route="r",
              subject="cs_1", request_id="req_1"),
        f"note {number}", now=timezone.now(),
    )
sys.exit(3)
"""
FORK = """
import os, sys, time
import django
django.setup()
from idempotency.write_buffer import WriteBuffer
file = os.open(sys.argv[1], os.O_WRONLY | os.O_CREAT | os.O_APPEND)
writer = WriteBuffer("paper", lambda rows: os.write(file, "".join(rows).encode()))
writer.add("before\\n")
child = os.fork()
writer.add("child\\n" if child == 0 else "parent\\n")
if child:
    _, status = os.waitpid(child, 0)
    sys.exit(os.waitstatus_to_exitcode(status))
# The child skips exit handlers, so only its own thread can have written its row.
deadline = time.monotonic() + 50
while b"child" not in open(sys.argv[1], "rb").read():
    if time.monotonic() > deadline:
        os._exit(1)
os._exit(0)
"""


def run(script: str, argument: str, database: str) -> int:
    """Run a script in a subprocess against the test database, and return its exit code."""
    process = subprocess.run(
        [sys.executable, "-c", script, argument],
        cwd=CHECKOUT,
        env={
            **os.environ,
            "DATABASE_URL": database_url_of(database),
            "DJANGO_SETTINGS_MODULE": "sarvex.settings",
        },
        capture_output=True,
        timeout=TEST_TIMEOUT,
        check=False,
    )
    assert b"Traceback" not in process.stderr, process.stderr.decode()
    return process.returncode


class TestProcess:
    @pytest.mark.extended
    def test_flushes_its_buffer_on_exit(self, database: str) -> None:
        key = f"key-{secrets.token_hex(8)}"

        assert run(EXIT, key, database) == 3
        assert outcomes(key) == [f"note {number}" for number in range(700)]

    @pytest.mark.extended
    def test_forked_child_writes_its_own_rows(self, database: str, tmp_path: Path) -> None:
        file = tmp_path / "paper"

        assert run(FORK, str(file), database) == 0
        assert sorted(file.read_text().splitlines()) == ["before", "child", "parent"]
