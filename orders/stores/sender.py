"""Sync and poll stores in threads. One more thread does all of their database work."""

from __future__ import annotations

import time
from collections.abc import Callable
from concurrent.futures import FIRST_COMPLETED, Future, ThreadPoolExecutor, wait
from functools import partial
from threading import Event
from typing import TypeVar

import structlog
from django.db import Error, connection

from orders.core import lost_commits
from orders.models import Store
from orders.stores import leases, poll
from orders.stores.leases import Lease
from orders.stores.sync import sync_order
from orders.webhooks.publish import publish_events

log = structlog.get_logger(__name__)

Result = TypeVar("Result")

SYNC_THREADS, FAILING_THREADS, POLL_THREADS = 128, 32, 32
BATCH_SIZE = 32
# Intervals in seconds: IDLE for claiming due syncs, TICK for renewing leases and starting polls.
IDLE, TICK = 0.25, 1.0
# The shutdown grace period in seconds. Unfinished work is claimed again later.
GRACE = 2.0


class StoreSender:
    """One process's store work. Any number of processes may run at once, anywhere."""

    def __init__(self, merchant_id: str = "") -> None:
        """Work for one merchant, or by default for all."""
        self._merchant_id = merchant_id
        self._syncs: dict[Future[None], Lease] = {}
        self._polls: set[Future[None]] = set()
        self._threads = ThreadPoolExecutor(SYNC_THREADS + POLL_THREADS, "stores")
        self._database_thread = ThreadPoolExecutor(1, "stores-database")

    def run(
        self, stop: Event, *, once: bool = False, wait_for_work: Callable[[], None] = lambda: None
    ) -> int:
        """Run until `stop` is set, or with `once` until idle. Return the number of syncs."""
        count, next_tick = 0, 0.0
        while not stop.is_set():
            try:
                self._database(lost_commits.check)
                if once or time.monotonic() >= next_tick:
                    next_tick = time.monotonic() + TICK
                    self._tick()
                count += self._start_syncs()
            except Error:
                if once:
                    raise
                log.exception("store_work_not_claimed")  # it is still due when the database is back
            if self._syncs or self._polls:
                wait([*self._syncs, *self._polls], IDLE, FIRST_COMPLETED)
                self._reap_finished()
            elif once:
                break
            else:
                stop.wait(IDLE)
                self._database(wait_for_work)  # which checks that thread's connection afterwards
        wait([*self._syncs, *self._polls], GRACE)
        self._threads.shutdown(wait=False)
        self._database(lambda: connection.close())  # resolved in that thread
        self._database_thread.shutdown(wait=False)
        return count

    @property
    def is_waiting(self) -> bool:
        """Whether a thread still waits for a store, and would keep the process alive."""
        return not all(future.done() for future in [*self._syncs, *self._polls])

    def _tick(self) -> None:
        self._database(partial(leases.renew, list(self._syncs.values())))
        free_threads = POLL_THREADS - len(self._polls)
        claim = partial(poll.claim_due, limit=free_threads, merchant_id=self._merchant_id)
        for store, now in self._database(claim):
            self._polls.add(self._threads.submit(poll.poll, store, now, self._database))

    def _start_syncs(self) -> int:
        failing = sum(lease.row.store.is_failing for lease in self._syncs.values())
        claimed = self._database(
            partial(
                leases.claim_due,
                limit=min(BATCH_SIZE, SYNC_THREADS - len(self._syncs)),
                with_failing=failing < FAILING_THREADS,
                merchant_id=self._merchant_id,
            )
        )
        for lease in claimed:
            self._syncs[self._threads.submit(sync_order, lease, self._database)] = lease
        return len(claimed)

    def _reap_finished(self) -> None:
        for future in [future for future in (*self._syncs, *self._polls) if future.done()]:
            self._syncs.pop(future, None)
            self._polls.discard(future)
            if error := future.exception():  # an order is claimed again when its lease ends
                log.error("store_work_failed", exc_info=error)

    def _database(self, work: Callable[[], Result], /) -> Result:
        return self._database_thread.submit(_reconnecting, work).result()


def _reconnecting[Result](work: Callable[[], Result]) -> Result:
    try:
        return work()
    except Error:
        connection.close()
        raise


def sync_due(merchant_id: str = "") -> int:
    """Do the due store work of one merchant or of all, and return the number of syncs."""
    if not Store.objects.exists():
        return 0
    while publish_events():
        pass
    return StoreSender(merchant_id).run(Event(), once=True)
