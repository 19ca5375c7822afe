"""Take the table locks of a migration without deadlocking with purchases.

Purchases use their tables in several orders, so no fixed order is safe. A migration takes all its
locks together, and releases them before a waiting purchase looks for a deadlock.
"""

from __future__ import annotations

import re
import time
from contextlib import ExitStack
from typing import Any, Self

from django.db import OperationalError, transaction
from django.db.backends.base.base import BaseDatabaseWrapper
from django.db.backends.postgresql.schema import DatabaseSchemaEditor
from psycopg.errors import DeadlockDetected, LockNotAvailable

# In sum they stay below PostgreSQL's `deadlock_timeout` of one second.
FIRST_WAIT, FURTHER_WAIT = "500ms", "50ms"
ATTEMPTS, RETRY_DELAY = 20, 0.2  # seconds in which the waiting purchases finish

_NOT_EXECUTED = re.compile(r"--[^\n]*|(\$\w*\$).*?\1|'[^']*'", re.DOTALL)
_TABLE = r'\s+(?:IF (?:NOT )?EXISTS\s+)?(?:ONLY\s+)?(?:public\.)?"?(\w++)"?+'
_LOCKED = re.compile(
    r"\b(?:(?:ALTER|DROP|LOCK) TABLE|REFERENCES|(?:TRIGGER|INDEX(?! CONCURRENTLY))\s[^;]*?\sON)"
    rf"{_TABLE}(?!\s+VALIDATE CONSTRAINT)",
    re.IGNORECASE,
)
_WRITTEN = re.compile(rf"(?:^|;)\s*(?:UPDATE|DELETE FROM|INSERT INTO){_TABLE}", re.IGNORECASE)
_CREATED = re.compile(rf"\bCREATE TABLE{_TABLE}", re.IGNORECASE)
_EXISTING = "SELECT name FROM unnest(%s::text[]) AS name WHERE to_regclass(name) IS NOT NULL"


def tables_to_lock(script: str) -> list[str]:
    """Return the existing tables that a script write-locks, and those it then writes to."""
    script = _NOT_EXECUTED.sub("", script)
    created = set(_CREATED.findall(script))
    locked = [table for table in _LOCKED.findall(script) if table not in created]
    written = [table for table in _WRITTEN.findall(script) if locked and table not in created]
    return list(dict.fromkeys(locked + written))


def is_lock_conflict(error: OperationalError) -> bool:
    return isinstance(error.__cause__, LockNotAvailable | DeadlockDetected)


class LockingSchemaEditor(DatabaseSchemaEditor):
    """Buffers an atomic migration's SQL until it ends, or until other code sends a query.

    Its tables are then known, and are not locked while Django builds models between the statements.
    """

    @property
    def collected_table_renames(self) -> dict[str, str]:
        """None: a rename has been executed before Django inspects the table."""
        return {}

    def __enter__(self) -> Self:
        super().__enter__()
        self._wrappers = ExitStack()
        if self.atomic_migration:
            self.collect_sql, self.collected_sql = True, []
            self._wrappers.enter_context(self.connection.execute_wrapper(self._flush_first))
        return self

    def __exit__(self, *error: Any) -> None:
        self._wrappers.close()
        if error[0] or not self.atomic_migration:
            return super().__exit__(*error)
        with ExitStack() as stack:
            stack.push(super().__exit__)  # ends the transaction, also after an error
            while self.deferred_sql:
                self.execute(self.deferred_sql.pop(0), None)
            self._flush()
        return None

    def _flush_first(self, execute: Any, *query: Any) -> Any:
        self._flush()
        return execute(*query)

    def _flush(self) -> None:
        statements, self.collected_sql = self.collected_sql, []
        if tables := tables_to_lock("\n".join(statements)):
            _lock_together(self.connection, tables)
        for statement in statements:
            with self.connection.cursor() as cursor:
                cursor.execute(statement)


def _lock_together(connection: BaseDatabaseWrapper, tables: list[str]) -> None:
    with connection.cursor() as cursor:
        cursor.execute(_EXISTING, [tables])
        tables = [table for (table,) in cursor.fetchall()]
        cursor.execute("SHOW lock_timeout")
        (usual_wait,) = cursor.fetchone()
        for table in tables:
            # Stopping an autovacuum takes a second. No purchase waits for this lock.
            cursor.execute(f"LOCK TABLE {table} IN SHARE UPDATE EXCLUSIVE MODE")
        for attempts_left in reversed(range(ATTEMPTS)):
            try:
                with transaction.atomic(connection.alias):
                    for table in tables:
                        wait = FIRST_WAIT if table == tables[0] else FURTHER_WAIT
                        cursor.execute(f"SET LOCAL lock_timeout = '{wait}'")
                        cursor.execute(f"LOCK TABLE {table}")
                break
            except OperationalError as error:
                if not is_lock_conflict(error) or table == tables[0] or not attempts_left:
                    raise
            tables = [table, *(other for other in tables if other != table)]  # the busy one first
            time.sleep(RETRY_DELAY)
        cursor.execute(f"SET LOCAL lock_timeout = '{usual_wait}'")
