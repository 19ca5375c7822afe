"""Cursors that keep the connection's timeout current and skip a pooler's read-only sessions."""

from __future__ import annotations

import re
from typing import Any, Self

import psycopg
from django.db.backends.postgresql.base import ServerBindingCursor
from psycopg.errors import ReadOnlySqlTransaction
from psycopg.pq import TransactionStatus

from sarvex.database.connection import MAX_SESSIONS_TRIED, Connection

SETS_STATEMENT_TIMEOUT = re.compile(
    r"\s*(?:RE)?SET\s+(?:(?P<local>LOCAL)\s+|SESSION\s+)?statement_timeout\b", re.IGNORECASE
)


class _Cursor(psycopg.Cursor[Any]):
    connection: Connection

    def execute(self, query: Any, params: Any = None, **options: Any) -> Self:
        """Run a statement. It is repeated only if a read-only session refused it entirely."""
        connection, attempts = self.connection, 1
        while True:
            try:
                super().execute(query, params, **options)
                break
            except ReadOnlySqlTransaction:
                is_idle = connection.pgconn.transaction_status == TransactionStatus.IDLE
                if not (is_idle and attempts < MAX_SESSIONS_TRIED and connection.can_retry()):
                    raise
                attempts += 1
        # Migrations and other long work lift the limit this way.
        if isinstance(query, str) and (match := SETS_STATEMENT_TIMEOUT.match(query)):
            connection.follow_statement_timeout(is_local=bool(match["local"]))
        return self


class Cursor(_Cursor, ServerBindingCursor):
    """Django's cursor."""


class RawCursor(_Cursor, psycopg.RawCursor[Any]):
    """A cursor with PostgreSQL's own placeholders, `$1` and so on."""
