"""Keep the daily rollups of the ledger's large sources up to date."""

from __future__ import annotations

from datetime import UTC, datetime, timedelta
from zoneinfo import ZoneInfo

from django.db import transaction
from django.db.models import Max, Min

from orders.models import DailyRollup, Merchant, Operation
from orders.reports.daily_sums import Source
from orders.reports.ledger import BALANCE, RECORDS, open_operations
from orders.reports.money_movements import read_until_by_handler
from orders.reports.totals import start_of_day

# A day is summed once no transaction or late list can add to it.
CLOSED_AFTER = timedelta(days=1)
# Recent days are summed again on every run, which repairs a write that raced the last run.
RECOMPUTE_WINDOW = timedelta(days=7)
# Short, because an invalidation waits for the batch while it holds an order's lock.
BATCH = timedelta(days=7)
# After this many interruptions, the rest is left to the next run.
MAX_ATTEMPTS = 3


def roll_up(merchant: Merchant, *, now: datetime) -> None:
    """Sum the merchant's closed days that have no rollup yet."""
    DailyRollup.objects.filter(merchant=merchant).exclude(time_zone=merchant.time_zone).delete()
    refunds = open_operations(merchant.id).filter(type=Operation.Type.REFUND)
    # An open refund counts on the day it was sent once it succeeds.
    open_since = {
        DailyRollup.Source.REFUNDS.value: refunds.aggregate(at=Min("created_at"))["at"] or now,
        # A late or failing provider must not hold up the others: its rows invalidate their days.
        DailyRollup.Source.BALANCE.value: max(
            read_until_by_handler(merchant.id).values(), default=None
        ),
    }
    for source in (*RECORDS, BALANCE):
        if source.rollup and (since := open_since.get(source.rollup, now)):
            for _ in range(MAX_ATTEMPTS):
                if _extend(merchant, source, closed_before=min(since, now) - CLOSED_AFTER):
                    break


def rebuild(merchant_id: str, *, now: datetime) -> None:
    """Sum all of a merchant's days again, after rows were written with dates in the past."""
    for source in DailyRollup.Source.values:
        DailyRollup.invalidate(merchant_id, source, since=datetime.fromtimestamp(0, UTC))
    roll_up(Merchant.objects.get(id=merchant_id), now=now)


def _extend(merchant: Merchant, source: Source, *, closed_before: datetime) -> bool:
    """Sum the source's days in batches. Return False if another writer interrupted that."""
    zone = ZoneInfo(merchant.time_zone)

    def midnight(moment: datetime) -> datetime:
        return start_of_day(moment.astimezone(zone).date(), zone)

    stored = DailyRollup.objects.filter(merchant=merchant, source=source.rollup)
    rollups = stored.filter(excludes_tests=merchant.is_live)
    until = midnight(closed_before)
    if done_until := rollups.aggregate(at=Max("ends_at"))["at"]:
        begin = min(done_until, until - RECOMPUTE_WINDOW)
        earlier = rollups.filter(tax_by_rate__isnull=True)
        if source.tax_sign and (untaxed := earlier.aggregate(on=Min("day"))["on"]):
            begin = min(begin, start_of_day(untaxed, zone))  # summed by an earlier release
    else:
        begin = source.counted(merchant).aggregate(at=Min(source.at))["at"] or until
    begin = midnight(begin)
    while begin < until:
        end = min(midnight(begin + BATCH), until)
        with transaction.atomic():
            if not DailyRollup.try_lock(merchant.id, source.rollup):
                return False
            stored.exclude(excludes_tests=merchant.is_live).delete()
            # An invalidation since the last batch can have left earlier rows without a sum.
            skipped = source.counted(merchant).filter(**{f"{source.at}__lt": begin})
            if done_until := rollups.aggregate(at=Max("ends_at"))["at"]:
                skipped = skipped.filter(**{f"{source.at}__gte": done_until})
            if skipped.aggregate(at=Min(source.at))["at"]:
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
                    for entry in source.read(merchant, begin, end, with_tax=True)
                ),
                ignore_conflicts=True,
            )
        begin = end
    return True
