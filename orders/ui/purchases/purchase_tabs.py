"""Tabs for the work queues, with their counts."""

from __future__ import annotations

from dataclasses import dataclass
from urllib.parse import urlencode

from orders.purchases.purchase_lists import PurchaseFilters, count_queue
from orders.purchases.work_queues import QUEUES
from orders.search.order_lists import Count

# Counting stops here, so that it costs the same with a million purchases.
MAX_COUNT = 500


@dataclass(frozen=True, slots=True, kw_only=True)
class Tab:
    """A work queue's tab and count."""

    label: str
    query: str
    count: Count | None
    is_current: bool


def tabs_of(filters: PurchaseFilters, *, merchant: str = "", has_list: bool = True) -> list[Tab]:
    """Return the work queue tabs of one merchant or all, ignoring the list's other filters.

    With `has_list`, the tabs appear above a list, and one is marked as current.
    """
    kept = {"merchant": merchant} if merchant else {}
    tabs = []
    for queue in QUEUES:
        count = count_queue(
            queue, merchants=filters.merchants, is_staff=filters.is_staff, max_count=MAX_COUNT
        )
        is_current = filters.queue is queue
        if count.number or is_current or (filters.is_staff and not queue.is_hidden_when_empty):
            query = urlencode({"queue": queue.name, **kept})
            tabs.append(Tab(label=queue.label, query=query, count=count, is_current=is_current))
    everything = Tab(
        label="All",
        query=urlencode(kept),
        count=None,
        is_current=has_list and not filters.queue,
    )
    return [*tabs, everything]
