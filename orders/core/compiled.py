"""Run queries that are compiled once per process.

The ORM takes longer to compile a purchase's queries than PostgreSQL takes to run them.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import lru_cache
from typing import Any, TypeVar

from django.db import DEFAULT_DB_ALIAS, connection, models
from django.db.models.base import ModelState
from django_fsm import ConcurrentTransitionMixin

from idempotency.rows import remembered

Row = TypeVar("Row", bound=models.Model)
Statement = tuple[str, tuple[Any, ...]]


def first_row(statement: Statement, replacements: dict[str, str]) -> Iterator[Any] | None:
    """Run a compiled statement with its placeholders replaced. Return the first row, or None."""
    rows = all_rows(statement, replacements)
    return iter(rows[0]) if rows else None


def all_rows(statement: Statement, replacements: dict[str, str]) -> list[tuple[Any, ...]]:
    """Like `first_row`, for every row. JSON values are text."""
    sql, parameters = statement
    with connection.cursor() as cursor:
        cursor.execute(sql, [replacements.get(parameter, parameter) for parameter in parameters])
        return cursor.fetchall()


def next_object(
    model: type[Row], values: Iterator[Any], *, defer: tuple[str, ...] = (), version: str = ""
) -> Row:
    """Build a model instance, consuming one value for each column that is not deferred.

    Skips `Model.__init__`, which costs several times as much as decoding the row.
    """
    names, converters = _columns(model, defer)
    row = object.__new__(model)
    fields = vars(row)
    fields.update(zip(names, values, strict=False), _state=ModelState())
    for name, converter in converters:
        fields[name] = converter(fields[name], None, connection)
    row._state.adding, row._state.db = False, DEFAULT_DB_ALIAS
    if isinstance(row, ConcurrentTransitionMixin):
        row._update_initial_state()
    return remembered(row, version)


def column_list(model: type[models.Model], alias: str, *, defer: tuple[str, ...] = ()) -> str:
    """Return the SQL that selects the values for `next_object`."""
    fields = model._meta.concrete_fields
    return ", ".join(f"{alias}.{field.column}" for field in fields if field.attname not in defer)


@lru_cache
def _columns(
    model: type[models.Model], defer: tuple[str, ...]
) -> tuple[list[str], list[tuple[str, Any]]]:
    """Return a model's attribute names, and the converters of fields that need one."""
    fields = [field for field in model._meta.concrete_fields if field.attname not in defer]
    converters = [
        (field.attname, field.from_db_value) for field in fields if hasattr(field, "from_db_value")
    ]
    return [field.attname for field in fields], converters
