"""Values that belong to a statement's text, and not beside it.

Recurring statements are prepared, and after a few times PostgreSQL plans them without looking at
their values. Where a value decides the plan (whether a partial index will do, how many rows have
these words) that plan can be a walk through everything, so the value is spelt out.
"""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from typing import Any

from django.db import connection, transaction
from django.db.backends.base.base import BaseDatabaseWrapper
from django.db.models import Value
from django.db.models.sql.compiler import SQLCompiler


@contextmanager
def planned_for_a_page() -> Iterator[None]:
    """Have PostgreSQL plan the statements of a block for the few rows that a page needs.

    By their values, however often they come, and by indexes: with many conditions it guesses too
    low how many rows meet them, and would rather read all of a table and sort it.
    The block must not write.
    """
    with transaction.atomic(), connection.cursor() as cursor:
        cursor.execute(
            "SELECT set_config('plan_cache_mode', 'force_custom_plan', true),"
            " set_config('enable_seqscan', 'off', true),"
            " set_config('enable_hashjoin', 'off', true),"
            " set_config('enable_mergejoin', 'off', true)"
        )
        yield
        transaction.set_rollback(True)  # or the settings would last for an enclosing transaction


class Inline(Value):
    """A value that is quoted by the database's driver and written into the statement."""

    def as_sql(
        self, compiler: SQLCompiler, connection: BaseDatabaseWrapper
    ) -> tuple[str, tuple[str | int, ...]]:
        """Return the quoted value."""
        sql, params = super().as_sql(compiler, connection)
        operations: Any = connection.ops
        return operations.compose_sql(sql, params).replace("%", "%%"), ()
