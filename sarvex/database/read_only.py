"""Distinguish a read-only database from a stale read-only session.

A session keeps the `default_transaction_read_only` that its database or role had when it began, and
stays on a standby after the host name has moved on. Only a new session shows the present state.
"""

from __future__ import annotations

import time
from concurrent.futures import Future
from contextlib import closing, suppress
from threading import Lock, Thread
from typing import Any

import psycopg

from sarvex.database.connection import Connection
from sarvex.database.deadlines import limit_wait, record_timeout

TIMEOUT = 5.0  # seconds
# The session's age in seconds, or no row if it accepts writes.
READ_ONLY_AGE = """
BEGIN;
SELECT extract(epoch FROM clock_timestamp() - backend_start)
FROM pg_stat_get_activity(pg_backend_pid()) WHERE current_setting('transaction_read_only')::bool
"""


class WriteProbe:
    """Opens one extra connection at a time, and shares the result among waiting threads."""

    def __init__(self, parameters: dict[str, Any]) -> None:
        self._parameters = parameters
        self._lock = Lock()
        self._started_at = 0.0
        self._result: Future[bool] | None = None

    def can_write(self) -> bool:
        """Whether the database accepts writes as of this call; False if unknown."""
        called_at = time.monotonic()
        give_up_at = called_at + limit_wait(TIMEOUT)
        while True:
            with self._lock:
                if self._result is None or (self._result.done() and self._started_at < called_at):
                    self._result, self._started_at = Future(), time.monotonic()
                    # In a thread, because `connect_timeout` is too coarse for a deadline.
                    Thread(target=self._run, args=[self._result], daemon=True).start()
                result, started_at = self._result, self._started_at
            try:
                can_write = result.result(give_up_at - time.monotonic())
            except TimeoutError:
                record_timeout()
                return False
            if started_at >= called_at:
                return can_write

    def _run(self, result: Future[bool]) -> None:
        can_write = False
        try:
            with suppress(psycopg.Error):
                can_write = self._find_writable_session()
        finally:
            result.set_result(can_write)

    def _find_writable_session(self) -> bool:
        """A pooler may offer old sessions first. It drops each that we leave in a transaction."""
        while True:
            with closing(Connection.connect(**self._parameters)) as connection:
                age = connection.fetch_value(READ_ONLY_AGE)
                if not age:
                    connection.rollback()
                    return True
            elapsed = time.monotonic() - self._started_at
            if float(age) <= elapsed or elapsed > TIMEOUT:
                return False
