"""List Sarvex's orders without gaps, while the store adds, changes and deletes orders.

Pages are sorted by id and overlap. A page is used only if it overlaps the previous one.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from email.utils import parsedate_to_datetime
from typing import Any

from orders.stores.base import StoreUnavailable
from orders.stores.records import Changes, StoredOrder
from orders.stores.woocommerce.client import Client, as_list
from orders.stores.woocommerce.order_sync import copies
from orders.stores.woocommerce.responses import Reply, expected_shape

PAGE_SIZE = 100
# A lost order is usually among the newest, and the store is slow to render a hundred.
FIRST_PAGE_SIZE = 20
OVERLAP = 5
MAX_STALLS = 5
PAGES_PER_POLL = 3
# Covers the store's slowest save, and a web server whose clock differs from PHP's.
MARGIN = timedelta(minutes=2)
CURSOR = re.compile(r"(\d{1,11})(?:\.(\d{1,11})\.(\d{1,9})\.(\d{1,19}))?")


@dataclass(slots=True, kw_only=True)
class _Position:
    """How far a list has been read. `last_id` is the lowest id so far."""

    offset: int = 0
    last_id: int = 0
    is_done: bool = False


def created_within(client: Client, within: timedelta) -> Iterator[StoredOrder]:
    """Yield the copies created within that time, newest first, and some older ones."""
    with expected_shape():
        filters, now = _status_filters(client)
        for status in filters:
            cutoff = None
            for records in _pages(client, {"status": status}, _Position(), FIRST_PAGE_SIZE):
                yield from filter(None, map(copies.copy_of, records))
                # Staff can edit an order's date, so no single date ends the list.
                dates = [_created_at(record) for record in records]
                if len(dates) < OVERLAP:
                    continue
                # No order is later than now by PHP's clock, whatever the Date header says.
                cutoff = cutoff or min(now or max(dates), max(dates)) - within - MARGIN
                if max(dates[-OVERLAP:]) < cutoff:
                    break


def changes_since(client: Client, cursor: str, within: timedelta) -> Changes:
    """A cursor is the time to start from, then any unfinished pass's own start and position."""
    filters, now = _status_filters(client)
    # OAuth allows the clocks to differ by 15 minutes.
    now = now or datetime.now(UTC) - timedelta(minutes=15)
    since, started, position = _read_cursor(cursor, now, within)
    query = {"modified_after": _date_filter(since), "dates_are_gmt": "true"}
    orders: list[StoredOrder] = []
    for status in filters:
        pages = _pages(client, {**query, "status": status}, position, PAGE_SIZE)
        for number, records in enumerate(pages, 1):
            orders += filter(None, map(copies.copy_of, records))
            if number == PAGES_PER_POLL and len(filters) == 1 and not position.is_done:
                parts = (_seconds(since), _seconds(started), position.offset, position.last_id)
                cursor = ".".join(map(str, parts))
                return Changes(orders=tuple(orders), cursor=cursor, has_more=True)
        position = _Position()
    return Changes(orders=tuple(orders), cursor=str(_seconds(started - MARGIN)))


def _status_filters(client: Client) -> tuple[list[str], datetime | None]:
    """Return filters that cover every order, and the store's time.

    `any` leaves out the trash and some custom statuses. With one filter for all of them, an order
    cannot move from one list to another unseen.
    """
    reply = client.get("orders/statuses", {}, allow="rest_no_route")
    if reply.error:
        return ["any", "trash"], _clock(reply)
    slugs = [status["slug"] for status in as_list(reply) if status["slug"] not in copies.DRAFTS]
    if "pending" not in slugs:
        raise StoreUnavailable("The store's list of order statuses is incomplete.")
    return [",".join([*slugs, "trash"])], _clock(reply)


def _pages(
    client: Client, filters: Mapping[str, str], position: _Position, size: int
) -> Iterator[list[dict[str, Any]]]:
    """Yield the new records of each page, highest id first, and advance `position`."""
    query = {**copies.SUMMARY, "created_via": copies.CREATED_VIA, "orderby": "id", "order": "desc"}
    stalls, previous_ids = 0, list[int]()
    while not position.is_done:
        if stalls > MAX_STALLS:
            raise StoreUnavailable("The store did not return a complete list of orders.")
        offset, last_id = max(position.offset - OVERLAP, 0), position.last_id
        reply = client.get("orders", {**query, **filters, "offset": offset, "per_page": size})
        records, total = as_list(reply), int(reply.headers.get("X-WP-Total") or 0)
        ids = [int(record["id"]) for record in records]
        if ids != sorted(ids, reverse=True):
            raise StoreUnavailable("The store did not sort its orders by id.")
        # Orders were deleted above this page, or the store counted orders that it does not show.
        if (offset and not (ids and ids[0] >= last_id)) or (total > offset and not ids):
            position.offset = 0 if stalls else offset - size // 2
            stalls += 1
            continue
        stalls += ids == previous_ids
        # A page can be short before the end: the store leaves out an order that it cannot load.
        position.is_done = len(ids) < size and total <= offset + size
        position.offset = offset + size
        fresh = [record for record in records if not last_id or record["id"] < last_id]
        if fresh:
            position.last_id = ids[-1]
        previous_ids, size = ids, PAGE_SIZE
        yield fresh


def _read_cursor(
    cursor: str, now: datetime, within: timedelta
) -> tuple[datetime, datetime, _Position]:
    match = CURSOR.fullmatch(cursor)
    if match is None:
        return now - within - MARGIN, now, _Position()
    # The store's clock may have been set back since.
    since = min(datetime.fromtimestamp(int(match[1]), UTC), now - MARGIN)
    if not match[2]:
        return since, now, _Position()
    position = _Position(offset=int(match[3]), last_id=int(match[4]))
    return since, datetime.fromtimestamp(int(match[2]), UTC), position


def _date_filter(since: datetime) -> str:
    """Return UTC without a zone, which WordPress would convert to the store's.

    It still reads the text as a local time, and moves one that daylight saving skips an hour on.
    """
    if since.month in (3, 4, 9, 10) and since.hour < 4:
        since -= timedelta(hours=1)
    return since.strftime("%Y-%m-%dT%H:%M:%S")


def _clock(reply: Reply) -> datetime | None:
    try:
        return parsedate_to_datetime(reply.headers.get("Date", "")).replace(tzinfo=UTC)
    except ValueError:
        return None


def _created_at(record: Mapping[str, Any]) -> datetime:
    return datetime.fromisoformat(record["date_created_gmt"]).replace(tzinfo=UTC)


def _seconds(moment: datetime) -> int:
    return max(int(moment.timestamp()), 0)
