"""Run queries that are compiled once per process.

The ORM takes longer to compile a purchase's queries than PostgreSQL takes to run them.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import lru_cache
from itertools import islice
from typing import Any, TypeVar

from django.db import connection, models

from idempotency.rows import remembered

Row = TypeVar("Row", bound=models.Model)
Statement = tuple[str, tuple[Any, ...]]


def first_row(statement: Statement, replacements: dict[str, str]) -> Iterator[Any] | None:
    """Ask with the given values in place of the names that the statement was compiled with."""
    sql, parameters = statement
    with connection.cursor() as cursor:
        cursor.execute(sql, [replacements.get(parameter, parameter) for parameter in parameters])
        row = cursor.fetchone()
    return None if row is None else iter(row)


def next_object(model: type[Row], values: Iterator[Any]) -> Row:
    """Return an object made of as many values as its model has columns."""
    names, readers = _columns(model)
    row = list(islice(values, len(names)))
    for index, reader in readers:
        row[index] = reader(row[index], None, connection)
    return remembered(model.from_db(connection.alias, names, row))


@lru_cache
def _columns(model: type[models.Model]) -> tuple[list[str], list[tuple[int, Any]]]:
    """Return a model's attributes, and what reads the values that are not taken as they come."""
    fields = model._meta.concrete_fields
    readers = [
        (place, field.from_db_value)
        for place, field in enumerate(fields)
        if hasattr(field, "from_db_value")
    ]
    return [field.attname for field in fields], readers
