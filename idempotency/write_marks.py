"""Marks of the latest money writes, kept outside the database. One that it lacks is a lost commit.

A mark names an audit entry of an order or an operation. A thread saves it after the commit, so no
request waits for it. It goes to Redis, which all hosts share, and to a file, which outlives Redis.
"""

from __future__ import annotations

import os
import time
from collections import deque
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from threading import Lock
from typing import Any

import orjson
import structlog
from django.conf import settings
from django.db import models, transaction

from audit.models import MutationAttempt
from idempotency import redis_backoff
from idempotency.redis_client import redis_client

log = structlog.get_logger(__name__)

# The Unix time of each write, by its entry's mutation id and phase.
Marks = dict[str, float]

PREFIX = "sarvex:writes:"
# The last commit would be enough, but concurrent ones are marked in any order.
MAX_MARKS = 50
INTERVAL = 0.1  # seconds between two saves of a busy process

# Names the database's history: see `orders.core.lost_commits`. Without it, nothing is marked.
history = ""
# Until Redis's marks have been compared, new ones must not displace them.
may_trim = False
_recent: deque[tuple[str, str, float]] = deque(maxlen=MAX_MARKS)
_saver = ThreadPoolExecutor(max_workers=1, thread_name_prefix="marks")
_is_scheduled = Lock()


def mark_on_commit(rows: Iterable[models.Model]) -> None:
    """Mark the write of these rows, if it changes an order or an operation."""
    for row in rows if history else ():
        if isinstance(row, MutationAttempt) and (row.order_id or row.operation_id):
            mark = (history, f"{row.mutation_id} {row.phase}", time.time())
            transaction.on_commit(lambda: _add(mark), robust=True)  # noqa: B023 (the loop ends)
            return


def _add(mark: tuple[str, str, float]) -> None:
    _recent.append(mark)
    if _is_scheduled.acquire(blocking=False):
        _saver.submit(_save)


def _save() -> None:
    _is_scheduled.release()
    name = history
    if not (marks := _own_marks(name)):
        return
    pipeline = redis_client().pipeline(transaction=False)
    pipeline.zadd(PREFIX + name, marks)
    if may_trim:
        pipeline.zremrangebyrank(PREFIX + name, 0, -MAX_MARKS - 1)
    pipeline.expire(PREFIX + name, settings.SARVEX_AUDIT_RETENTION)
    redis_backoff.attempt(pipeline.execute)
    folder = settings.SARVEX_REVOCATION_DIR
    try:
        folder.mkdir(parents=True, exist_ok=True)
        (draft := folder / f".writes-{os.getpid()}-{os.urandom(4).hex()}").write_bytes(
            orjson.dumps(marks)
        )
        draft.replace(folder / f"writes-{name}.json")
    except OSError as error:
        log.warning("write_marks_not_saved", error=type(error).__name__)
    time.sleep(INTERVAL)


def _own_marks(name: str) -> Marks:
    return {entry: at for owner, entry, at in list(_recent) if owner == name}


def read(name: str) -> tuple[Marks, bool]:
    """Return a history's marks, and whether Redis responded."""
    marks = _own_marks(name)
    with suppress(OSError, orjson.JSONDecodeError):  # a crash can leave the file empty
        marks |= orjson.loads((settings.SARVEX_REVOCATION_DIR / f"writes-{name}.json").read_bytes())
    shared: Any = redis_backoff.attempt(
        lambda: redis_client().zrange(PREFIX + name, 0, -1, withscores=True)
    )
    return marks | {entry.decode(): at for entry, at in shared or ()}, shared is not None
