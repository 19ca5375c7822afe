"""Book changed orders in batches. A worker does so regularly, and each report before it reads.

A batch appends its rows and leaves the backlog in one transaction, so each is booked exactly once.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection
from datetime import datetime, timedelta
from itertools import chain
from operator import attrgetter
from zoneinfo import ZoneInfo

import structlog
from django.db import connection, transaction
from django.db.models import Q

from orders.clock import Stopwatch
from orders.journal.entries import new_rows
from orders.journal.movements import read_records
from orders.models import DailyRollup, JournalRow, Merchant, UnbookedOrder
from orders.search.merchant_scope import is_among

log = structlog.get_logger(__name__)

# A refund or capture of an order in the batch waits for it.
BATCH_SIZE = 200
# How long a report books before it says that it is incomplete.
REPORT_TIME_LIMIT = timedelta(seconds=3)
BY_ORDER = ("order_id", "entry", "line")
_COLUMNS = [field.attname for field in JournalRow._meta.concrete_fields if not field.primary_key]
_values_of = attrgetter(*_COLUMNS)
_COPY = f"COPY orders_journalrow ({', '.join(_COLUMNS)}) FROM STDIN"


def book(where: Q | None = None, *, time_limit: timedelta = timedelta.max) -> int:
    """Book the backlog, newest order first. Return how many orders remain or have failed.

    After 0, every change that was committed before the call is in the journal.
    """
    backlog = UnbookedOrder.objects.filter(where or Q()).order_by("-order_id")
    started, failed, rest = Stopwatch.now(), 0, backlog
    while rest.exists():
        with transaction.atomic():
            batch = list(rest.select_for_update()[:BATCH_SIZE])
            failed += _book_batch(batch)
        if len(batch) < BATCH_SIZE:
            break
        rest = backlog.filter(order__lt=batch[-1].order_id)
        if started.ago() >= time_limit:
            return failed + rest.count()
    return failed


def book_for_report(merchant_ids: Collection[str]) -> int:
    """Return how many of the merchants' orders a report may lack."""
    return book(is_among("merchant", merchant_ids), time_limit=REPORT_TIME_LIMIT)


def unbooked_notice(count: int) -> str:
    """Return the warning of a report that lacks orders, or "" if it lacks none."""
    orders = "1 order is" if count == 1 else f"{count:,} orders are"
    return f"{orders} still being added to the journal. Check again later." if count else ""


def pending_rows(changes: list[UnbookedOrder]) -> dict[str, list[JournalRow]]:
    """Return the unsaved rows that each order needs. An order whose rows fail is left out."""
    ids = [change.order_id for change in changes]
    merchants = Merchant.objects.filter(is_among("id", {each.merchant_id for each in changes}))
    zones = {pk: ZoneInfo(zone) for pk, zone in merchants.values_list("id", "time_zone")}
    records, booked, rows = read_records(ids), defaultdict(list), {}
    for row in JournalRow.objects.filter(is_among("order", ids)).order_by(*BY_ORDER):
        booked[row.order_id].append(row)
    for pk, change in zip(ids, changes, strict=True):
        try:
            rows[pk] = new_rows(records[pk], booked[pk], change, zones[change.merchant_id])
        except Exception:  # one order must not hold up the others
            log.exception("order_not_booked", order=pk)
    return rows


def _book_batch(batch: list[UnbookedOrder]) -> int:
    """Return how many orders failed."""
    by_order = pending_rows(batch)
    rows = list(chain.from_iterable(by_order.values()))
    # `bulk_create` takes a quarter of the time of booking an order.
    with connection.cursor() as cursor, connection.wrap_database_errors, cursor.copy(_COPY) as copy:
        for row in rows:
            copy.write_row(_values_of(row))
    UnbookedOrder.objects.filter(is_among("order", by_order)).delete()
    earliest: dict[str, datetime] = {}
    for row in rows:
        earliest[row.merchant_id] = min(row.booked_at, earliest.get(row.merchant_id, row.booked_at))
    for merchant_id, since in earliest.items():
        if DailyRollup.may_cover(since):
            DailyRollup.invalidate(merchant_id, DailyRollup.Source.JOURNAL, since=since)
    return len(batch) - len(by_order)
