"""Notice that the database has lost commits, and pause payments before anything else uses it.

Only proof counts: a marked write that is missing, or an operation of this installation that only
its provider has. Marks belong to a *history*, and each pause starts a new one. So a loss pauses
once, and a restored copy never adds marks that the original would lack. See decision 0084.
"""

from __future__ import annotations

import time
from collections.abc import Callable
from datetime import UTC, datetime
from typing import Any, NamedTuple
from weakref import WeakSet

import structlog
from django.conf import settings
from django.db import InterfaceError, OperationalError, ProgrammingError, connection, transaction
from django.db.backends.signals import connection_created
from django.db.models import Min
from django.utils import timezone
from django.utils.crypto import salted_hmac
from psycopg.errors import UndefinedTable

from audit.models import MutationAttempt
from idempotency import timeline, write_marks
from orders.clock import Stopwatch
from orders.core import locks
from orders.core.restore_pause import close_merchants, closed_merchants
from orders.models import LostPeriod, Merchant, Operation
from orders.models.operation_ids import creation_time, is_from_this_installation
from orders.models.orphan_charges import MAX_CLOCK_SKEW

log = structlog.get_logger(__name__)

ACTOR = "system:lost-commits"
COMMAND = "sarvex after_restore"
# A standby returns no row: it is expected to lag, and cannot sell.
_SERVER = f"""
SELECT {timeline.EXPRESSION},
    concat_ws(' ', pg_postmaster_start_time(), pg_relation_filepath('audit_mutationattempt')),
    extract(epoch FROM coalesce(
        (SELECT until FROM orders_lostperiod ORDER BY id DESC LIMIT 1),
        (SELECT min(created_at) FROM orders_merchant)
    ))::text
WHERE NOT pg_is_in_recovery()
"""  # noqa: S608 (no user input)


class Server(NamedTuple):
    """Commits can only be lost if one of these changes, or the connection does."""

    timeline: str
    storage: str
    epoch: str | None

    @classmethod
    def read(cls) -> Server | None:
        """Return None for a standby, and for a database that lacks its migrations."""
        try:
            with connection.cursor() as cursor:
                cursor.execute(_SERVER)
                return cls(*row) if (row := cursor.fetchone()) else None
        except ProgrammingError as error:
            if isinstance(error.__cause__, UndefinedTable):
                return None
            raise

    @property
    def history(self) -> str:
        name = f"{settings.SARVEX_URL} {self.epoch}"
        return salted_hmac(__name__, name, algorithm="sha256").hexdigest()[:32]


class _Watch:
    """What this process has checked. Threads may repeat a check, so nothing is locked."""

    is_on = False
    server: Server | None = None  # it had every marked write
    connections: WeakSet[Any] = WeakSet()
    fresh_until = compared_at = 0.0  # on the monotonic clock


def watch() -> None:
    """Make this process mark its money writes, and check the database before it uses it."""
    _Watch.is_on = True
    connection_created.connect(_on_connect)


def _on_connect(**_: Any) -> None:
    """Django calls this whenever a request or a task takes a connection from the pool."""
    try:
        _check_if_due()
    except BaseException:
        connection.close()
        raise


def _check_if_due() -> bool:
    """Return whether the database is the primary.

    Usually this makes no query. Every few seconds it makes one, in place of the replay cache's.
    """
    began, is_known = time.monotonic(), connection.connection in _Watch.connections
    if is_known and began < _Watch.fresh_until:
        return True
    if (server := Server.read()) is None:
        _Watch.connections.discard(connection.connection)
        return False
    timeline.remember(server.timeline, read_at=began)
    if not is_known or server != _Watch.server:
        lost_at, has_all_marks = first_lost_write(server)
        if lost_at:
            _pause_for_mark(lost_at, server)
            return _check_if_due()
        _Watch.server, _Watch.compared_at = server if has_all_marks else None, time.monotonic()
        write_marks.history, write_marks.may_trim = server.history, has_all_marks
    _Watch.connections.add(connection.connection)
    _Watch.fresh_until = began + timeline.CACHE_TTL
    return True


def check() -> bool:
    """Check a connection that is held for long. False if the database cannot be checked yet."""
    if not _Watch.is_on:
        return True
    connection.ensure_connection()
    return _check_if_due()


def allows_sending(operation: Operation, *, begun_at: Stopwatch) -> bool:
    """Whether the database that accepted an operation was complete.

    A request can outlast a failover, as when a pooler holds its statement for the next server.
    """
    try:
        if not check():
            return False
        was_compared_since = time.monotonic() - _Watch.compared_at < begun_at.ago().total_seconds()
        return not (was_compared_since and closed_merchants().filter(id=operation.merchant_id))
    except OperationalError, InterfaceError:
        return False


def first_lost_write(server: Server) -> tuple[datetime | None, bool]:
    """Return the time of the oldest marked write that is missing, and whether Redis responded."""
    marks, is_complete = write_marks.read(server.history)
    entries = MutationAttempt.objects.filter(mutation_id__in=[name.split()[0] for name in marks])
    stored = {" ".join(entry) for entry in entries.values_list("mutation_id", "phase")}
    # An older entry may have been pruned.
    oldest = timezone.now() - settings.SARVEX_AUDIT_RETENTION + MAX_CLOCK_SKEW
    first = MutationAttempt.objects.order_by("id").values_list("recorded_at", flat=True)
    if marks.keys() - stored:  # also under a shorter retention, which covered the replay window
        never_pruned = timezone.now() - settings.SARVEX_REPLAY_WINDOW
        oldest = max(oldest, min(first.first() or never_pruned, never_pruned))
    times = (datetime.fromtimestamp(marks[name], UTC) for name in marks.keys() - stored)
    return min((at for at in times if at > oldest), default=None), is_complete


def pause_if_marks_are_lost() -> None:
    """Check once, in a process that does not watch."""
    if (server := Server.read()) and (lost_at := first_lost_write(server)[0]):
        _pause_for_mark(lost_at, server)


def _pause_for_mark(lost_at: datetime, server: Server) -> None:
    """Compare again: another process may have paused, or a pooler may reach another server."""
    _pause(
        lost_at,
        f"The database lacks a payment or an order's change of {lost_at:%F %T} UTC.",
        is_new=lambda: Server.read() == server and bool(first_lost_write(server)[0]),
    )


def pause_if_lost(operation_id: str) -> None:
    """Pause for an operation that a provider has reported, if this database should have it.

    In a transaction, this happens after the commit.
    """
    if not is_from_this_installation(operation_id):
        return
    at = creation_time(operation_id)
    stored = Operation.objects.filter(id=operation_id)
    known = LostPeriod.objects.filter(since__lte=at + MAX_CLOCK_SKEW, until__gte=at)
    evidence = f"The database lacks {operation_id} of {at:%F %T} UTC, which a provider has."
    transaction.on_commit(
        lambda: _pause(at, evidence, is_new=lambda: not (known.exists() or stored.exists()))
    )


@transaction.atomic(durable=True)
def _pause(lost_at: datetime, evidence: str, *, is_new: Callable[[], bool]) -> None:
    """The lost period begins with the last entry that survives from before the lost write."""
    locks.named(__name__)
    if not is_new():
        return
    entries = MutationAttempt.objects.filter(recorded_at__lt=lost_at).order_by("-id")
    since = entries.values_list("recorded_at", flat=True).first() or min(
        lost_at, Merchant.objects.aggregate(first=Min("created_at", default=lost_at))["first"]
    )
    close_merchants(since, actor=ACTOR, now=max(timezone.now(), lost_at), evidence=evidence)
    log.error("commits_lost", evidence=evidence, since=since.isoformat(), run=COMMAND)
