"""Find payout batches in the app's webhook history, since PayPal has no list of them.

The history can be late, and may lack the events that no webhook subscribed to. A batch that is
missing from it can still exist.
"""

from __future__ import annotations

from collections.abc import Iterator
from datetime import datetime, timedelta
from typing import Any
from urllib.parse import parse_qsl, urlsplit

from django.utils import timezone

from orders.handlers.paypal import batches
from orders.handlers.paypal.client import Client
from orders.handlers.paypal.errors import unreadable
from orders.handlers.paypal.fields import field, items, link
from orders.handlers.paypal.reports import SECOND, format_time

PATH = "/v1/notifications/webhooks-events"
EVENT_TYPES = ("PAYMENT.PAYOUTSBATCH.PROCESSING", "PAYMENT.PAYOUTSBATCH.SUCCESS")
MAX_AGE = timedelta(days=29)
PAGE_SIZE = 100


def batch_ids(client: Client, begin: datetime, end: datetime) -> list[str]:
    """Return the batches with an operation id and an event in the period. Raises `PayPalError`."""
    found = {
        batches.id_of(batch)
        for batch in listed(client, begin, end)
        if batches.OPERATION_ID.fullmatch(batches.sender_id_of(batch))
    }
    return sorted(found)


def listed(client: Client, begin: datetime, end: datetime) -> Iterator[Any]:
    """Yield the batch of each event in the period. Raises `PayPalError`."""
    now = client.now() or timezone.now()
    begin, end = max(begin, now - MAX_AGE), min(end, now) + SECOND
    if begin >= end:
        return
    period = {"start_time": format_time(begin), "end_time": format_time(end)}
    for event_type in EVENT_TYPES:
        yield from _resources(client, {**period, "event_type": event_type})


def _resources(client: Client, filters: dict[str, str]) -> Iterator[Any]:
    query, followed = {**filters, "page_size": str(PAGE_SIZE)}, set()
    while True:
        page = client.get(PATH, **query).body
        if not (isinstance(page.get("events"), list) or page.get("count") == 0):
            raise unreadable()
        yield from (field(event, "resource") for event in items(page, "events"))
        if not (next_page := link(page, "next")):
            return
        if next_page in followed:
            raise unreadable()
        followed.add(next_page)
        # Only the query is taken, so that the access token never goes to another host.
        query |= parse_qsl(urlsplit(next_page).query)
