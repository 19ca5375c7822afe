"""A connection pool that discards connections from before a failover."""

from __future__ import annotations

import time
from threading import BoundedSemaphore
from typing import Any

from django.conf import settings
from psycopg_pool import ConnectionPool, PoolTimeout, TooManyRequests

from sarvex.database.connection import Connection
from sarvex.database.deadlines import limit_wait, record_timeout
from sarvex.database.read_only import WriteProbe

# All in seconds.
PING_AFTER = 1.0  # idle time; a busy pool makes no extra round trip
RENEWAL_INTERVAL = 1.0
MIN_WAIT = 0.001  # with 0, the pool would refuse even an idle connection


class Pool(ConnectionPool[Connection]):
    """Checks each connection as it leaves the pool."""

    def __init__(self, *, kwargs: dict[str, Any], **options: Any) -> None:
        super().__init__(connection_class=Connection, kwargs=kwargs, **options)
        self._is_direct = not settings.SARVEX_DATABASE_POOLER
        self.probe = WriteProbe(kwargs)
        self._renewed_at = 0.0
        self._is_stalled = False  # a wait timed out, and none has succeeded since
        self._stalled_waiters = BoundedSemaphore(max(settings.SARVEX_WEB_THREADS // 4, 1))

    def getconn(self, timeout: float | None = None) -> Connection:
        """Return a working connection, which is read-only only if a new one would be."""
        timeout = self.timeout if timeout is None else timeout
        while True:
            connection = self._take(limit_wait(timeout))
            try:
                if self._is_current(connection):
                    return connection
                connection.close()
            except BaseException:
                connection.close()
                self.putconn(connection)
                raise
            self.putconn(connection)

    def putconn(self, conn: Connection) -> None:
        conn.idle_since = time.monotonic()
        super().putconn(conn)

    def renew(self) -> None:
        """Replace all connections after one has failed, at most once a second."""
        now = time.monotonic()
        if now - self._renewed_at > RENEWAL_INTERVAL:
            self._renewed_at = now
            self.drain()

    def reconnect_failed(self) -> None:
        """Keep connecting for threads that already wait. Otherwise only a new one would retry."""
        if self.get_stats()["requests_waiting"]:
            self.check()

    def _get_ready_connection(self, timeout: float | None) -> Connection | None:
        """Take the latest connection. psycopg cycles through all of them, and has no option.

        Autovacuum discards the plans of a busy shop every minute. Each connection that is then
        used must plan all statements again.
        """
        self._pool.rotate()
        return super()._get_ready_connection(timeout)

    def _take(self, timeout: float) -> Connection:
        """Wait for a connection. An outage limits the waiters, to leave a thread for `/readyz`."""
        is_stalled = self._is_stalled and not self.get_stats()["pool_available"]
        if is_stalled and not self._stalled_waiters.acquire(blocking=False):
            raise TooManyRequests("too many threads are waiting for an unresponsive database")
        try:
            connection = super().getconn(max(timeout, MIN_WAIT))
        except PoolTimeout:
            self._is_stalled = True
            record_timeout()
            raise
        finally:
            if is_stalled:
                self._stalled_waiters.release()
        self._is_stalled = False
        return connection

    def _is_current(self, connection: Connection) -> bool:
        if connection.closed:
            return False
        # Behind a pooler, the next statement may reach another session than a ping would.
        needs_ping = self._is_direct and time.monotonic() - connection.idle_since > PING_AFTER
        if (needs_ping or connection.has_input()) and not connection.ping():
            self.renew()
            return False
        if self._is_direct and connection.is_read_only and self.probe.can_write():
            self.drain()
            return False
        return True
