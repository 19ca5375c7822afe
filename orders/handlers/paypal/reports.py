"""PayPal's transaction report, the only list of payments. It is up to three hours late."""

from __future__ import annotations

from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from typing import Any

from django.utils import timezone

from orders.handlers.look_up_request import MAX_TRANSIT_TIME, LookUpRequest
from orders.handlers.paypal import custom_ids
from orders.handlers.paypal.client import Client
from orders.handlers.paypal.errors import PayPalError, unreadable
from orders.handlers.paypal.fields import field, items, text, timestamp

DELAY = timedelta(hours=3)
MAX_PERIOD = timedelta(days=31)
PAGE_SIZE = 500
SECOND = timedelta(seconds=1)
# Transaction event codes, or their prefixes.
PAYMENT, AUTHORIZATION, VOID, REFUND = "T00", "T1300", "T1302", "T1107"
REVERSALS = ("T11", "T12")


def format_time(time: datetime) -> str:
    """Return a time as PayPal's filters take it."""
    return time.astimezone(UTC).strftime("%Y-%m-%dT%H:%M:%SZ")


def read_status(client: Client, now: datetime) -> tuple[datetime, str]:
    """Return the time up to which the report is complete, and its account's number."""
    # A period that starts after the last refresh is an error, so this one lies well before it.
    begin = now - timedelta(days=2)
    page = _read_page(client, begin, begin + SECOND, 1)
    refreshed_at = timestamp(page, "last_refreshed_datetime")
    if refreshed_at is None:
        raise unreadable()
    now = min(now, client.now() or now)
    return min(refreshed_at, now - DELAY), text(page, "account_number")


def rows(
    client: Client, begin: datetime, end: datetime, code: str | None = None, **filters: str
) -> Iterator[dict[str, Any]]:
    """Yield the `transaction_info` that a period has so far, newest first. `code` filters it."""
    if code:
        filters["transaction_type"] = code
    now = client.now() or timezone.now()
    begin = begin.replace(microsecond=0)
    end = min(end, now).replace(microsecond=0) + SECOND
    while begin < end:
        start = max(begin, end - MAX_PERIOD)
        try:
            period = _read_period(client, start, end, filters)
        except PayPalError as error:
            if not (error.is_not_found and start > now - DELAY):
                raise
            period = []  # PayPal has not reported anything of this period yet
        yield from sorted(period, key=_time_of, reverse=True)
        end = start


def metadata_of(row: dict[str, Any]) -> custom_ids.Metadata:
    """Return the metadata of the charge that a row belongs to."""
    return custom_ids.decode(custom_ids.CHARGE, text(row, "custom_field"))


def absent_until(client: Client, request: LookUpRequest) -> datetime | None:
    """Return the time up to which the merchant's report provably lacks a charge, or None."""
    now = client.now()
    if now is None or request.sent_at is None or not request.spans:
        return None
    if now - DELAY < request.sent_at + MAX_TRANSIT_TIME:
        return None
    complete_until, account = read_status(client, now)
    if account != client.merchant_id or complete_until < request.sent_at + MAX_TRANSIT_TIME:
        return None
    listed = rows(client, request.spans[-1].begin, now)
    is_listed = any(metadata_of(row).operation == request.operation_id for row in listed)
    return None if is_listed else complete_until


def _read_period(
    client: Client, begin: datetime, end: datetime, filters: dict[str, str]
) -> list[dict[str, Any]]:
    try:
        page = _read_page(client, begin, end, 1, **filters)
    except PayPalError as error:
        # One query returns at most 10,000 rows.
        if error.issue != "RESULTSET_TOO_LARGE" or end - begin <= SECOND:
            raise
        middle = (begin + (end - begin) / 2).replace(microsecond=0)
        earlier = _read_period(client, begin, middle, filters)
        return earlier + _read_period(client, middle, end, filters)
    details, total = items(page, "transaction_details"), page["total_items"]
    for number in range(2, page["total_pages"] + 1):
        page = _read_page(client, begin, end, number, **filters)
        if page["total_items"] != total:
            raise unreadable()  # a refresh has moved rows between pages
        details += items(page, "transaction_details")
    period = [field(detail, "transaction_info") for detail in details]
    if len(period) != total or not all(text(row, "transaction_event_code") for row in period):
        raise unreadable()
    return period


def _read_page(
    client: Client, begin: datetime, end: datetime, number: int, **filters: str
) -> dict[str, Any]:
    filters.setdefault("balance_affecting_records_only", "N")  # includes authorisations
    page = client.call(
        "transaction_search.search_transactions",
        start_date=format_time(begin),
        end_date=format_time(end),
        fields="transaction_info",
        page_size=PAGE_SIZE,
        page=number,
        **filters,
    ).body
    if not all(isinstance(page.get(name), int) for name in ("total_items", "total_pages")):
        raise unreadable()
    return page


def _time_of(row: dict[str, Any]) -> datetime:
    return timestamp(row, "transaction_initiation_date") or datetime.min.replace(tzinfo=UTC)
