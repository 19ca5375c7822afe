"""Read with queries that Django compiles once per process, and PostgreSQL plans once.

Use this only for a measured gain. On nearly empty tables, a compiled query took 0.1-0.6 ms of
Python's CPU time, and the ORM 0.7-26 ms (medians of 21 calls, 2 GHz Xeon). One plan serves every
value, so the best index must be the same for all merchants and all of a list's filters.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Hashable, Iterator, Sequence
from functools import lru_cache
from typing import Any

import orjson
from django.contrib.postgres.fields import ArrayField
from django.db import DEFAULT_DB_ALIAS, models
from django.db.models.base import ModelState
from django.db.models.functions import Cast
from django_fsm import ConcurrentTransitionMixin

from idempotency.rows import track_changes
from idempotency.statements import fetch_all
from orders.base.inline import PlannedOnce, sql_of

Query = Callable[..., models.QuerySet[Any, Any]]


def time_parameter(name: str) -> Any:
    """Return the placeholder for a datetime."""
    return Cast(models.Value(f":{name}"), models.DateTimeField())


def ids_parameter(name: str) -> Any:
    """Return the placeholder for a list of strings."""
    return Cast(models.Value(f":{name}"), ArrayField(models.TextField()))


def all_rows(query: Query, *constants: Hashable, **values: Any) -> list[tuple[Any, ...]]:
    """Return the rows of `query(*constants)`, with `values` bound to its ":name" placeholders.

    `query` is called once. It must not read the database or the clock, and no constant may be a
    user's text: pass those as `values`. JSON columns are returned as text.
    """
    return fetch(_compile(query, *constants), values)


def one_row(query: Query, **values: Any) -> Iterator[Any] | None:
    """Return the first of `all_rows`, for `next_object`, or None."""
    rows = all_rows(query, **values)
    return iter(rows[0]) if rows else None


def rows_of(
    query: Query, merchants: Sequence[str] | None, *constants: Hashable, **values: Any
) -> list[tuple[Any, ...]]:
    """Return `all_rows` of `query(merchants, *constants)`. None means all merchants."""
    if merchants is not None and not merchants:
        return []
    placeholders, ids = _merchant_parameters(merchants)
    return all_rows(query, placeholders, *constants, **values, **ids)


def count_of(
    query: Query, merchants: Sequence[str] | None, *constants: Hashable, limit: int, **values: Any
) -> int:
    """Count the rows that `rows_of` would return, up to a limit."""
    if merchants is not None and not merchants:
        return 0
    placeholders, ids = _merchant_parameters(merchants)
    rows = _compile(query, placeholders, *constants)
    statement = f"SELECT count(*) FROM (SELECT FROM ({rows}) AS found LIMIT {limit:d}) AS counted"  # noqa: S608
    return int(fetch(statement, values | ids)[0][0])


def fetch(statement: str, values: Any) -> list[tuple[Any, ...]]:
    """Return the rows of a statement whose plan does not depend on its values."""
    return fetch_all(PlannedOnce(statement), values)


def _merchant_parameters(merchants: Sequence[str] | None) -> tuple[Hashable, dict[str, str]]:
    ids = {f"merchant{number}": id_ for number, id_ in enumerate(merchants or ())}
    return tuple(f":{name}" for name in ids) or None, ids


@lru_cache(maxsize=256)
def _compile(query: Query, *constants: Hashable) -> str:
    return re.sub(r"':(\w+)'", r"%(\1)s", sql_of(query(*constants)))


def next_object[Row: models.Model](
    model: type[Row], values: Iterator[Any], *, defer: tuple[str, ...] = (), version: str = ""
) -> Row:
    """Build a model instance, consuming one value for each column that is not deferred.

    Skips `Model.__init__`, which costs several times as much as decoding the row.
    """
    names, json_names = _columns(model, defer)
    row = object.__new__(model)
    fields = vars(row)
    fields.update(zip(names, values, strict=False), _state=ModelState())
    for name in json_names:
        if fields[name] is not None:
            fields[name] = orjson.loads(fields[name])
    row._state.adding, row._state.db = False, DEFAULT_DB_ALIAS
    if isinstance(row, ConcurrentTransitionMixin):
        row._update_initial_state()
    return track_changes(row, version)


def column_list(model: type[models.Model], alias: str, *, defer: tuple[str, ...] = ()) -> str:
    """Return the SQL that selects the values for `next_object`."""
    fields = model._meta.concrete_fields
    return ", ".join(f"{alias}.{field.column}" for field in fields if field.attname not in defer)


@lru_cache
def _columns(model: type[models.Model], defer: tuple[str, ...]) -> tuple[list[str], list[str]]:
    """Return a model's attribute names, and those of its JSON fields."""
    fields = [field for field in model._meta.concrete_fields if field.attname not in defer]
    converted = [field for field in fields if hasattr(field, "from_db_value")]
    assert all(type(field) is models.JSONField for field in converted), "only JSON is decoded"
    return [field.attname for field in fields], [field.attname for field in converted]
