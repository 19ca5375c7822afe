"""The one place that decides which errors mean "the database cannot serve this now".

They are told as `django.db.OperationalError`, whatever PostgreSQL calls them: the API answers 503,
pages say to try again, and what may have moved money is told as under way. A connection that can
serve nobody any more is thrown away at once, so that the next statement gets another.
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
from sarvex.database.timestamps import UtcLoader

# Psycopg counts them among PostgreSQL's own mistakes; all others of the kind it tells as we do.
CANNOT_SERVE = (ReadOnlySqlTransaction, IdleInTransactionSessionTimeout, TransactionTimeout)

IN_USE = Gauge(
    "sarvex_database_connections_in_use",
    "Database connections that requests and tasks hold at this moment.",
    multiprocess_mode="livesum",
)
IN_USE.set(0)  # a process that died holding some may have had this one's number


class DatabaseWrapper(base.DatabaseWrapper):
    """PostgreSQL, whose connections are given up once they are of no use."""

    # Django connects through this when it has no pool, as in management commands.
    Database = SimpleNamespace(**vars(psycopg) | {"connect": Connection.connect})  # type: ignore[assignment]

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
                configure=self._configure_connection,  # type: ignore[attr-defined]
                **options,
            )
            pools.setdefault(self.alias, pool)
        return pools[self.alias]

    @cached_property
    def wrap_database_errors(self) -> DatabaseErrorWrapper:
        """Tell psycopg's errors as Django's."""
        return _Errors(self)

    def get_connection_params(self) -> dict[str, Any]:
        parameters = super().get_connection_params()
        parameters["context"].register_loader("timestamptz", UtcLoader)
        return parameters | {"cursor_factory": Cursor}

    def get_new_connection(self, conn_params: dict[str, Any]) -> Connection:
        connection: Connection = super().get_new_connection(conn_params)
        if settings.SARVEX_DATABASE_POOLER:
            probe = self.pool.probe if self.pool else WriteProbe(conn_params)
            connection.pooler_can_write = probe.can_write
        IN_USE.inc()
        return connection

    def raw_cursor(self) -> RawCursor:
        """Return a cursor that bypasses Django's. Use it inside `wrap_database_errors`."""
        self.ensure_connection()
        return RawCursor(self.connection)

    def is_usable(self) -> bool:
        """Django asks after a request that had an error, outside the request's deadline."""
        return self.connection is not None and self.connection.ping()

    def _close(self) -> None:
        """Give the connection back."""
        if self.connection is not None:
            IN_USE.dec()
        super()._close()  # type: ignore[misc]

    def set_autocommit(
        self, autocommit: bool, force_begin_transaction_with_broken_autocommit: bool = False
    ) -> None:
        """Set it, unless there is no connection: a lost one's transaction ended with it.

        Django would connect for it, and whoever was refused would wait for a connection once more.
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
                    self.connection.close()  # Django still takes it to be in autocommit mode
                    raise

    def give_up_if_useless(self, error: BaseException) -> None:
        """Throw the connection away if nothing more can be had of it after this error.

        One that has become read-only was opened before a switchover, and so were the others.
        """
        if self.connection is None:
            return
        if isinstance(error, ReadOnlySqlTransaction):
            self.connection.close()
        if self.connection.closed:
            # Those that have rested longer are as likely to be of no use.
            if self.pool:
                self.pool.renew()
            if not self.in_atomic_block:
                self.close()  # inside a transaction Django does it, when that has ended


class _Errors(DatabaseErrorWrapper):
    """Translates what psycopg raises."""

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
            self.wrapper.give_up_if_useless(error)
        if isinstance(error, CANNOT_SERVE):
            raise OperationalError(*error.args).with_traceback(traceback) from error
        super().__exit__(kind, error, traceback)
