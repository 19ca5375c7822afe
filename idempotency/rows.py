"""Write every row of one phase with one statement: all of them, or none.

A phase makes and changes rows of several tables. One by one they cost a round trip each, and what
Django compiles for them takes longer than PostgreSQL needs to carry it out. So the statement is
spelt once for each combination of rows, and given their values.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Iterable, Iterator
from datetime import datetime, timedelta
from functools import lru_cache
from typing import Any, NamedTuple, TypeVar

import orjson
import psycopg
from django.db import models, transaction
from django.db.models.expressions import DatabaseDefault
from django_fsm import FSMField

from idempotency.models import OutboxEvent
from idempotency.nudges import nudge_later

Row = TypeVar("Row", bound=models.Model)
# What one phase has made and changed.
Rows = list[models.Model]

# Where a row keeps what it was when it was read.
_AS_READ = "_as_read"


class WrittenOutsideTransaction(Exception):
    """What tells of a fact was written apart from the fact."""


class RowLost(Exception):
    """A row was not any more as it had been read, so nothing was written."""


class _Later(NamedTuple):
    """The database's time when the row is written, and so much after it."""

    after: timedelta


def later(after: timedelta = timedelta(0)) -> Any:
    """Return, for a column, the database's time when its row is written, and so much after it.

    The row has the time itself once it is written.
    """
    return _Later(after)


class _Deferred(NamedTuple):
    build: Callable[[], dict[str, Any]]


def deferred(build: Callable[[], dict[str, Any]]) -> Any:
    """Return an event payload that `write` builds, so that it shows the rows as they are saved."""
    return _Deferred(build)


class NotRead(Exception):
    """A row was to be changed that nobody has read and locked for it."""


# An attribute, and what spells its values; PostgreSQL reads text as what the column holds.
_Writer = tuple[str, Callable[[Any], str | None]]


class _Part(NamedTuple):
    """How a row is written, whatever its values: what a statement is spelt from."""

    model: type[models.Model]
    is_new: bool
    columns: tuple[str, ...]
    later: frozenset[str]


def remembered(row: Row) -> Row:
    """Return a row that was just read, which will know what has been changed of it.

    A value that is changed in its place, as a list is, does not count as changed: replace it.
    """
    row.__dict__[_AS_READ] = dict(row.__dict__)
    return row


def publish(events: Iterable[OutboxEvent]) -> None:
    """Add events to the outbox in the open transaction; see `write`."""
    write(events)


def write(rows: Iterable[models.Model]) -> None:
    """Insert the rows that are new and update what was changed of the others, each of them once.

    A row that is named several times is written once, as it is in the end. Where events that are
    due at once are among them, a worker is told as soon as the transaction is committed.

    Raises:
        WrittenOutsideTransaction: no transaction is open, so a fact and its event could part.
        RowLost: one has gone another way since it was read.
        NotRead: one is neither new nor `remembered`.
        IntegrityError: a rule of the database stands against one of them.
    """
    if not transaction.get_connection().in_atomic_block:
        raise WrittenOutsideTransaction("open the transaction of the fact first")
    each = {id(row): row for row in rows}.values()
    for row in each:
        if isinstance(row, OutboxEvent) and isinstance(row.payload, _Deferred):
            row.payload = row.payload.build()
    written = [(row, part) for row in each if (part := _part(row)).columns]
    if not written:
        return
    is_due = any(isinstance(row, OutboxEvent) and row.due_at == later() for row, _ in written)
    statement = _statement(tuple(part for _, part in written))
    count, *times = _execute(
        statement, [value for row, part in written for value in _values(row, part)]
    )
    if count != len(written):
        raise RowLost(f"{len(written) - count} of {len(written)} rows were not written")
    returned = iter(times)
    for row, part in written:
        for name in part.columns:
            if name in part.later:
                setattr(row, name, next(returned))
        row._state.adding = False
        remembered(row)
    if is_due:
        transaction.on_commit(nudge_later)


def _values(row: models.Model, part: _Part) -> Iterator[str | None]:
    """Yield what the statement is given for a row, as text."""
    given, guarded = _writers(part)
    now = row.__dict__
    for name, write_value in given:
        yield write_value(now[name])
    if guarded:
        before = _as_read(row)
        for name, write_value in guarded:
            yield write_value(before[name])


@lru_cache(maxsize=1024)
def _writers(part: _Part) -> tuple[tuple[_Writer, ...], tuple[_Writer, ...]]:
    """Return what spells the values that a row is given, and those that it must still have."""
    given = tuple(
        (name, _interval if name in part.later else _writer(part.model, name))
        for name in part.columns
    )
    guarded = () if part.is_new else _guard(part.model)
    return given, tuple((name, _writer(part.model, name)) for name in guarded)


def _part(row: models.Model) -> _Part:
    """Return how to write a row; without columns where nothing of it was changed."""
    model, is_new = type(row), row._state.adding
    names = _given(row) if is_new else _changed(row)
    by_database = frozenset(name for name in names if isinstance(row.__dict__[name], _Later))
    return _Part(model, is_new, names, by_database)


def _changed(row: models.Model) -> tuple[str, ...]:
    before, now = _as_read(row), row.__dict__
    return tuple([name for name in _attributes(type(row)) if now[name] != before[name]])


def _as_read(row: models.Model) -> dict[str, Any]:
    try:
        read: dict[str, Any] = row.__dict__[_AS_READ]
    except KeyError as error:
        raise NotRead(f"{row!r} was not locked to be changed") from error
    return read


@lru_cache
def _attributes(model: type[models.Model]) -> tuple[str, ...]:
    return tuple(str(field.attname) for field in model._meta.concrete_fields)


def _given(row: models.Model) -> tuple[str, ...]:
    """Return the attributes that a new row is given; the others are the database's to fill."""
    values, names, primary = row.__dict__, _attributes(type(row)), row._meta.pk.attname
    left = [
        name
        for name in _fillable(type(row))
        if isinstance(values[name], DatabaseDefault) or (name == primary and values[name] is None)
    ]
    return tuple(name for name in names if name not in left) if left else names


@lru_cache
def _fillable(model: type[models.Model]) -> tuple[str, ...]:
    """Return the attributes that the database can fill: the key, and those with a default there."""
    return tuple(
        str(field.attname)
        for field in model._meta.concrete_fields
        if field.primary_key or field.has_db_default()
    )


@lru_cache
def _guard(model: type[models.Model]) -> tuple[str, ...]:
    """Return what has to be as it was read for a row to be changed: its key, and its status."""
    fields = model._meta.concrete_fields
    return (
        str(model._meta.pk.attname),
        *(str(name.attname) for name in fields if isinstance(name, FSMField)),
    )


@lru_cache(maxsize=256)
def _statement(parts: tuple[_Part, ...]) -> str:
    """Spell the statement for a combination of rows.

    It returns how many rows were written, and the times that the database put in.
    """
    places = iter(range(1, 10_000))
    spelt = [_spelt(part, places) for part in parts]
    steps = ", ".join(f"w{number} AS ({name})" for number, name in enumerate(spelt))
    counted = " + ".join(
        f"(SELECT count(*) FROM w{number})"  # noqa: S608 (our own names)
        for number in range(len(parts))
    )
    times = [
        f"(SELECT {_column(part.model, name)} FROM w{number})"  # noqa: S608 (our own names)
        for number, part in enumerate(parts)
        for name in part.columns
        if name in part.later
    ]
    return f"WITH {steps} SELECT {', '.join([counted, *times])}"


def _spelt(part: _Part, places: Iterable[int]) -> str:
    place = iter(places)
    table, columns = part.model._meta.db_table, [_column(part.model, name) for name in part.columns]
    values = [
        f"statement_timestamp() + ${next(place)}::interval"
        if name in part.later
        else f"${next(place)}"
        for name in part.columns
    ]
    times = [_column(part.model, name) for name in part.columns if name in part.later]
    returned = ", ".join(times) or "1"
    if part.is_new:
        return (
            f"INSERT INTO {table} ({', '.join(columns)}) VALUES ({', '.join(values)})"  # noqa: S608
            f" RETURNING {returned}"
        )
    changes = ", ".join(f"{name} = {value}" for name, value in zip(columns, values, strict=True))
    where = " AND ".join(
        f"{_column(part.model, name)} = ${next(place)}" for name in _guard(part.model)
    )
    return f"UPDATE {table} SET {changes} WHERE {where} RETURNING {returned}"  # noqa: S608


def _column(model: type[models.Model], attribute: str) -> str:
    return str(_field(model, attribute).column)


@lru_cache(maxsize=1024)
def _field(model: type[models.Model], attribute: str) -> models.Field[Any, Any]:
    return next(name for name in model._meta.concrete_fields if name.attname == attribute)


def _writer(model: type[models.Model], attribute: str) -> Callable[[Any], str | None]:
    field = _field(model, attribute)
    if isinstance(field, models.JSONField):
        return lambda value: None if value is None else orjson.dumps(value).decode()
    if isinstance(field, models.BinaryField):
        return lambda value: None if value is None else f"\\x{bytes(value).hex()}"
    if isinstance(field, models.DateTimeField):
        return lambda value: None if value is None else _moment(value)
    return lambda value: None if value is None else str(value)


def _interval(value: _Later) -> str:
    return f"{value.after.total_seconds()} seconds"


def _moment(value: datetime) -> str:
    if value.tzinfo is None:
        raise ValueError("times have a time zone here")
    return value.isoformat()


def _execute(statement: str, values: list[str | None]) -> tuple[Any, ...]:
    """Ask as Django's cursor does, with its errors and its log, and without its placeholders."""
    connection = transaction.get_connection()
    connection.ensure_connection()
    began = time.monotonic()
    with connection.wrap_database_errors, psycopg.RawCursor(connection.connection) as cursor:
        row = cursor.execute(statement, values).fetchone()
    if connection.queries_logged:
        took = f"{time.monotonic() - began:.3f}"
        connection.queries_log.append({"sql": statement, "time": took})
    assert row is not None, "a SELECT without FROM has one row"
    return row
