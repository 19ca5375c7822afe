"""Find out with one query which background work is due, so that idle processes can sleep.

A condition may match more rows than its task or sender would claim, but never fewer. Each sorts by
its partial index: with a plain EXISTS, PostgreSQL may expect an early match and scan the table.
"""

from __future__ import annotations

import time
from collections.abc import Callable, Mapping
from contextlib import suppress
from itertools import compress
from threading import Event, Thread
from typing import Any

import psycopg
import structlog
from django.conf import settings
from django.db import connection

from idempotency.wake_ups import WakeUpListener
from orders.stores.poll import ACTIVE_FOR

log = structlog.get_logger(__name__)

# All in seconds.
POLL_INTERVAL = 2.0
MAX_IDLE = 120.0  # then a task or sender runs without work, which renews heartbeats and connections
ERROR_BACKOFF = 30.0  # without queries, so that a hung database does not hold up every poll
STOP_INTERVAL = 0.5  # between a sleeping sender's checks for a shutdown

_HAS_ROWS = "(SELECT true FROM {} LIMIT 1)"
_NOW = "statement_timestamp()"
# Senders wake ahead of time, or a retry would be late by up to one poll.
_SOON = f"{_NOW} + interval '{POLL_INTERVAL} s'"
_OUTBOX = "delivered_at IS NULL AND parked_at IS NULL AND topic NOT LIKE 'sync.%%'"
_MAIL = f"{_OUTBOX} AND cardinality(%(mail)s::text[]) > 0 AND topic = ANY(%(mail)s::text[])"
_UNNUMBERED = (
    "idempotency_outboxevent WHERE topic LIKE 'sync.%%' AND delivered_at IS NULL ORDER BY merchant"
)
_UNINDEXED = [
    "orders_order WHERE search IS NULL ORDER BY created_at DESC",
    "orders_checkoutsession WHERE search = ''::tsvector ORDER BY created_at DESC",
]


def _due(table: str, column: str, where: str = "true", *, by: str = _NOW) -> str:
    return f"{table} WHERE {where} AND {column} <= {by} ORDER BY {column}"


TASKS = {
    "idempotency.deliver_due": [_due("idempotency_outboxevent", "due_at", _OUTBOX), _UNNUMBERED],
    "orders.reconcile_operations": [
        "orders_operation WHERE status IN ('accepted', 'submitting') ORDER BY created_at",
        _due("orders_operation", "next_look_at", "status = 'indeterminate'"),
        _due("orders_providerevent", "due_at", "processed_at IS NULL"),
    ],
    "orders.sync_cards": [
        _due("orders_card", "next_sync_at"),
        _due("orders_cardauthorization", "next_sync_at"),
    ],
    "orders.sync_saved_methods": [_due("orders_consent", "next_sync_at")],
    "orders.refresh_feeds": [_due("orders_publishedfeed", "due_at")],
    "orders.index_orders": _UNINDEXED,
    "orders.catch_up_index": _UNINDEXED,
    "orders.book_orders": ["orders_unbookedorder ORDER BY order_id"],
    "orders.copy_revocations": ["orders_revocation WHERE NOT is_copied ORDER BY created_at"],
}
SENDERS = {
    "webhooks": [
        _UNNUMBERED,
        f"""orders_webhookendpoint AS endpoint WHERE disabled_at IS NULL AND deleted_at IS NULL
            AND (rests_until IS NULL OR rests_until <= {_SOON}) AND (
                SELECT true FROM orders_webhookdelivery
                WHERE endpoint_id = endpoint.id AND status = 'pending' AND due_at <= {_SOON}
                ORDER BY event_id LIMIT 1
            )""",  # noqa: S608 (only constants are interpolated)
    ],
    "mail": [_due("idempotency_outboxevent", "due_at", _MAIL, by=_SOON)],
    "stores": [
        f"orders_storeorder WHERE due_at <= {_SOON} ORDER BY store_id, due_at",
        f"""orders_store AS store WHERE poll_due_at <= {_SOON} AND (
            SELECT max(created_at) FROM orders_storeorder WHERE store_id = store.id
        ) >= {_NOW} - interval '{ACTIVE_FOR.days} days'""",  # noqa: S608 (likewise)
    ],
}


class DueWork:
    """Checks `TASKS` or `SENDERS` on a connection outside the pool. Use it from one thread."""

    def __init__(self, conditions: Mapping[str, list[str]]) -> None:
        self._names = list(conditions)
        columns = [" OR ".join(map(_HAS_ROWS.format, rows)) for rows in conditions.values()]
        self._query = f"SELECT current_setting('transaction_read_only')::bool, {', '.join(columns)}"
        self.options: dict[str, Any] = connection.get_connection_params() | {"autocommit": True}
        if "options" in self.options:  # a pooler takes none
            self.options["options"] += " -c statement_timeout=1000"
        self._session: psycopg.Connection[Any] | None = None
        self._backoff_until = 0.0

    def find(self) -> set[str]:
        """Return the names that have work, or all of them if the primary did not respond."""
        if time.monotonic() >= self._backoff_until:
            with suppress(psycopg.Error):
                # Django's wrapper updates a metric, whose files `worker --beat` has closed.
                self._session = self._session or connection.Database.connect(**self.options)  # type: ignore[attr-defined]
                mail = {"mail": list(settings.OUTBOX_APART)}
                [(is_read_only, *has_work)] = self._session.execute(self._query, mail)
                if not is_read_only:  # a former primary sees no new work
                    return set(compress(self._names, has_work))
            log.warning("due_work_unknown")
            self.close()
            self._backoff_until = time.monotonic() + ERROR_BACKOFF
        return set(self._names)

    def close(self) -> None:
        if self._session:
            self._session.close()
        self._session = None


class SenderWatch(Thread):
    """Checks `SENDERS` after every wake-up or poll interval, and wakes those that have work."""

    def __init__(self, stop: Event) -> None:
        super().__init__(name="due-work", daemon=True)
        self._stopping = stop
        self._has_work = {name: Event() for name in SENDERS}

    def run(self) -> None:
        work, wake_ups = DueWork(SENDERS), WakeUpListener()
        try:
            while not self._stopping.is_set():
                due = work.find()
                for name, has_work in self._has_work.items():
                    if name in due:
                        has_work.set()
                    else:
                        has_work.clear()
                wake_ups.wait(POLL_INTERVAL)
        finally:
            work.close()
            wake_ups.close()

    def wait(
        self, name: str, on_poll: Callable[[], None] = lambda: None, *, timeout: float = MAX_IDLE
    ) -> None:
        """Block until this sender has work or must stop. Never block once the watch has ended."""
        if self._has_work[name].is_set():
            return
        deadline = time.monotonic() + timeout
        while self.is_alive() and not self._stopping.is_set() and time.monotonic() < deadline:
            if self._has_work[name].wait(STOP_INTERVAL):
                break
            on_poll()
        if not connection.is_usable():  # a proxy or a failover may have ended it meanwhile
            connection.close()
