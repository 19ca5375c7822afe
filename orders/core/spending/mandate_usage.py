"""Mandate usage and remaining limits.

Periods follow the mandate's time zone. A budget's periods include its predecessors' spending.
The SQL function `mandate_is_within` sums the same way.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from datetime import UTC, date, datetime, time, timedelta
from typing import NamedTuple
from zoneinfo import ZoneInfo

from django.db import connection

from idempotency.guarded import Check
from orders.base.mandate_terms import LIMITS, PERIODIC_LIMITS
from orders.models import Mandate, MandateDay
from orders.models.mandates import EXPIRED, SCHEDULED

PER_PURCHASE, TOTAL, PURCHASES = "max_per_purchase", "max_total", "max_purchases"
EXHAUSTED = "exhausted"
STATUSES = (*Mandate.Status.values, SCHEDULED, EXPIRED, EXHAUSTED)
DAY = timedelta(days=1)

# One row for each recent day, and one for all days up to `earlier`.
_USAGE = """
SELECT m.id, time_zone, days.* FROM orders_mandate m, LATERAL (
    SELECT greatest(day, %(earlier)s), mandate_id = m.id,
        sum(held)::bigint, sum(spent)::bigint, sum(purchases)::bigint
    FROM orders_mandateday
    WHERE mandate_id = ANY(m.id::text || ARRAY(SELECT jsonb_array_elements_text(m.predecessors)))
    GROUP BY 1, 2
) AS days
WHERE m.id = {}
"""
# Every spend reads one mandate. That case has its own statement because PostgreSQL would replan the
# `ANY` form for each array.
_USAGE_OF_ONE, _USAGE_OF_MANY = _USAGE.format("%(ids)s"), _USAGE.format("ANY(%(ids)s)")


class Sums(NamedTuple):
    """Amounts in minor units."""

    held: int = 0
    spent: int = 0


ZERO_SUMS = Sums()


class _Day(NamedTuple):
    day: date
    is_own: bool
    held: int
    spent: int
    purchases: int


@dataclass(frozen=True, slots=True, kw_only=True)
class Usage:
    """A mandate's reservations, summed for the periods that contain `at`."""

    at: datetime
    total: Sums = ZERO_SUMS
    day: Sums = ZERO_SUMS
    week: Sums = ZERO_SUMS
    month: Sums = ZERO_SUMS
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


def day_of(moment: datetime, time_zone: str = "UTC") -> date:
    """Return the day that a reservation made at this moment counts towards."""
    return moment.astimezone(ZoneInfo(time_zone)).date()


def periods(moment: datetime, time_zone: str = "UTC") -> dict[str, tuple[date, date]]:
    """Return, for each periodic limit, the first day of this period and of the next."""
    day = day_of(moment, time_zone)
    return {name: period.bounds(day) for name, period in PERIODIC_LIMITS.items()}


def read_usages(mandate_ids: Iterable[str], *, now: datetime) -> dict[str, Usage]:
    """Return the committed usage of each mandate, with one query.

    To decide on a spend, call it after locking the mandate: a sum inside the locking statement
    would miss the reservations that the previous lock holder committed.
    """
    ids = list(mandate_ids)
    # A day before the current periods of every time zone.
    earlier = min(start for start, _ in periods(now - DAY).values()) - DAY
    with connection.cursor() as cursor:
        if len(ids) == 1:
            cursor.execute(_USAGE_OF_ONE, {"ids": ids[0], "earlier": earlier})
        else:
            cursor.execute(_USAGE_OF_MANY, {"ids": ids, "earlier": earlier})
        rows = cursor.fetchall()
    days = defaultdict(list)
    for mandate_id, time_zone, *values in rows:
        days[mandate_id, time_zone].append(_Day(*values))
    usages: dict[str, Usage] = defaultdict(lambda: Usage(at=now))
    for (mandate_id, time_zone), counted in days.items():
        own = [row for row in counted if row.is_own]
        today = day_of(now, time_zone)
        usages[mandate_id] = Usage(
            at=now,
            total=_sum_since(date.min, own),
            purchases=sum(row.purchases for row in own),
            **{
                period.unit: _sum_since(period.start_of(today), counted)
                for period in PERIODIC_LIMITS.values()
            },
        )
    return usages


def _sum_since(start: date, days: list[_Day]) -> Sums:
    """Sum a period and all later days, so that setting the clock back frees no budget."""
    included = [row for row in days if row.day >= start]
    return Sums(sum(row.held for row in included), sum(row.spent for row in included))


def read_usage(mandate_id: str, *, now: datetime) -> Usage:
    """Return one mandate's committed usage; see `read_usages`."""
    return read_usages([mandate_id], now=now)[mandate_id]


def used_this_month(mandate_ids: Iterable[str], time_zone: str, *, now: datetime) -> int:
    """Return how much of its month a budget with these predecessors would start with."""
    start, _ = periods(now, time_zone)["max_per_month"]
    days = MandateDay.objects.filter(mandate__in=mandate_ids, day__gte=start)
    return sum(day.held + day.spent for day in days)


def usage_within(mandate: Mandate, maximums: Mapping[str, int], *, now: datetime) -> Check:
    """Return the check that the usage of each limit in `maximums` is no higher than its value."""
    today = day_of(now, mandate.time_zone)
    starts = {name: period.start_of(today) for name, period in PERIODIC_LIMITS.items()}
    starts[TOTAL] = date.min
    sums = [name for name in maximums if name not in (PER_PURCHASE, PURCHASES)]
    since, amounts = [starts[name] for name in sums], [maximums[name] for name in sums]
    return Check("mandate_is_within", mandate.id, since, amounts, maximums.get(PURCHASES))


def limits_of(mandate: Mandate, usage: Usage) -> list[Limit]:
    """Return the limits that the mandate sets, the longest-lasting first."""
    names = (name for name in reversed(LIMITS) if getattr(mandate, name) is not None)
    return [_limit(mandate, name, usage) for name in names]


def _limit(mandate: Mandate, name: str, usage: Usage) -> Limit:
    limit, resets_at = getattr(mandate, name), None
    if period := PERIODIC_LIMITS.get(name):
        held, spent = getattr(usage, period.unit)
        _, end = period.bounds(day_of(usage.at, mandate.time_zone))
        resets_at = datetime.combine(end, time(), ZoneInfo(mandate.time_zone)).astimezone(UTC)
    else:
        sums = {PURCHASES: (0, usage.purchases), TOTAL: usage.total, PER_PURCHASE: ZERO_SUMS}
        held, spent = sums[name]
    return Limit(type=name, limit=limit, held=held, spent=spent, resets_at=resets_at)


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
    if (status := mandate.status_at(usage.at)) != Mandate.Status.ACTIVE:
        return status
    lifetime = (limit for limit in limits_of(mandate, usage) if limit.type in (TOTAL, PURCHASES))
    return status if all(limit.left for limit in lifetime) else EXHAUSTED
