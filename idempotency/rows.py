"""Write all rows of a transaction phase atomically, in one statement.

`docs/contributors/architecture.md` says when to use `write`, and when `save()`.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from copy import deepcopy
from datetime import timedelta
from functools import lru_cache
from operator import itemgetter
from typing import Any, NamedTuple

from django.db import models, transaction
from django.db.models.base import ModelState

from idempotency.models import OutboxEvent
from idempotency.statements import (
    GuardShape,
    RowWrite,
    WriteTime,
    fetch_row,
    identity,
    layout,
    statement,
)
from idempotency.wake_ups import is_for_workers, wake_senders, wake_workers
from idempotency.write_marks import mark_on_commit

# The rows that one phase has created or changed.
Rows = list[models.Model]

# The attributes that hold a row's values and version (`xmin`) as last read or written.
_AS_READ, _VERSION = "_as_read", "_row_version"
_NOT_LOADED = object()
# The tests turn this on. It copies every JSON value, which is too slow for a purchase.
DETECT_CHANGES_IN_PLACE = False
_JSON_AS_READ = "_json_as_read"


class WrittenOutsideTransaction(Exception):
    """Rows were written outside the transaction of the change that they record."""


class StaleRow(Exception):
    """A row has changed since it was read, so nothing is committed."""


class UntrackedRow(Exception):
    """An update was attempted on a row that was not read and locked first."""


class ChangedInPlace(Exception):
    """A JSON field was changed without assigning a new value, so the change would be lost."""


def write_time(after: timedelta = timedelta(0)) -> Any:
    """Return a column placeholder for the database time of the write, plus `after`.

    Writing the row replaces the placeholder with the actual time.
    """
    return WriteTime(after)


class _Deferred(NamedTuple):
    build: Callable[[], dict[str, Any]]


def deferred(build: Callable[[], dict[str, Any]]) -> Any:
    """Return an event payload that `write` builds, so that it shows the rows as they are saved."""
    return _Deferred(build)


def track_changes[Row: models.Model](row: Row, version: str = "") -> Row:
    """Start tracking changes to a row that was just read, and return the row.

    In-place changes, such as appending to a list, are not written: assign a new value.
    """
    values = row.__dict__
    values.pop(_AS_READ, None)
    values[_VERSION] = version
    if DETECT_CHANGES_IN_PLACE:
        names, _ = _attributes(type(row))
        mutable = {
            name: values[name] for name in names if isinstance(values.get(name), dict | list)
        }
        values[_JSON_AS_READ] = deepcopy(mutable)
    values[_AS_READ] = dict(values)
    return row


def version_of(row: models.Model) -> str:
    """Return the row's `xmin` when it was last read or written; empty if that is not known."""
    version: str = row.__dict__.get(_VERSION, "")
    return version


def as_saved[Row: models.Model](row: Row) -> Row:
    """Return a copy of a row as it was last read or written, without its related objects."""
    saved = _as_read(row)
    copy = object.__new__(type(row))
    copy.__dict__.update(saved, _as_read=saved, _state=ModelState())
    copy._state.adding, copy._state.db = False, row._state.db
    return copy


def write(rows: Iterable[models.Model]) -> None:
    """Insert the new rows and update the changed columns of the others.

    A row that is listed several times is written once, in its final state. If the rows include
    events that are due immediately, a worker is woken after the commit.

    Raises:
        WrittenOutsideTransaction: no transaction is open, so a change could commit without its
            event.
        StaleRow: a row's status has changed since it was read, or the row is gone.
        UntrackedRow: a row is neither new nor tracked by `track_changes`.
        IntegrityError: a row violates a constraint.
    """
    if not transaction.get_connection().in_atomic_block:
        raise WrittenOutsideTransaction("write rows in their change's transaction")
    run_write(rows)


def run_write(
    rows: Iterable[models.Model],
    guard: GuardShape | None = None,
    guard_values: Sequence[str | None] = (),
) -> None:
    """Run the statement of `write` or of `idempotency.guarded.write_guarded`."""
    written: list[tuple[models.Model, RowWrite]] = []
    parameters: list[str | None] = []
    due_topics = []
    for row in {id(row): row for row in rows}.values():
        if isinstance(row, OutboxEvent):
            if isinstance(row.payload, _Deferred):
                row.payload = row.payload.build()
            if row.due_at == write_time():
                due_topics.append(row.topic)
        names, values = _to_write(row)
        if names:
            plan = layout(type(row), row._state.adding, names, tuple(map(type, values)))
            written.append((row, plan.part))
            parameters += plan.parameters(values)
    if not written:
        return
    sql = statement(tuple([part for _, part in written]), guard)
    count, version, *results = fetch_row(
        sql, [*parameters, *guard_values], is_guarded=guard is not None
    )
    if count != len(written):
        raise StaleRow(f"{len(written) - count} of {len(written)} rows were not written")
    if guard and guard.key_constraint:
        written[0][0].pk = results.pop()
    returned = iter(results)
    for row, part in written:
        row.__dict__.update(zip(part.returned, returned, strict=False))
        row._state.adding = False
        track_changes(row, version)
    mark_on_commit(row for row, _ in written)
    _wake(due_topics)


def _wake(topics: list[str]) -> None:
    if any(map(is_for_workers, topics)):
        transaction.on_commit(wake_workers)
    if not all(map(is_for_workers, topics)):
        wake_senders()


def _to_write(row: models.Model) -> tuple[tuple[str, ...], list[Any]]:
    """Return the attributes to write and their values. An update's values end with `identity`."""
    model, current = type(row), row.__dict__
    names, get_all = _attributes(model)
    if row._state.adding:
        return names, list(get_all(current))
    before = _as_read(row)
    changed = [
        name for name in names if name in current and current[name] != before.get(name, _NOT_LOADED)
    ]
    for name, original in current.get(_JSON_AS_READ, {}).items():
        if name not in changed and current.get(name, original) != original:
            raise ChangedInPlace(f"Assign a new value to {model.__name__}.{name}.")
    return tuple(changed), [*map(current.get, changed), *map(before.get, identity(model))]


def _as_read(row: models.Model) -> dict[str, Any]:
    try:
        saved: dict[str, Any] = row.__dict__[_AS_READ]
    except KeyError as error:
        raise UntrackedRow(f"{row!r} was not locked for update") from error
    return saved


@lru_cache
def _attributes(model: type[models.Model]) -> tuple[tuple[str, ...], itemgetter[Any]]:
    names = tuple(str(field.attname) for field in model._meta.concrete_fields)
    return names, itemgetter(*names)
