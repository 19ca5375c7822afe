"""Keep the daily rollups of the ledger's large sources up to date."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta
from zoneinfo import ZoneInfo

from django.db import transaction
from django.db.models import Max, Q

from orders.journal.book import book
from orders.models import DailyRollup, Merchant
from orders.models.daily_rollups import CLOSED_AFTER
from orders.reports.daily_sums import Journal, Source
from orders.reports.ledger import BALANCE, JOURNAL
from orders.reports.money_movements import read_until_by_handler
from orders.reports.totals import start_of_day

# Recent days are summed again on every run, which repairs a write that raced the last run.
RECOMPUTE_WINDOW = timedelta(days=7)
# Short, because an invalidation waits for the batch while it holds an order's lock.
BATCH = timedelta(days=7)
# After this many interruptions, the rest is left to the next run.
MAX_ATTEMPTS = 3


def roll_up(merchant: Merchant, *, now: datetime) -> None:
    """Sum the merchant's closed days that have no rollup yet."""
    is_current = Q(time_zone=merchant.time_zone, source__in=[JOURNAL.rollup, BALANCE.rollup])
    DailyRollup.objects.filter(~is_current, merchant=merchant).delete()
    # A late or failing provider must not hold up the others: its rows invalidate their days.
    read_until = max(read_until_by_handler(merchant.id).values(), default=None)
    sources: list[tuple[Source | Journal, datetime | None]] = [
        (JOURNAL, now),
        (BALANCE, read_until),
    ]
    for source, until in sources:
        for _ in range(MAX_ATTEMPTS):
            if not until or _extend(merchant, source, closed_before=min(until, now) - CLOSED_AFTER):
                break


def rebuild(merchant_id: str, *, now: datetime) -> None:
    """Sum all of a merchant's days again, after rows were written with dates in the past."""
    book(Q(merchant=merchant_id))
    for source in (JOURNAL.rollup, BALANCE.rollup):
        DailyRollup.invalidate(merchant_id, source, since=datetime.fromtimestamp(0, UTC))
    roll_up(Merchant.objects.get(id=merchant_id), now=now)


def _extend(merchant: Merchant, source: Source | Journal, *, closed_before: datetime) -> bool:
    """Sum the source's days in batches. Return False if another writer interrupted that."""
    zone = ZoneInfo(merchant.time_zone)

    def midnight(moment: datetime) -> datetime:
        return start_of_day(moment.astimezone(zone).date(), zone)

    stored = DailyRollup.objects.filter(merchant=merchant, source=source.rollup)
    rollups = stored.filter(excludes_tests=merchant.is_live)
    until = midnight(closed_before)
    if done_until := rollups.aggregate(at=Max("ends_at"))["at"]:
        begin = min(done_until, until - RECOMPUTE_WINDOW)
    else:
        begin = source.first_at(merchant, None, until) or until
    begin = midnight(begin)
    while begin < until:
        end = min(midnight(begin + BATCH), until)
        with transaction.atomic():
            if not DailyRollup.try_lock(merchant.id, source.rollup):
                return False
            stored.exclude(excludes_tests=merchant.is_live).delete()
            # An invalidation since the last batch can have left earlier rows without a sum.
            if source.first_at(merchant, rollups.aggregate(at=Max("ends_at"))["at"], begin):
                return False
            rollups.filter(ends_at__gt=begin, ends_at__lte=end).delete()
            DailyRollup.objects.bulk_create(
                (
                    DailyRollup(
                        merchant=merchant,
                        time_zone=merchant.time_zone,
                        excludes_tests=merchant.is_live,
                        source=source.rollup,
                        ends_at=start_of_day(entry.day + timedelta(days=1), zone),
                        **entry._asdict(),
                    )
                    for entry in source.read(merchant, begin, end)
                ),
                ignore_conflicts=True,
            )
        begin = end
    return True
