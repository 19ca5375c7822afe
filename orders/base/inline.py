"""SQL literals and settings for the query planner.

After a few executions of a prepared statement, PostgreSQL may switch to a generic plan. If the best
plan depends on a value, as with a partial index or a search term, the generic plan can scan the
whole table. Such values are therefore inlined.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import lru_cache
from typing import Any

from django.db import connection, transaction
from django.db.backends.base.base import BaseDatabaseWrapper
from django.db.models import Q, QuerySet, Subquery, Value
from django.db.models.lookups import Exact
from django.db.models.sql.compiler import SQLCompiler

_PAGE_SETTINGS = {
    "plan_cache_mode": "force_custom_plan",
    "jit": "off",  # subqueries that rarely run inflate the cost
    "enable_seqscan": "off",
    "enable_hashjoin": "off",
    "enable_mergejoin": "off",
}
_SET = "SELECT " + ", ".join(
    f"set_config('{name}', '{value}', true)" for name, value in _PAGE_SETTINGS.items()
)
_RESET = "; ".join(f"SET LOCAL {name} TO DEFAULT" for name in _PAGE_SETTINGS)


class PlannedOnce(str):
    """A statement that keeps one plan for all values, even inside `page_query_plan`."""

    __slots__ = ()


class _PlanCacheMode:
    """Switches the mode before a statement that needs the other one."""

    is_generic = False

    def __call__(
        self, execute: Callable[..., Any], sql: str, params: Any, many: bool, context: Any
    ) -> Any:
        if isinstance(sql, PlannedOnce) != self.is_generic:
            self.is_generic = not self.is_generic
            plan = "generic" if self.is_generic else "custom"
            execute(f"SET LOCAL plan_cache_mode = force_{plan}_plan", None, False, context)
        return execute(sql, params, many, context)


@contextmanager
def page_query_plan() -> Iterator[None]:
    """Tune the planner for queries that return one page of rows. The block must not write.

    This forces custom plans and index scans. With many conditions, PostgreSQL underestimates the
    number of matching rows, and would otherwise scan and sort the whole table.
    """
    if any(isinstance(wrapper, _PlanCacheMode) for wrapper in connection.execute_wrappers):
        yield
        return
    is_nested = connection.in_atomic_block
    with transaction.atomic(), connection.cursor() as cursor:
        cursor.execute(_SET)
        with connection.execute_wrapper(_PlanCacheMode()):
            yield
        # The settings must not last for an enclosing transaction. A rollback would end them too,
        # but psycopg then drops all of the connection's prepared statements.
        if is_nested:
            cursor.execute(_RESET)


def exists_per_row(rows: QuerySet[Any]) -> Q:
    """Return `Exists(rows)` in a form that PostgreSQL evaluates for one outer row at a time.

    It would turn `Exists` into a join or a hash of all `rows`, although a page needs only a few.
    The condition is NULL, not false, without a match: do not negate it.
    """
    return Q(Exact(Subquery(rows.order_by().values(is_match=Value(True))[:1]), True))


def sql_of(rows: QuerySet[Any, Any]) -> str:
    """Return a query's SQL with its values inlined, to embed in a statement with parameters.

    Cache the result for a large query: Django takes longer to compile it than PostgreSQL to run it.
    """
    sql, params = rows.query.sql_with_params()
    return _compose(sql, *params)


class Inline(Value):
    """A value that is quoted by the database's driver and written into the statement."""

    def as_sql(
        self, compiler: SQLCompiler, connection: BaseDatabaseWrapper
    ) -> tuple[str, tuple[str | int, ...]]:
        sql, params = super().as_sql(compiler, connection)
        return _compose_cached(sql, *params), ()


def _compose(sql: str, *params: object) -> str:
    operations: Any = connection.ops
    return str(operations.compose_sql(sql, params)).replace("%", "%%")


_compose_cached = lru_cache(maxsize=512, typed=True)(_compose)
