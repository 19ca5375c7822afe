"""The database backend, which decides which errors mean that the database is unavailable.

These are all raised as `django.db.OperationalError`. The API then returns 503, pages ask the user
to retry, and an operation that may have moved money is reported as pending. An unusable connection
is discarded immediately, so that the next statement gets a new one.
"""

from __future__ import annotations

from types import SimpleNamespace, TracebackType
from typing import Any

import psycopg
from django.conf import settings
from django.db import OperationalError
from django.db.backends.base.base import NO_DB_ALIAS
from django.db.backends.postgresql import base
from django.db.utils import DatabaseErrorWrapper
from django.utils.functional import cached_property
from prometheus_client import Gauge
from psycopg.errors import (
    IdleInTransactionSessionTimeout,
    ReadOnlySqlTransaction,
    TransactionTimeout,
)

from sarvex.database.connection import Connection
from sarvex.database.cursors import Cursor, RawCursor
from sarvex.database.pool import Pool
from sarvex.database.read_only import WriteProbe
from sarvex.database.stored_format import check_format

# psycopg raises these as InternalError. Other availability errors are already OperationalError.
AVAILABILITY_ERRORS = (ReadOnlySqlTransaction, IdleInTransactionSessionTimeout, TransactionTimeout)

IN_USE = Gauge(
    "sarvex_database_connections_in_use",
    "Database connections that requests and tasks hold at this moment.",
    multiprocess_mode="livesum",
)
IN_USE.set(0)  # a dead process with the same pid may have left a value


class DatabaseWrapper(base.DatabaseWrapper):
    """Django's PostgreSQL backend, extended to discard unusable connections."""

    # Django connects through this when it has no pool, as in management commands.
    Database = SimpleNamespace(**vars(psycopg) | {"connect": Connection.connect})  # type: ignore[assignment]
    checks_format = True

    @property
    def pool(self) -> Pool | None:
        """The process's pool, built as Django would build its own."""
        options = self.settings_dict["OPTIONS"].get("pool")
        if self.alias == NO_DB_ALIAS or not options:
            return None
        pools: dict[str, Pool] = self._connection_pools  # type: ignore[attr-defined]
        if self.alias not in pools:
            pool = Pool(
                kwargs=self.get_connection_params() | {"autocommit": True},
                open=False,
                configure=self._configure_connection,
                **options,
            )
            pools.setdefault(self.alias, pool)
        return pools[self.alias]

    @cached_property
    def wrap_database_errors(self) -> DatabaseErrorWrapper:
        return _Errors(self)

    def get_connection_params(self) -> dict[str, Any]:
        return super().get_connection_params() | {"cursor_factory": Cursor}

    def get_new_connection(self, conn_params: dict[str, Any]) -> Connection:
        connection: Connection = super().get_new_connection(conn_params)
        if settings.SARVEX_DATABASE_POOLER:
            probe = self.pool.probe if self.pool else WriteProbe(conn_params)
            connection.pooler_can_write = probe.can_write
        IN_USE.inc()
        return connection

    def _configure_connection(self, connection: Connection) -> bool:
        """Django calls this once for each new connection, with or without a pool."""
        if self.checks_format:
            check_format(connection)
        return super()._configure_connection(connection)  # type: ignore[misc]

    def raw_cursor(self) -> RawCursor:
        """Return a cursor that bypasses Django's. Use it inside `wrap_database_errors`."""
        self.ensure_connection()
        return RawCursor(self.connection)

    def is_usable(self) -> bool:
        """Django calls this after a request with an error, outside the request's deadline."""
        return self.connection is not None and self.connection.ping()

    def _close(self) -> None:
        if self.connection is not None:
            IN_USE.dec()
        super()._close()  # type: ignore[misc]

    def set_autocommit(
        self, autocommit: bool, force_begin_transaction_with_broken_autocommit: bool = False
    ) -> None:
        """Skip restoring autocommit on a lost connection, whose transaction has already ended.

        Django would reconnect, which makes a failed request wait for a connection again.
        """
        if self.connection is not None or not autocommit:
            super().set_autocommit(autocommit, force_begin_transaction_with_broken_autocommit)

    def _set_autocommit(self, autocommit: bool) -> None:
        super()._set_autocommit(autocommit)  # type: ignore[misc]
        if not autocommit and self.connection.pooler_can_write:
            with self.wrap_database_errors:
                try:
                    self.connection.begin_through_pooler()
                except BaseException:
                    self.connection.close()  # Django still assumes autocommit mode
                    raise

    def discard_if_unusable(self, error: BaseException) -> None:
        """Discard the connection if this error has made it unusable.

        A read-only connection was opened before a switchover, as was the rest of the pool.
        """
        if self.connection is None:
            return
        if isinstance(error, ReadOnlySqlTransaction):
            self.connection.close()
        if self.connection.closed:
            # The pool's idle connections are probably broken too.
            if self.pool:
                self.pool.renew()
            if not self.in_atomic_block:
                self.close()  # in a transaction, Django closes it at the end of the block


class _Errors(DatabaseErrorWrapper):
    """Translates psycopg's exceptions to Django's."""

    wrapper: DatabaseWrapper

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        if error is None:
            return
        if isinstance(error, psycopg.Error):
            self.wrapper.discard_if_unusable(error)
        if isinstance(error, AVAILABILITY_ERRORS):
            raise OperationalError(*error.args).with_traceback(traceback) from error
        super().__exit__(kind, error, traceback)
