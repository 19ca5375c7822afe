"""Optimistic writes: commit a decision in one round trip, unless its inputs have changed.

A lost race writes nothing, and the caller decides again. See decision 0104.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Any, NamedTuple

from django.db import IntegrityError, OperationalError, models, transaction
from django.db.transaction import TransactionManagementError
from prometheus_client import Counter
from psycopg.errors import DeadlockDetected, SerializationFailure

from idempotency.models import IdempotencyRecord
from idempotency.rows import Rows, StaleRow, WrittenOutsideTransaction, run_write, version_of
from idempotency.statements import GuardShape, call

KEY_CONSTRAINT = "one_record_per_key_and_generation"
CHANGED = "changed"  # the reason after which a new read may succeed without locks

LOCKING_PATH = Counter(
    "sarvex_locking_path_total",
    "Charges that were accepted or settled under locks, instead of by one statement.",
    ["phase", "reason"],
)


class NeedsLocks(Exception):
    """The attempt without locks wrote nothing: repeat it in a transaction.

    `docs/reference/metrics.md` lists the reasons.
    """

    def __init__(self, reason: str = "query") -> None:
        super().__init__(reason)
        self.reason = reason


class Guard(NamedTuple):
    """The rows that a decision depends on.

    The `locked` and `read` rows must still have their versions. `locked` ones are locked in this
    order, and must not be locked by another transaction. No row may match an entry of `absent`.

    `first` must still have its version too. Concurrent requests share it, so its lock is waited
    for, before anything else.
    """

    locked: Sequence[models.Model]
    read: Sequence[models.Model] = ()
    absent: Sequence[Absence] = ()
    first: models.Model | None = None


class Check:
    """A call of a volatile database function that returns a boolean.

    It replaces a read that concurrent requests often invalidate, such as a sum under a lock.
    """

    def __init__(self, function: str, *arguments: str | int | Sequence[object] | None) -> None:
        self.function = function
        self.arguments = [_as_text(argument) for argument in arguments]

    def defer(self) -> bool:
        """Inside `without_queries`, add this check to the guarded statement and return True."""
        return _defer(self)

    def run(self) -> bool:
        return bool(call(self.function, self.arguments))


class Absence(NamedTuple):
    """No row has these values, where None means null. A row committed during a wait is missed."""

    model: type[models.Model]
    match: Mapping[str, str | None]

    def defer(self) -> bool:
        """Inside `without_queries`, add this to the guarded statement and return True."""
        return _defer(self)


_deferred: ContextVar[list[Check | Absence] | None] = ContextVar("deferred_checks", default=None)


def _defer(condition: Check | Absence) -> bool:
    conditions = _deferred.get()
    if conditions is not None:
        conditions.append(condition)
    return conditions is not None


def _as_text(value: str | int | Sequence[object] | None) -> str | None:
    """Typed parameters would give each size of integer a prepared statement of its own."""
    if value is None or isinstance(value, str | int):
        return None if value is None else str(value)
    items = (str(item).replace("\\", "\\\\").replace('"', '\\"') for item in value)
    return "{" + ",".join(f'"{item}"' for item in items) + "}"


@contextmanager
def without_queries() -> Iterator[None]:
    """Raise `NeedsLocks` if the block uses the database, since no guard would cover the result."""
    transaction.get_connection().ensure_connection()  # taking one can make a query
    token = _deferred.set([])
    try:
        with transaction.get_connection().execute_wrapper(_reject_query):
            yield
    except (TransactionManagementError, WrittenOutsideTransaction) as error:
        raise NeedsLocks from error
    finally:
        _deferred.reset(token)


def _reject_query(
    execute: Callable[..., Any], sql: str, parameters: Any, many: bool, context: dict[str, Any]
) -> Any:
    if not context.get("is_guarded"):
        raise NeedsLocks
    return execute(sql, parameters, many, context)


def write_guarded(rows: Rows, guard: Guard, *, new_key: IdempotencyRecord | None = None) -> None:
    """Write and commit the rows as `write` does, if the guard holds.

    `new_key` is inserted before the `locked` rows are locked, and a `ClaimedId` in the rows becomes
    its id. The deferred checks run last, in their order.

    Raises:
        NeedsLocks: nothing was written.
        OperationalError, InterfaceError: the rows may have been committed, or may be later.
    """
    versioned = [*guard.locked, *guard.read]
    first, deferred = [guard.first] if guard.first else [], _deferred.get() or ()
    checks = [each for each in deferred if isinstance(each, Check)]
    if transaction.get_connection().in_atomic_block or not all(map(version_of, first + versioned)):
        raise NeedsLocks
    values = _versions(versioned)
    absent = []
    for model, match in (*guard.absent, *(each for each in deferred if isinstance(each, Absence))):
        compared = {name: value for name, value in match.items() if value is not None}
        absent.append((model, tuple(compared), tuple(n for n in match if n not in compared)))
        values += compared.values()
    for check in checks:
        values += check.arguments
    values += _versions(first)
    shape = GuardShape(
        locked=tuple(map(type, guard.locked)),
        read=tuple(map(type, guard.read)),
        absent=tuple(absent),
        key_constraint=KEY_CONSTRAINT if new_key else "",
        first=type(guard.first) if guard.first else None,
        checks=tuple((check.function, len(check.arguments)) for check in checks),
    )
    try:
        run_write([new_key, *rows] if new_key else rows, shape, values)
    except StaleRow as error:
        raise NeedsLocks(CHANGED) from error
    except IntegrityError as error:
        raise NeedsLocks("constraint") from error
    except OperationalError as error:
        if isinstance(error.__cause__, SerializationFailure | DeadlockDetected):
            raise NeedsLocks(CHANGED) from error
        raise


def _versions(rows: Sequence[models.Model]) -> list[str | None]:
    return [value for row in rows for value in (str(row.pk), version_of(row))]
