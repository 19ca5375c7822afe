"""Write the search terms of orders and unpaid checkouts in batches, the newest first.

Terms are built without locks. One statement then writes them to the rows that are unchanged and
not locked. So the indexer never waits for a payment, never writes the terms of an address that was
changed or erased meanwhile, and can run twice at once. A skipped row stays in the backlog.

The terms are in the order's row, because a separate table would add a join to every search.
"""

from __future__ import annotations

from datetime import timedelta
from typing import Any

import orjson
from django.db import connection
from django.db.models import Exists, OuterRef, QuerySet
from django.db.models.functions import Now

from orders.base.inline import Inline
from orders.clock import Stopwatch
from orders.models import Operation
from orders.search.unindexed import CHECKOUTS, ORDERS, Backlog, Terms
from orders.search_words import neighbours

BATCH_SIZE = 200  # rows that one statement locks
# A checkout that is paid within this time is never indexed: its order is.
CHECKOUT_DELAY = timedelta(seconds=5)
# Names are written under their row's lock, so that an erasure comes before both or after both.
WRITE = """
WITH unchanged AS MATERIALIZED (
    SELECT terms.id, terms.search
    FROM unnest(%s::text[], %s::text[], %s::text[]) AS terms (id, version, search)
    JOIN {table} AS purchase ON purchase.{key} = terms.id AND purchase.xmin::text = terms.version
    FOR NO KEY UPDATE OF purchase SKIP LOCKED
), names AS (
    INSERT INTO orders_nameword (word, neighbours)
    SELECT DISTINCT ON (word) word, neighbours
    FROM jsonb_to_recordset(%s::text::jsonb) AS name (id text, word text, neighbours text[])
    WHERE id IN (SELECT id FROM unchanged)
        AND (SELECT true FROM orders_nameword AS known WHERE known.word = name.word) IS NULL
    ORDER BY word
    ON CONFLICT DO NOTHING
)
UPDATE {table} AS purchase SET search = unchanged.search::tsvector
FROM unchanged WHERE purchase.{key} = unchanged.id
"""


def index_orders(*, time_limit: timedelta) -> int:
    """Index purchases until less than a batch is left or the time is up; return how many."""
    started_at, count = Stopwatch.now(), 0
    # Rewriting a checkout during its provider call would break the guard of the settle.
    is_sent = Operation.objects.filter(checkout=OuterRef("pk"), status=Inline("submitting"))
    checkouts = CHECKOUTS.newest_first().filter(created_at__lte=Now() - CHECKOUT_DELAY)
    due: list[tuple[Backlog, QuerySet[Any]]] = [
        (ORDERS, ORDERS.newest_first()),
        (CHECKOUTS, checkouts.exclude(Exists(is_sent))),
    ]
    while due and started_at.ago() < time_limit:
        backlog, rows = due.pop(0)
        batch = backlog.terms_of(rows[:BATCH_SIZE])
        written = write_terms(backlog, batch)
        count += written
        if written and len(batch) == BATCH_SIZE:
            due.append((backlog, rows))
    return count


def write_terms(backlog: Backlog, batch: list[Terms]) -> int:
    """Store the terms of the rows that are unchanged and not locked; return how many."""
    if not batch:
        return 0
    table = backlog.model._meta
    names = [
        {"id": row.id, "word": word, "neighbours": neighbours(word)}
        for row in batch
        for word in row.names
    ]
    with connection.cursor() as cursor:
        cursor.execute(
            WRITE.format(table=table.db_table, key=table.pk.column),
            [
                [row.id for row in batch],
                [row.version for row in batch],
                [row.vector for row in batch],
                orjson.dumps(names).decode(),
            ],
        )
        return int(cursor.rowcount)
