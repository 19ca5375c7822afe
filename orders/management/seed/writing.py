"""Bulk-load synthetic purchases with COPY, with all constraints and triggers enabled."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable, Iterator, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from typing import Any

from django.db import connection, transaction

from idempotency.statements import fetch_all
from orders.management.seed import balance, tables
from orders.management.seed.purchases import Purchase
from orders.management.seed.tables import Row
from orders.search.similar_names import queue_names

TABLES = [
    "orders_checkoutsession",
    "orders_operation",
    "orders_order",
    "idempotency_idempotencyrecord",
    "idempotency_arrival",
    "idempotency_outboxevent",
    "audit_mutationattempt",
    "orders_balancetransaction",
    "orders_dailyrollup",
    "orders_attemptrollup",
]
RECORD_IDS = """SELECT key, id FROM idempotency_idempotencyrecord
JOIN unnest(%s::text[], %s::text[]) AS wanted (merchant, key) USING (merchant, key)
WHERE generation = 0"""
SETTLE_SQL = "UPDATE orders_operation SET status = %s, settled_at = submitted_at + %s"


def write_all(batches: Iterable[Sequence[Purchase]], *, jobs: int) -> Iterator[int]:
    """Write batches, `jobs` at a time, and yield the size of each when it is committed."""
    pending: deque[Future[int]] = deque()
    with ThreadPoolExecutor(jobs) as threads:
        for batch in batches:
            if len(pending) == jobs:
                yield pending.popleft().result()
            pending.append(threads.submit(_write_in_thread, batch))
        yield from (future.result() for future in pending)


def _write_in_thread(purchases: Sequence[Purchase]) -> int:
    try:
        write(purchases)
    finally:
        connection.close()
    return len(purchases)


@transaction.atomic(durable=True)
def write(purchases: Sequence[Purchase]) -> None:
    """Write purchases and their related rows in one transaction."""
    charged = [purchase for purchase in purchases if purchase.outcome != "declined"]
    with_follow_up = [purchase for purchase in charged if tables.follow_up(purchase)]
    keys = [
        (purchase.merchant, key)
        for purchase in purchases
        for key in (purchase.key, f"{purchase.key}-{tables.follow_up(purchase)}")
    ]
    _copy("orders_checkoutsession", tables.CHECKOUTS, map(tables.checkout, purchases))
    _copy(
        "idempotency_idempotencyrecord",
        tables.RECORDS,
        (row for purchase in purchases for row in tables.records(purchase)),
    )
    ids = _record_ids(keys)
    _copy(
        "orders_operation",
        tables.OPERATIONS,
        (tables.charge(purchase, ids[purchase.key]) for purchase in purchases),
    )
    _copy("orders_order", tables.ORDERS, map(tables.order, charged))
    _copy(
        "orders_operation",
        tables.OPERATIONS,
        (
            tables.follow_up_operation(
                purchase, ids[f"{purchase.key}-{tables.follow_up(purchase)}"]
            )
            for purchase in with_follow_up
        ),
    )
    _set_final_statuses(purchases)
    queue_names(purchase.buyer.name for purchase in purchases)
    _copy(
        "idempotency_arrival",
        tables.LOGGED_REQUESTS,
        (row for purchase in purchases for row in tables.logged_requests(purchase)),
    )
    _copy(
        "orders_balancetransaction",
        balance.TRANSACTIONS,
        (row for purchase in purchases for row in balance.transactions(purchase)),
    )
    _copy("idempotency_outboxevent", tables.EVENTS, map(tables.event, charged))
    _copy(
        "audit_mutationattempt",
        tables.AUDIT_ENTRIES,
        (row for purchase in purchases for row in tables.audit_entries(purchase)),
    )


def refresh_statistics() -> None:
    """Vacuum the seeded tables and update the query planner's statistics."""
    with connection.cursor() as cursor:
        cursor.execute("SET statement_timeout = 0")
        try:
            cursor.execute(f"VACUUM (ANALYZE) {', '.join(TABLES)}")
        finally:
            cursor.execute("RESET statement_timeout")


def _set_final_statuses(purchases: Sequence[Purchase]) -> None:
    """Update each row from its initial status to its final one."""
    charged = [purchase for purchase in purchases if purchase.outcome != "declined"]
    sold = [purchase.checkout_id for purchase in charged]
    checkouts = "UPDATE orders_checkoutsession SET status = %s WHERE id = ANY(%s)"
    _execute(checkouts, "completing", [purchase.checkout_id for purchase in purchases])
    _execute(checkouts, "completed", sold)
    _execute(
        checkouts,
        "open",
        [purchase.checkout_id for purchase in purchases if purchase.outcome == "declined"],
    )
    _execute(
        f"{SETTLE_SQL}, order_id = planned_order_id WHERE id = ANY(%s)",
        "succeeded",
        tables.LATENCY,
        [purchase.operation_id for purchase in charged],
    )
    _execute(
        f"{SETTLE_SQL} WHERE id = ANY(%s)",
        "succeeded",
        tables.LATENCY,
        [purchase.follow_up_id for purchase in charged if tables.follow_up(purchase)],
    )
    _execute(
        f"{SETTLE_SQL} WHERE id = ANY(%s)",
        "failed",
        tables.LATENCY,
        [purchase.operation_id for purchase in purchases if purchase.outcome == "declined"],
    )
    _execute(
        "UPDATE orders_operation SET released_at = settled_at + %s WHERE id = ANY(%s)",
        tables.LATENCY,
        [purchase.operation_id for purchase in charged if purchase.outcome == "voided"],
    )
    orders = "UPDATE orders_order SET status = %s, updated_at = updated_at + %s"
    final_statuses = {
        "shipped": {"shipped", "partly_refunded"},
        "refunded": {"refunded"},
        "cancelled": {"voided"},
    }
    for status, outcomes in final_statuses.items():
        ids = [purchase.order_id for purchase in charged if purchase.outcome in outcomes]
        _execute(f"{orders} WHERE order_id = ANY(%s)", status, tables.LATENCY, ids)


def _execute(statement: str, *values: Any) -> None:
    with connection.cursor() as cursor:
        cursor.execute(statement, values)


def _record_ids(keys: list[tuple[str, str]]) -> dict[str, int]:
    """Return the ids by key. A key names its run, so no two merchants share one."""
    return dict(fetch_all(RECORD_IDS, [list(column) for column in zip(*keys, strict=True)]))


def _copy(table: str, columns: str, rows: Iterable[Row]) -> None:
    with (
        connection.cursor() as cursor,
        cursor.copy(f"COPY {table} ({columns}) FROM STDIN") as copy,
    ):
        for row in rows:
            copy.write_row(row)
