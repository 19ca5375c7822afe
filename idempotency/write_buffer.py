"""A write-behind buffer for small records that no caller should wait for.

Items are collected in memory, and a background thread writes them in batches. A SIGKILL loses the
unwritten items, so never use this for data that payments depend on.
"""

from __future__ import annotations

import os
import threading
import time
from collections import deque
from collections.abc import Callable, Sequence
from multiprocessing.util import Finalize

import structlog
from django.db import DatabaseError, DataError, InterfaceError, connection

log = structlog.get_logger(__name__)

# Short enough that readers see items promptly, long enough to batch a burst into one statement.
BATCH_WINDOW = 0.05  # seconds
BATCH_SIZE = 500
RETRY_AFTER = 1.0  # seconds, after a failed write
# About 20 MB. Only a long PostgreSQL outage fills the buffer; the oldest items are then dropped.
MAX_BUFFERED = 50_000


class WriteBuffer[Item]:
    """A buffer for one kind of item, with one writer thread in each process that uses it."""

    def __init__(
        self,
        name: str,
        write: Callable[[Sequence[Item]], object],
        *,
        batch_window: float = BATCH_WINDOW,
        cooldown: float = 0.0,
    ) -> None:
        """Collect items for `batch_window` seconds before a write, then sleep for `cooldown`."""
        self.name, self._batch_window, self._cooldown = name, batch_window, cooldown
        self._write = write
        self._reset()
        os.register_at_fork(after_in_child=self._reset)

    def _reset(self) -> None:
        """Start with no items and no thread. After a fork, the parent writes the older items."""
        self._items: deque[Item] = deque()
        self._has_items = threading.Event()
        self._writing = threading.Lock()
        self._starting = threading.Lock()
        self._writer_pid: int | None = None  # the process that has started the writer thread

    def add(self, item: Item) -> None:
        """Buffer an item, without I/O."""
        if len(self._items) >= MAX_BUFFERED:
            self._items.popleft()
            log.error("note_let_go", writer=self.name, kept=MAX_BUFFERED)
        self._items.append(item)
        self._ensure_thread()
        if not self._has_items.is_set():  # the thread clears it before it takes the items
            self._has_items.set()

    def flush(self) -> None:
        """Flush the buffer. If the database is unavailable, keep the items for the next flush."""
        with self._writing:
            while self._items:
                batch = [self._items.popleft() for _ in range(min(BATCH_SIZE, len(self._items)))]
                try:
                    self._write(batch)
                except DataError:
                    # Drop the batch: it would fail on every retry and block all later items.
                    log.exception("notes_refused", writer=self.name, lost=len(batch))
                except (DatabaseError, InterfaceError) as error:
                    self._items.extendleft(reversed(batch))
                    log.warning(
                        "notes_not_written",
                        writer=self.name,
                        error=type(error).__name__,
                        kept=len(self._items),
                    )
                    return

    def _ensure_thread(self) -> None:
        if self._writer_pid == os.getpid():
            return
        with self._starting:
            if self._writer_pid != os.getpid():
                threading.Thread(target=self._run, name=self.name, daemon=True).start()
                # Not atexit: multiprocessing children, such as web processes, do not run it.
                Finalize(None, self._finish, exitpriority=0)
                self._writer_pid = os.getpid()

    def _run(self) -> None:
        while True:
            self._has_items.wait(RETRY_AFTER if self._items else None)
            time.sleep(self._batch_window)
            self._has_items.clear()
            try:
                self.flush()
            except Exception:
                # This is the only writer thread, so it must survive any error.
                log.exception("later_writer_failed", writer=self.name)
            finally:
                connection.close()
            time.sleep(self._cooldown)

    def _finish(self) -> None:
        self.flush()
        connection.close()
