"""Overlap the reads of one search or quote, while its code stays sequential.

`start` runs a function early in a thread, and discards its outcome. The requests in it go through
`once`, so the code that needs one later gets its response or error without sending it again.
"""

from __future__ import annotations

from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import suppress
from contextvars import copy_context
from threading import Lock
from typing import Any, TypeVar

Result = TypeVar("Result")

MAX_THREADS = 11


class Prefetcher:
    def __init__(self) -> None:
        self._threads = ThreadPoolExecutor(MAX_THREADS, "store-reads")
        self._results: dict[str, Future[Any]] = {}
        self._lock = Lock()
        self.is_closed = False

    def start(self, read: Callable[[], object]) -> None:
        """Run `read` under the caller's `time_limit`. It must not use the database."""
        with suppress(RuntimeError):  # closed, or out of threads: the caller reads by itself
            self._threads.submit(copy_context().run, read)

    def once(self, key: str, read: Callable[[], Result]) -> Result:
        """Call `read`, or wait for the thread that was first with this key."""
        own: Future[Result] = Future()
        with self._lock:
            first: Future[Result] = self._results.setdefault(key, own)
        if first is own:
            try:
                own.set_result(read())
            except BaseException as error:
                own.set_exception(error)
                raise
        return first.result()

    def close(self) -> None:
        """Drop the reads that have not begun. Those in progress end by their time limit."""
        self.is_closed = True
        self._threads.shutdown(wait=False, cancel_futures=True)
