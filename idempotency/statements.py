"""Build and run the SQL that writes several rows in one statement.

Django takes longer to compile such writes than PostgreSQL takes to run them, so each statement is
built once per combination of rows. All table and column names come from models.
"""
# ruff: noqa: S608

from __future__ import annotations

import json
import time
from collections.abc import Callable, Iterator, Sequence
from datetime import datetime, timedelta
from functools import lru_cache, partial
from itertools import count, islice
from typing import Any, NamedTuple

import orjson
from django.db import models, transaction
from django.db.models.expressions import DatabaseDefault
from django_fsm import FSMField

Model = type[models.Model]


class WriteTime(NamedTuple):
    """The database's time of the write, plus an interval."""

    after: timedelta


class FunctionCall(NamedTuple):
    """The result of a database function with one text argument. Each subclass sets `function`."""

    argument: str


class ClaimedId:
    """The id of the key that the same statement inserts."""


class RowWrite(NamedTuple):
    """One row's INSERT or UPDATE, without its values. `returned` are computed by the database."""

    model: Model
    is_new: bool
    columns: tuple[str, ...]
    deferred: frozenset[str]
    called: tuple[tuple[str, str], ...]  # an attribute and its function
    returned: tuple[str, ...]


class Layout(NamedTuple):
    """How to turn a row's values into parameters: which to pass, and which to encode as text."""

    part: RowWrite
    passed: tuple[int, ...]
    encoders: tuple[tuple[int, Callable[[Any], str]], ...]

    def parameters(self, values: list[Any]) -> list[Any]:
        for index, encode in self.encoders:
            values[index] = encode(values[index])
        return values if len(values) == len(self.passed) else [values[i] for i in self.passed]


class GuardShape(NamedTuple):
    """A guard without its values. `absent` has a model, its compared and its null columns."""

    locked: tuple[Model, ...]
    read: tuple[Model, ...]
    absent: tuple[tuple[Model, tuple[str, ...], tuple[str, ...]], ...]
    # The first part inserts a key, and does nothing if this constraint is violated.
    key_constraint: str
    # Locked before the key, and waited for.
    first: Model | None = None
    # Functions that must return true once the rows are locked, and their numbers of arguments.
    checks: tuple[tuple[str, int], ...] = ()


@lru_cache(maxsize=2048)
def layout(model: Model, is_new: bool, names: tuple[str, ...], types: tuple[type, ...]) -> Layout:
    """Return the layout for values of these types. An update's values end with `identity`."""
    primary = model._meta.pk.attname
    omitted = {
        name
        for name, kind in zip(names, types, strict=False)
        if is_new and (kind is DatabaseDefault or (name == primary and kind is type(None)))
    }
    kinds = {name: kind for name, kind in zip(names, types, strict=False) if name not in omitted}
    called = {
        name: vars(kind)["function"]
        for name, kind in kinds.items()
        if issubclass(kind, FunctionCall)
    }
    part = RowWrite(
        model=model,
        is_new=is_new,
        columns=tuple(kinds),
        deferred=frozenset(name for name, kind in kinds.items() if kind is WriteTime),
        called=tuple(called.items()),
        returned=tuple(
            name
            for name, kind in kinds.items()
            if issubclass(kind, (WriteTime, FunctionCall, ClaimedId))
        ),
    )
    passed = [
        (index, _encoder(_field(model, name), kind))
        for index, (name, kind) in enumerate(
            zip(names if is_new else names + identity(model), types, strict=True)
        )
        if name not in omitted and kind is not ClaimedId
    ]
    return Layout(
        part=part,
        passed=tuple(index for index, _ in passed),
        encoders=tuple((index, encode) for index, encode in passed if encode),
    )


@lru_cache
def identity(model: Model) -> tuple[str, ...]:
    """Return the attributes that an UPDATE compares: the primary key and the status."""
    statuses = (field for field in model._meta.concrete_fields if isinstance(field, FSMField))
    return tuple(str(field.attname) for field in (model._meta.pk, *statuses))


@lru_cache(maxsize=256)
def statement(parts: tuple[RowWrite, ...], guard: GuardShape | None = None) -> str:
    """Return the SQL. Its parameters are those of the parts, then those of the guard.

    It returns the number of rows written, their new version, each part's `returned` columns, and
    the id of a new key. With a guard it commits by itself, so it fails if it writes only some rows.
    """
    placeholders = (f"${number}" for number in count(1))
    claims_key = bool(guard and guard.key_constraint)
    first = guard.first if guard else None
    ctes = []
    for number, part in enumerate(parts):
        if guard and claims_key and not number:
            conflict = f" ON CONFLICT ON CONSTRAINT {guard.key_constraint} DO NOTHING"
            sql = f"{_write(part, placeholders, after='first' if first else '')}{conflict}"
            sql += " RETURNING id,"
        else:
            sql = f"{_write(part, placeholders, after='guard' if guard else '')} RETURNING"
        returned = ", ".join(["xmin AS version", *_columns(part.model, part.returned)])
        ctes.append(f"w{number} AS ({sql} {returned})")
    # Each part writes at most one row. An aggregate for each would take longer to set up.
    versions = ", ".join(f"(SELECT version FROM w{number})" for number in range(len(parts)))
    written = f"cardinality(array_remove(ARRAY[{versions}], NULL))"
    if guard:
        ctes.insert(int(claims_key), _guard(guard, placeholders))
        if first:
            ctes.insert(0, _first(first, placeholders))
        written = f"CASE {written} WHEN {len(parts)} THEN {len(parts)} WHEN 0 THEN 0"
        written += " ELSE fail_partial_write() END"
    results = [
        f"(SELECT {column} FROM w{number})"
        for number, part in enumerate(parts)
        for column in _columns(part.model, part.returned)
    ]
    if claims_key:
        results.append("(SELECT id FROM w0)")
    selected = ", ".join([written, "(SELECT version::text FROM w0)", *results])
    return f"WITH {', '.join(ctes)} SELECT {selected}"


def _write(part: RowWrite, placeholders: Iterator[str], *, after: str) -> str:
    """With `after`, the row is written only if that query of the statement has a row."""
    table, columns = part.model._meta.db_table, _columns(part.model, part.columns)
    values = [_value(part, name, placeholders) for name in part.columns]
    if part.is_new:
        listed = ", ".join(values)
        source = f"SELECT {listed} FROM {after}" if after else f"VALUES ({listed})"
        return f"INSERT INTO {table} ({', '.join(columns)}) {source}"
    changes = ", ".join(f"{name} = {value}" for name, value in zip(columns, values, strict=True))
    where = [
        f"{column} = {next(placeholders)}" for column in _columns(part.model, identity(part.model))
    ]
    if after:
        where.append(f"EXISTS (SELECT FROM {after})")
    return f"UPDATE {table} SET {changes} WHERE {' AND '.join(where)}"


def _value(part: RowWrite, name: str, placeholders: Iterator[str]) -> str:
    if name in part.deferred:
        return f"statement_timestamp() + {next(placeholders)}::interval"
    if function := dict(part.called).get(name):
        return f"{function}({next(placeholders)})"
    return "(SELECT id FROM w0)" if name in part.returned else next(placeholders)


def _guard(guard: GuardShape, placeholders: Iterator[str]) -> str:
    """Return the query `guard`, which has one row if the guard holds.

    It does not wait for `locked` rows: one that another transaction has locked is probably about to
    change. A false check fails the statement, because it may have changed rows.
    """
    tables = ["w0"] if guard.key_constraint else ["first"] if guard.first else []
    where = []
    for number, model in enumerate((*guard.locked, *guard.read)):
        tables.append(f"{model._meta.db_table} AS g{number}")
        where.append(f"g{number}.{model._meta.pk.column} = {next(placeholders)}")
        where.append(f"g{number}.xmin = {next(placeholders)}::xid")
    for model, compared, null in guard.absent:
        conditions = [f"a.{column} = {next(placeholders)}" for column in _columns(model, compared)]
        conditions += [f"a.{column} IS NULL" for column in _columns(model, null)]
        subquery = f"SELECT FROM {model._meta.db_table} AS a WHERE {' AND '.join(conditions)}"
        where.append(f"NOT EXISTS ({subquery})")
    locked = ", ".join(f"g{number}" for number in range(len(guard.locked)))
    query = (
        f"SELECT FROM {', '.join(tables)} WHERE {' AND '.join(where)}"
        f" FOR NO KEY UPDATE OF {locked} SKIP LOCKED"
    )
    if not guard.checks:
        return f"guard AS MATERIALIZED ({query})"
    calls = " AND ".join(_call(name, count, placeholders) for name, count in guard.checks)
    checked = f"SELECT CASE WHEN {calls} THEN 0 ELSE fail_partial_write() END FROM locked"
    return f"locked AS MATERIALIZED ({query}), guard AS MATERIALIZED ({checked})"


def _first(model: Model, placeholders: Iterator[str]) -> str:
    """PostgreSQL compares the version again after it has waited for the lock."""
    return (
        f"first AS MATERIALIZED (SELECT FROM {model._meta.db_table}"
        f" WHERE {model._meta.pk.column} = {next(placeholders)}"
        f" AND xmin = {next(placeholders)}::xid FOR NO KEY UPDATE)"
    )


def _call(function: str, arguments: int, placeholders: Iterator[str]) -> str:
    return f"{function}({', '.join(islice(placeholders, arguments))})"


def call(function: str, arguments: Sequence[str | None]) -> Any:
    """Return the result of a database function."""
    placeholders = (f"${number}" for number in count(1))
    return fetch_row(f"SELECT {_call(function, len(arguments), placeholders)}", arguments)[0]


def _columns(model: Model, attributes: Sequence[str]) -> list[str]:
    return [str(_field(model, attribute).column) for attribute in attributes]


def _field(model: Model, attribute: str) -> models.Field[Any, Any]:
    return next(field for field in model._meta.concrete_fields if field.attname == attribute)


def _encoder(field: models.Field[Any, Any], kind: type) -> Callable[[Any], str] | None:
    """Return a function that encodes a value as PostgreSQL input text, or None if not needed."""
    if kind is type(None):
        return None
    if kind is WriteTime:
        return lambda value: f"{value.after.total_seconds()} seconds"
    if issubclass(kind, FunctionCall):
        return lambda value: value.argument
    if isinstance(field, models.JSONField):
        return lambda value: orjson.dumps(value).decode()
    if isinstance(field, models.BinaryField):
        return _input_text
    if isinstance(field, models.DateTimeField):
        return _encode_datetime
    if isinstance(field, models.DurationField):
        return lambda value: f"{value.total_seconds()} seconds"
    return None if kind is str else str


def _input_text(value: object) -> str:
    return f"\\x{value.hex()}" if isinstance(value, bytes | bytearray | memoryview) else str(value)


def _encode_datetime(value: datetime) -> str:
    if value.tzinfo is None:
        raise ValueError("datetimes must have a time zone")
    return value.isoformat()


def update_rows(model: Model, rows: Sequence[dict[str, Any]]) -> int:
    """Save rows that have the same columns, among them the primary key; return how many exist.

    This takes one statement. `bulk_update` is slower than a query for each row.
    """
    table, key = model._meta.db_table, model._meta.pk.column
    assignments = ", ".join(f'"{name}" = given."{name}"' for name in rows[0] if name != key)
    with transaction.get_connection().cursor() as cursor:
        cursor.execute(
            f"UPDATE {table} AS stored SET {assignments}"
            f" FROM json_populate_recordset(NULL::{table}, %s::text::json) AS given"
            f" WHERE stored.{key} = given.{key}",
            [json.dumps(rows, default=_input_text)],
        )
        return int(cursor.rowcount)


def fetch_all(sql: str, parameters: Any) -> list[Any]:
    """Return the rows of a statement with Django's `%s` or `%(name)s` placeholders."""
    with transaction.get_connection().cursor() as cursor:
        cursor.execute(sql, parameters)
        return list(cursor.fetchall())


def fetch_row(
    sql: str, parameters: Sequence[str | None], *, is_guarded: bool = False
) -> tuple[Any, ...]:
    """Run a statement with `$1` placeholders; `()` without a row.

    It has Django's errors, query log and execute wrappers, whose context includes `is_guarded`.
    """
    connection: Any = transaction.get_connection()
    execute: Callable[..., tuple[Any, ...]] = _fetch_row
    for wrapper in reversed(connection.execute_wrappers):
        execute = partial(wrapper, execute)
    return execute(sql, parameters, False, {"connection": connection, "is_guarded": is_guarded})


def _fetch_row(
    sql: str, parameters: Sequence[str | None], _many: bool, context: dict[str, Any]
) -> tuple[Any, ...]:
    connection = context["connection"]
    started = time.monotonic()
    with connection.wrap_database_errors, connection.raw_cursor() as cursor:
        cursor.execute(sql, parameters)
        row = cursor.fetchone() if cursor.rowcount > 0 else None  # a wrapper may send a SET
    if connection.queries_logged:
        duration = f"{time.monotonic() - started:.3f}"
        connection.queries_log.append({"sql": sql, "time": duration})
    return row or ()
