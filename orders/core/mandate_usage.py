"""Mandate usage and remaining limits.

Periods are calendar days, weeks (from Monday) and months in UTC.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable
from dataclasses import dataclass
from datetime import UTC, date, datetime, time, timedelta
from typing import NamedTuple

from django.db import connection

from orders.models import Mandate

PER_PURCHASE, TOTAL, PURCHASES = "max_per_purchase", "max_total", "max_purchases"
# Statuses that are derived, not stored.
SCHEDULED, EXPIRED, EXHAUSTED = "scheduled", "expired", "exhausted"
STATUSES = (*Mandate.Status.values, SCHEDULED, EXPIRED, EXHAUSTED)

# Periods have no upper bound in this query, so setting the clock back frees no budget.
_USAGE = """
SELECT mandate_id, sum(held), sum(spent), sum(purchases),
    sum(held) FILTER (WHERE day >= %(max_per_day)s),
    sum(spent) FILTER (WHERE day >= %(max_per_day)s),
    sum(held) FILTER (WHERE day >= %(max_per_week)s),
    sum(spent) FILTER (WHERE day >= %(max_per_week)s),
    sum(held) FILTER (WHERE day >= %(max_per_month)s),
    sum(spent) FILTER (WHERE day >= %(max_per_month)s)
FROM orders_mandateday WHERE mandate_id = {} GROUP BY mandate_id
"""
# Every spend reads one mandate. That case has its own statement because PostgreSQL would replan the
# `ANY` form for each array.
_USAGE_OF_ONE, _USAGE_OF_MANY = _USAGE.format("%(ids)s"), _USAGE.format("ANY(%(ids)s)")


class Sums(NamedTuple):
    """Amounts in minor units."""

    held: int = 0
    spent: int = 0


NOTHING = Sums()


@dataclass(frozen=True, slots=True, kw_only=True)
class Usage:
    """A mandate's reservations, summed for the periods that contain `at`."""

    at: datetime
    total: Sums = NOTHING
    day: Sums = NOTHING
    week: Sums = NOTHING
    month: Sums = NOTHING
    purchases: int = 0


@dataclass(frozen=True, slots=True, kw_only=True)
class Limit:
    """A limit and its usage. `max_purchases` is a count; the others are in minor units."""

    type: str
    limit: int
    held: int = 0
    spent: int = 0
    resets_at: datetime | None = None

    @property
    def left(self) -> int:
        return max(self.limit - self.held - self.spent, 0)


def day_of(moment: datetime) -> date:
    """Return the day that a reservation made at this moment counts towards."""
    return moment.astimezone(UTC).date()


def periods(moment: datetime) -> dict[str, tuple[date, date]]:
    """Return, for each periodic limit, the first day of this period and of the next."""
    day = day_of(moment)
    monday, first = day - timedelta(days=day.weekday()), day.replace(day=1)
    return {
        "max_per_day": (day, day + timedelta(days=1)),
        "max_per_week": (monday, monday + timedelta(weeks=1)),
        "max_per_month": (first, (first + timedelta(days=31)).replace(day=1)),
    }


def read_usages(mandate_ids: Iterable[str], *, now: datetime) -> dict[str, Usage]:
    """Return the committed usage of each mandate, with one query.

    To decide on a spend, call it after locking the mandate: a sum inside the locking statement
    would miss the reservations that the previous lock holder committed.
    """
    ids = list(mandate_ids)
    starts = {name: start for name, (start, _) in periods(now).items()}
    with connection.cursor() as cursor:
        if len(ids) == 1:
            cursor.execute(_USAGE_OF_ONE, {"ids": ids[0], **starts})
        else:
            cursor.execute(_USAGE_OF_MANY, {"ids": ids, **starts})
        rows = cursor.fetchall()
    usages: dict[str, Usage] = defaultdict(lambda: Usage(at=now))
    for mandate_id, *values in rows:
        sums = [int(value or 0) for value in values]
        usages[mandate_id] = Usage(
            at=now,
            total=Sums(*sums[:2]),
            purchases=sums[2],
            day=Sums(*sums[3:5]),
            week=Sums(*sums[5:7]),
            month=Sums(*sums[7:]),
        )
    return usages


def read_usage(mandate_id: str, *, now: datetime) -> Usage:
    """Return one mandate's committed usage; see `read_usages`."""
    return read_usages([mandate_id], now=now)[mandate_id]


def limits_of(mandate: Mandate, usage: Usage) -> list[Limit]:
    """Return the limits that the mandate sets, the longest-lasting first."""
    sums = {
        PURCHASES: Sums(spent=usage.purchases),
        TOTAL: usage.total,
        "max_per_month": usage.month,
        "max_per_week": usage.week,
        "max_per_day": usage.day,
        PER_PURCHASE: NOTHING,
    }
    ends = {
        name: datetime.combine(end, time(), UTC) for name, (_, end) in periods(usage.at).items()
    }
    return [
        Limit(type=name, limit=limit, held=held, spent=spent, resets_at=ends.get(name))
        for name, (held, spent) in sums.items()
        if (limit := getattr(mandate, name)) is not None
    ]


def amount_left(mandate: Mandate, usage: Usage) -> int | None:
    """Return the amount still available across all purchases; None if no limit caps it."""
    limits = {limit.type: limit.left for limit in limits_of(mandate, usage)}
    per_purchase, purchases = limits.pop(PER_PURCHASE, None), limits.pop(PURCHASES, None)
    if purchases == 0:
        return 0
    if limits:
        return min(limits.values())
    return per_purchase * purchases if per_purchase and purchases else None


def status_of(mandate: Mandate, usage: Usage) -> str:
    """Return the status shown in the API and the UI: one of `STATUSES`."""
    if mandate.status == Mandate.Status.REVOKED:
        return str(mandate.status)
    if mandate.expires_at and mandate.expires_at <= usage.at:
        return EXPIRED
    if mandate.status == Mandate.Status.SUSPENDED:
        return str(mandate.status)
    if mandate.not_before and usage.at < mandate.not_before:
        return SCHEDULED
    lifetime = (limit for limit in limits_of(mandate, usage) if limit.type in (TOTAL, PURCHASES))
    return str(mandate.status) if all(limit.left for limit in lifetime) else EXHAUSTED
