"""Put a test database back to its migrated state, which is much faster than copying a new one."""

from __future__ import annotations

from django.db import connection, transaction

from tests.support.database.databases import forget_database


class Snapshot:
    """The rows of the connected database."""

    def __init__(self):
        self.tables = connection.introspection.table_names()
        self.rows = _read(self._filled_tables())

    def restore(self):
        """Rewrite every table that has changed. Sequences keep counting."""
        forget_database()
        unchanged = {table for table, rows in _read(self.rows).items() if rows == self.rows[table]}
        changed = sorted({*self._filled_tables(), *self.rows} - unchanged)
        if not changed:
            return
        with transaction.atomic(), connection.cursor() as cursor:

            def for_each_table(statement):
                cursor.execute(";".join(statement.format(table) for table in changed))

            for_each_table("ALTER TABLE {} DISABLE TRIGGER USER")  # some tables are append-only
            for_each_table("DELETE FROM {}")
            for table in self.rows.keys() - unchanged:
                cursor.execute(
                    f"INSERT INTO {table} SELECT * FROM json_populate_recordset(NULL::{table}, %s)",  # noqa: S608
                    [self.rows[table]],
                )
            cursor.execute("SET CONSTRAINTS ALL IMMEDIATE")
            for_each_table("ALTER TABLE {} ENABLE TRIGGER USER")

    def _filled_tables(self):
        filled = _query_each(self.tables, "EXISTS (SELECT FROM {})")
        return [table for table in self.tables if filled[table]]


def _read(tables):
    return _query_each(tables, "(SELECT json_agg(t ORDER BY t)::text FROM {} t)")


def _query_each(tables, expression):
    with connection.cursor() as cursor:
        cursor.execute(f"SELECT {', '.join(map(expression.format, tables))}")
        return dict(zip(tables, cursor.fetchone(), strict=True))
