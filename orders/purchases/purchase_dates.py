"""Date filters on what happened to a purchase, such as a refund, instead of on its own date.

To add one, add a line to `DATE_FILTERS`. The list, its export and saved views then accept it.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from datetime import datetime
from functools import reduce
from operator import or_
from typing import Any

from django.contrib.postgres.expressions import ArraySubquery
from django.db.models import Exists, F, OuterRef, Q, QuerySet

from orders.base.inline import Inline
from orders.models import ExternalMovement, Operation
from orders.search.merchant_scope import IsAnyOf

# With more events than this, a scan from the newest purchase fills a page sooner.
MAX_EVENTS = 10_000


@dataclass(frozen=True, slots=True)
class Events:
    """Rows that have a `merchant`, with the names of their time and checkout id fields."""

    rows: QuerySet[Any]
    time: str
    checkout: str = "checkout"

    def between(
        self, since: datetime | None, before: datetime | None, merchants: Sequence[str] | None
    ) -> QuerySet[Any]:
        """Return the checkout id of each event in the period."""
        lookups = {
            f"{self.time}__gte": since,
            f"{self.time}__lt": before,
            "merchant__in": merchants,
        }
        rows = self.rows.filter(**{k: value for k, value in lookups.items() if value is not None})
        checkouts: QuerySet[Any] = rows.order_by().values(event_checkout=F(self.checkout))
        return checkouts


@dataclass(frozen=True, slots=True, kw_only=True)
class DateFilter:
    """A kind of event by whose date purchases are listed. `name` appears in URLs."""

    name: str
    label: str
    events: Callable[[], list[Events]]
    needs_order: bool = True  # only an existing order has such events

    def condition(
        self, since: datetime | None, before: datetime | None, merchants: Sequence[str] | None
    ) -> Q:
        """Return the condition that a row's `checkout` had such an event in the period."""
        sources = [events.between(since, before, merchants) for events in self.events()]
        first, *others = sources
        ids = first.union(*others, all=True) if others else first
        if ids[: MAX_EVENTS + 1].count() <= MAX_EVENTS:
            return Q(IsAnyOf(F("checkout"), ArraySubquery(ids)))
        had_event = [
            Q(Exists(rows.filter(event_checkout=OuterRef("checkout")))) for rows in sources
        ]
        existed = Q(created_at__lt=before) if before and self.needs_order else Q()
        return existed & reduce(or_, had_event)


def _operations(kind: str, status: str) -> QuerySet[Operation]:
    return Operation.objects.filter(type=Inline(kind), status=Inline(status))


def _movements(kind: str) -> Events:
    rows = ExternalMovement.objects.filter(kind=kind, operation=None)
    rows = rows.exclude(status=ExternalMovement.Status.FAILED)
    return Events(rows, "created_at", "order__checkout")


def _refunds() -> list[Events]:
    ours = _operations(Operation.Type.REFUND, Operation.Status.SUCCEEDED)
    return [Events(ours, "submitted_at"), _movements(ExternalMovement.Kind.REFUND)]


def _disputes() -> list[Events]:
    return [_movements(ExternalMovement.Kind.DISPUTE)]


def _declines() -> list[Events]:
    failed = _operations(Operation.Type.CHARGE, Operation.Status.FAILED)
    return [Events(failed.exclude(error_code="not_sent"), "created_at")]


DATE_FILTERS = [
    DateFilter(name="refunded", label="Refund date", events=_refunds),
    DateFilter(name="disputed", label="Dispute date", events=_disputes),
    DateFilter(name="declined", label="Decline date", events=_declines, needs_order=False),
]
