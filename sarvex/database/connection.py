"""A connection that stops waiting for a server that does not respond.

A frozen server enforces no `statement_timeout`, and its kernel still acknowledges keepalives. So
the client waits for the session's `statement_timeout` plus `GRACE`, then closes the connection.

It sends no cancel request. Cancelling a commit that waits for a synchronous standby would make the
commit visible before it is replicated. The abandoned statement may therefore still commit.
"""

from __future__ import annotations

import math
import select
import time
from collections.abc import Callable
from functools import partial
from typing import Any, Self, TypeVar

import psycopg
from psycopg import generators
from psycopg.abc import PQGen
from psycopg.errors import Diagnostic, _WaitTimeout, error_from_result
from psycopg.pq import ExecStatus, TransactionStatus

from sarvex.database.deadlines import limit_wait, record_response, record_timeout

Result = TypeVar("Result")

# All in seconds.
DEFAULT_STATEMENT_TIMEOUT = 15.0
GRACE = 2.0  # lets the server report its own timeout first, which keeps the connection
PING_TIMEOUT = 2.0
UNITS = {"": 0.001, "ms": 0.001, "s": 1, "min": 60, "h": 3600, "d": 86400}

MAX_SESSIONS_TRIED = 20  # of a pooler, for one statement or transaction
# No row if nothing sets it, as behind a pooler whose role has no timeouts.
CONFIGURED_TIMEOUT = (
    "SELECT setting FROM pg_settings WHERE name = 'statement_timeout' AND source <> 'default'"
)


class ResponseTimeout(psycopg.OperationalError):
    """The server did not respond in time. The statement may have committed, or commit later."""


class UnconfirmedCommit(psycopg.OperationalError):
    """The commit is visible on the primary, but a failover may lose it."""


class Connection(psycopg.Connection[Any]):
    """Every statement, commit and rollback passes through `wait`, whichever cursor sends it."""

    idle_since = 0.0  # on the monotonic clock
    # Set behind a pooler: drops its outdated sessions, and says whether the database is writable.
    pooler_can_write: Callable[[], bool] | None = None
    _session_timeout = DEFAULT_STATEMENT_TIMEOUT
    _local_timeout: float | None = None  # from SET LOCAL
    _extension = 0.0  # how far the operator has raised `statement_timeout`

    def __init__(self, *args: Any, **options: Any) -> None:
        super().__init__(*args, **options)
        self._sync_warnings: list[str] = []
        self.add_notice_handler(partial(_record_sync_warning, self._sync_warnings))

    @classmethod
    def connect(cls, conninfo: str = "", **options: Any) -> Self:
        """Connect, and read the `statement_timeout` of the URL, the role or the server."""
        connection = super().connect(conninfo, **options)
        # A pooler accepts connections without its server, so this is still part of connecting.
        timeout = max(float(options.get("connect_timeout") or 0), 0) or DEFAULT_STATEMENT_TIMEOUT
        try:
            setting = connection.fetch_value(CONFIGURED_TIMEOUT, timeout=timeout)
        except BaseException:
            connection.close()
            raise
        if setting:
            connection._session_timeout = seconds = _seconds(setting)  # noqa: SLF001
            if DEFAULT_STATEMENT_TIMEOUT < seconds < math.inf:
                connection._extension = seconds - DEFAULT_STATEMENT_TIMEOUT  # noqa: SLF001
        connection.idle_since = time.monotonic()
        return connection

    def wait(
        self, gen: PQGen[Result], interval: float = 0.1, timeout: float | None = None
    ) -> Result:
        """Wait for the server. `ResponseTimeout` and `UnconfirmedCommit` close the connection."""
        if timeout is None:
            if self._local_timeout and self.pgconn.transaction_status == TransactionStatus.IDLE:
                self._local_timeout = None
            timeout = (self._local_timeout or self._session_timeout) + GRACE
        timeout = limit_wait(timeout, extension=self._extension)
        try:
            result = super().wait(gen, interval, None if timeout == math.inf else timeout)
        except _WaitTimeout:
            self.close()
            record_timeout()
            raise ResponseTimeout(f"no response after {timeout:.1f} seconds") from None
        record_response()
        if self._sync_warnings:
            self.close()
            raise UnconfirmedCommit("the commit was not confirmed by a synchronous standby")
        return result

    def fetch_value(self, statements: str, *, timeout: float | None = None) -> str:
        """Run statements in one round trip, with no implicit BEGIN; return the last one's value."""
        with self.lock:
            self.pgconn.send_query(statements.encode())
            result = self.wait(generators.execute(self.pgconn), timeout=timeout)[-1]
        if result.status == ExecStatus.FATAL_ERROR:
            raise error_from_result(result)
        return bytes(result.get_value(0, 0) or b"").decode() if result.ntuples else ""

    def begin_through_pooler(self) -> None:
        """Begin a transaction, on a session that accepts writes if the database does."""
        for _ in range(MAX_SESSIONS_TRIED):
            if self.fetch_value("BEGIN; SHOW transaction_read_only") == "off":
                return
            self.rollback()
            if not self.can_retry():
                return  # the first statement begins it, and may only read

    def can_retry(self) -> bool:
        """Whether this connection, after getting a read-only session, can reach a writable one."""
        return self.pooler_can_write is not None and self.pooler_can_write()

    def follow_statement_timeout(self, *, is_local: bool) -> None:
        """Wait as long as the server does, now that a statement has changed its timeout."""
        seconds = _seconds(self.fetch_value("SHOW statement_timeout"))
        if is_local:
            self._local_timeout = seconds
        else:
            self._session_timeout, self._local_timeout = seconds, None

    def has_input(self) -> bool:
        """Whether the server has written to this idle connection, as it does when it closes it."""
        poller = select.poll()
        poller.register(self.fileno(), select.POLLIN)
        return bool(poller.poll(0))

    def ping(self) -> bool:
        """Whether the server responds. Also updates `is_read_only`."""
        try:
            self.fetch_value("", timeout=PING_TIMEOUT)
        except psycopg.Error:
            return False
        return True

    @property
    def is_read_only(self) -> bool:
        """As reported by the server in its last response. A pooler does not pass this on."""
        status = self.pgconn.parameter_status
        return b"on" in (status(b"default_transaction_read_only"), status(b"in_hot_standby"))


def _record_sync_warning(warnings: list[str], notice: Diagnostic) -> None:
    """PostgreSQL only warns, and reports success, when the wait for a standby is cancelled."""
    if notice.source_function == "SyncRepWaitForLSN" and notice.severity_nonlocalized == "WARNING":
        warnings.append(notice.message_primary or "")


def _seconds(setting: str) -> float:
    """Convert a PostgreSQL duration such as `1500ms`. Zero means no limit."""
    unit = setting.lstrip("0123456789")
    return int(setting.removesuffix(unit)) * UNITS[unit] or math.inf
