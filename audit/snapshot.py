"""Run several queries against one consistent database snapshot."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

from django.db import connection, transaction


@contextmanager
def consistent_snapshot() -> Iterator[None]:
    """Run the block in a read-only transaction, on the snapshot that its first query takes.

    Otherwise two consecutive queries could both miss data that moves between their tables. Inside
    an open transaction, that transaction's isolation level and access mode apply instead.
    """
    outermost = not connection.in_atomic_block
    with transaction.atomic():
        if outermost:
            with connection.cursor() as cursor:
                cursor.execute("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ, READ ONLY")
        yield
