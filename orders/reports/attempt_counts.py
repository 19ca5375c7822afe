"""Successful and declined payment attempts, and retries, for each day of a merchant's calendar."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import date, datetime, timedelta
from itertools import chain
from typing import Any
from zoneinfo import ZoneInfo

from django.conf import settings
from django.contrib.postgres.aggregates import JSONBAgg
from django.contrib.postgres.fields import ArrayField
from django.db.models import (
    Count,
    DateTimeField,
    Func,
    IntegerField,
    OuterRef,
    Q,
    QuerySet,
    Subquery,
    Sum,
    Value,
)

from idempotency.models import Arrival
from orders.core.mode_filters import IS_TEST
from orders.models import AttemptRollup, AttemptRollupCursor, CheckoutSession, Merchant, Operation
from orders.purchases.payment_attempts import IS_CHARGE, IS_DECLINED, IS_RETRY
from orders.reports.totals import start_of_day

COUNTS = ("succeeded", "declined", "retries", "test_succeeded", "test_declined", "test_retries")


@dataclass(frozen=True, slots=True)
class Attempts:
    """Attempts count on the day they were made, and retries on the day they arrived."""

    succeeded: int = 0
    declined: int = 0
    retries: int = 0

    def __add__(self, other: Attempts) -> Attempts:
        return Attempts(
            self.succeeded + other.succeeded,
            self.declined + other.declined,
            self.retries + other.retries,
        )

    @property
    def decided(self) -> int:
        return self.succeeded + self.declined

    @property
    def decline_rate(self) -> float | None:
        """The percentage of decided attempts that were declined; None without any."""
        return 100 * self.declined / self.decided if self.decided else None


@dataclass(frozen=True, slots=True)
class AttemptCounts:
    """Counts by currency and day. If `retries_since` is set, earlier retries may be missing."""

    days: dict[str, dict[date, Attempts]]
    retries_since: datetime | None


class QuarterHour(Func):
    template = "date_bin('15 minutes', %(expressions)s, TIMESTAMPTZ '2000-01-01 00:00+00')"
    output_field = DateTimeField()


def attempt_counts(merchant: Merchant, *, first: date, last: date, now: datetime) -> AttemptCounts:
    """Return the counts from day `first` to day `last`: rollups, and live rows after them."""
    zone = ZoneInfo(merchant.time_zone)
    begin, end = start_of_day(first, zone), start_of_day(last + timedelta(days=1), zone)
    cursor = AttemptRollupCursor.objects.filter(merchant=merchant).first() or new_cursor(merchant)
    live_from = min(max(begin, cursor.rolled_until), end)
    days: dict[str, dict[date, Attempts]] = defaultdict(lambda: defaultdict(Attempts))
    recent = count_periods(merchant.id, begin=live_from, end=end)
    for row in chain(_rolled_up(merchant, begin, live_from, zone), recent):
        if (attempts := _attempts(row, merchant)) != Attempts():
            days[row.currency][row.begins_at.astimezone(zone).date()] += attempts
    since = retries_since(cursor, now=now)
    return AttemptCounts(
        days={currency: dict(counts) for currency, counts in days.items()},
        retries_since=since if since and begin < since else None,
    )


def new_cursor(merchant: Merchant) -> AttemptRollupCursor:
    """Return an unsaved cursor positioned before the merchant's first operation."""
    times = merchant.operations.order_by("created_at").values_list("created_at", flat=True)
    first = min(times.first() or merchant.created_at, merchant.created_at)
    begin = first.replace(minute=0, second=0, microsecond=0)
    return AttemptRollupCursor(merchant=merchant, rolled_until=begin)


def retries_since(cursor: AttemptRollupCursor, *, now: datetime) -> datetime | None:
    """Return the time before which requests may have been pruned without being counted."""
    retained_since: datetime = now - settings.SARVEX_AUDIT_RETENTION
    return retained_since if cursor.rolled_until < retained_since else cursor.retries_since


def count_periods(merchant_id: str, *, begin: datetime, end: datetime) -> list[AttemptRollup]:
    """Count the operations and logged requests in a span of time, as unsaved rollups."""
    charges = Operation.objects.filter(
        IS_CHARGE, merchant_id=merchant_id, created_at__gte=begin, created_at__lt=end
    )
    rows = {
        (counts["begins_at"], counts["currency"]): AttemptRollup(
            merchant_id=merchant_id, retries=0, **counts
        )
        for counts in _count_charges(charges)
    }
    checkout = CheckoutSession.objects.filter(id=OuterRef("subject"), merchant_id=merchant_id)
    # A retry has the mode of its checkout's latest charge.
    latest = Operation.objects.filter(IS_CHARGE, checkout=OuterRef("subject")).order_by(
        "-created_at"
    )
    retries = (
        Arrival.objects.filter(
            IS_RETRY, merchant=merchant_id, arrived_at__gte=begin, arrived_at__lt=end
        )
        .alias(livemode=Subquery(latest.values("livemode")[:1]))
        .values(begins_at=QuarterHour("arrived_at"), currency=Subquery(checkout.values("currency")))
        .annotate(retries=Count("*"), test_retries=Count("arrived_at", filter=IS_TEST))
    )
    for counts in retries:
        if counts["currency"]:
            empty = AttemptRollup(merchant_id=merchant_id, succeeded=0, declined=0, **counts)
            row = rows.setdefault((counts["begins_at"], counts["currency"]), empty)
            row.retries, row.test_retries = counts["retries"], counts["test_retries"]
    return list(rows.values())


def _count_charges(charges: QuerySet[Operation]) -> list[Any]:
    periods = charges.values("currency", begins_at=QuarterHour("created_at"))
    return list(
        periods.annotate(
            succeeded=Count("status", filter=Q(status=Operation.Status.SUCCEEDED)),
            declined=Count("status", filter=IS_DECLINED),
            test_succeeded=Count("status", filter=IS_TEST & Q(status=Operation.Status.SUCCEEDED)),
            test_declined=Count("status", filter=IS_TEST & IS_DECLINED),
            unfinished=JSONBAgg("id", filter=~Q(status__in=Operation.FINAL)),
        )
    )


def _rolled_up(
    merchant: Merchant, begin: datetime, end: datetime, zone: ZoneInfo
) -> Iterator[AttemptRollup]:
    """Yield each day's sums, and the counts of charges that were unfinished at the time."""
    rollups = AttemptRollup.objects.filter(
        merchant=merchant, begins_at__gte=begin, begins_at__lt=end
    )
    first, last = begin.astimezone(zone).date(), end.astimezone(zone).date()
    days = [first + timedelta(days=offset) for offset in range((last - first).days + 1)]
    # A search among the midnights is much faster than converting each row's time to the zone.
    midnights = [start_of_day(day, zone) for day in days]
    day_number = Func(
        "begins_at",
        Value(midnights, ArrayField(DateTimeField())),
        function="width_bucket",
        output_field=IntegerField(),
    )
    sums = rollups.values_list("currency", day_number).annotate(*(Sum(name) for name in COUNTS))
    for currency, number, *totals in sums:
        counts = dict(zip(COUNTS, totals, strict=True))
        yield AttemptRollup(currency=currency, begins_at=midnights[number - 1], **counts)
    id_lists = rollups.filter(unfinished__isnull=False).values_list("unfinished", flat=True)
    unfinished = [charge_id for ids in id_lists for charge_id in ids or ()]
    for counts in _count_charges(Operation.objects.filter(id__in=unfinished)):
        yield AttemptRollup(retries=0, **counts)


def _attempts(row: AttemptRollup, merchant: Merchant) -> Attempts:
    if merchant.is_live:
        return Attempts(
            row.succeeded - row.test_succeeded,
            row.declined - row.test_declined,
            row.retries - row.test_retries,
        )
    return Attempts(row.succeeded, row.declined, row.retries)
