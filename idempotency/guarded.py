"""Optimistic writes: commit a decision in one round trip, unless its inputs have changed.

A lost race writes nothing, and the caller decides again under locks. See decision 0104.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from typing import Any, NamedTuple, NoReturn

from django.db import IntegrityError, OperationalError, models, transaction
from django.db.transaction import TransactionManagementError
from psycopg.errors import DeadlockDetected, SerializationFailure

from idempotency.models import IdempotencyRecord
from idempotency.rows import RowLost, Rows, WrittenOutsideTransaction, run_write, version_of
from idempotency.statements import GuardShape

KEY_CONSTRAINT = "one_record_per_key_and_generation"


class NeedsLocks(Exception):
    """The attempt without locks wrote nothing: repeat it in a transaction."""


class Guard(NamedTuple):
    """Everything that a decision has read.

    The `locked` and `read` rows must still have their versions. `locked` ones are locked in this
    order, and must not be locked by another transaction. No row may match an entry of `absent`.
    """

    locked: Sequence[models.Model]
    read: Sequence[models.Model] = ()
    absent: Sequence[tuple[type[models.Model], Mapping[str, str | None]]] = ()


@contextmanager
def without_queries() -> Iterator[None]:
    """Raise `NeedsLocks` if the block uses the database, since no guard would cover the result."""
    try:
        with transaction.get_connection().execute_wrapper(_reject_query):
            yield
    except (TransactionManagementError, WrittenOutsideTransaction) as error:
        raise NeedsLocks from error


def _reject_query(*_: Any) -> NoReturn:
    raise NeedsLocks


def write_guarded(rows: Rows, guard: Guard, *, new_key: IdempotencyRecord | None = None) -> None:
    """Write and commit the rows as `write` does, if the guard holds.

    `new_key` is inserted before any row is locked, and a `ClaimedId` in the rows becomes its id.

    Raises:
        NeedsLocks: nothing was written.
        OperationalError, InterfaceError: the rows may have been committed, or may be later.
    """
    versioned = [*guard.locked, *guard.read]
    if transaction.get_connection().in_atomic_block or not all(map(version_of, versioned)):
        raise NeedsLocks
    values = [value for row in versioned for value in (str(row.pk), version_of(row))]
    absent = []
    for model, match in guard.absent:
        compared = {name: value for name, value in match.items() if value is not None}
        absent.append((model, tuple(compared), tuple(n for n in match if n not in compared)))
        values += compared.values()
    shape = GuardShape(
        locked=tuple(map(type, guard.locked)),
        read=tuple(map(type, guard.read)),
        absent=tuple(absent),
        key_constraint=KEY_CONSTRAINT if new_key else "",
    )
    try:
        run_write([new_key, *rows] if new_key else rows, shape, values)
    except (RowLost, IntegrityError) as error:
        raise NeedsLocks from error
    except OperationalError as error:
        if isinstance(error.__cause__, SerializationFailure | DeadlockDetected):
            raise NeedsLocks from error
        raise
