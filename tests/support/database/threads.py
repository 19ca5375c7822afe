"""Test threads that return their database connection after each call, as a request does.

A connection that dies with its thread never returns to the pool, which makes a later, unrelated
test fail.
"""

from __future__ import annotations

import time
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from threading import Barrier
from typing import ParamSpec, TypeVar, cast

from django.db import connection
from django.db.backends.postgresql.base import DatabaseWrapper
from psycopg_pool import ConnectionPool

from tests.support.runner.timeouts import TEST_TIMEOUT

Parameters = ParamSpec("Parameters")
Result = TypeVar("Result")


class Threads(ThreadPoolExecutor):
    """A thread pool that closes the database connection after each call."""

    def submit(
        self,
        fn: Callable[Parameters, Result],
        /,
        *args: Parameters.args,
        **kwargs: Parameters.kwargs,
    ) -> Future[Result]:

        def call() -> Result:
            try:
                return fn(*args, **kwargs)
            finally:
                connection.close()

        return super().submit(call)


def at_once[Result](*calls: Callable[[], Result]) -> list[Result]:
    """Make all calls at the same moment, each from its own thread, and return their results.

    If a call raises an error, so does this.
    """
    barrier = Barrier(len(calls))

    def call_together(call: Callable[[], Result]) -> Result:
        barrier.wait(TEST_TIMEOUT)
        return call()

    with Threads(len(calls)) as threads:
        return list(threads.map(call_together, calls))


def connections_kept(timeout: float = TEST_TIMEOUT) -> int:
    """Wait for connections to return to the pool, and return how many have not."""
    pool = cast("DatabaseWrapper", connection).pool
    assert isinstance(pool, ConnectionPool)
    deadline = time.monotonic() + timeout
    while (in_use := _in_use(pool)) and time.monotonic() < deadline:
        time.sleep(0.02)
    return in_use


def _in_use(pool: ConnectionPool) -> int:
    if pool.closed:  # the pool opens on first use
        return 0
    stats = pool.get_stats()
    return stats.get("pool_size", 0) - stats.get("pool_available", 0)
