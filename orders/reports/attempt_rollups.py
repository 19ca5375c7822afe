"""Keep the rollups of payment attempts up to date. The payment flow writes none of them."""

from __future__ import annotations

import time
from datetime import UTC, datetime, timedelta

from django.db import transaction

from orders.models import AttemptRollup, AttemptRollupCursor, Merchant
from orders.reports.attempt_counts import count_periods, new_cursor, retries_since

# Rows carry the clock of the server that wrote them, and are committed a little later.
DELAY = timedelta(hours=6)
BATCH = timedelta(days=7)


def roll_up_due(*, now: datetime, time_limit: timedelta) -> None:
    """Advance every merchant's rollups by whole UTC days, until done or the time is up."""
    deadline, horizon = time.monotonic() + time_limit.total_seconds(), _horizon(now)
    current = AttemptRollupCursor.objects.filter(rolled_until__gte=horizon).values("merchant")
    for merchant in list(Merchant.objects.exclude(id__in=current)):
        while _advance(merchant, now=now):
            if time.monotonic() > deadline:
                return
        if time.monotonic() > deadline:
            return


def rebuild(merchant: Merchant, *, now: datetime) -> None:
    """Count again, after rows were added with past dates. Loses the counts of pruned requests."""
    with transaction.atomic(durable=True):
        AttemptRollupCursor.objects.filter(merchant=merchant).delete()
        AttemptRollup.objects.filter(merchant=merchant).delete()
    roll_up(merchant, now=now)


def roll_up(merchant: Merchant, *, now: datetime) -> None:
    """Bring one merchant's rollups up to date, however long it takes."""
    while _advance(merchant, now=now):
        pass


def _horizon(now: datetime) -> datetime:
    return (now - DELAY).astimezone(UTC).replace(hour=0, minute=0, second=0, microsecond=0)


@transaction.atomic(durable=True)
def _advance(merchant: Merchant, *, now: datetime) -> bool:
    """Roll up the next batch, and return whether more is due."""
    cursors = AttemptRollupCursor.objects.filter(merchant=merchant)
    if not cursors.exists():
        AttemptRollupCursor.objects.bulk_create([new_cursor(merchant)], ignore_conflicts=True)
    cursor, horizon = cursors.select_for_update(skip_locked=True).first(), _horizon(now)
    if cursor is None or cursor.rolled_until >= horizon:
        return False
    end = min(cursor.rolled_until + BATCH, horizon)
    rows = count_periods(merchant.id, begin=cursor.rolled_until, end=end)
    AttemptRollup.objects.bulk_create(rows)
    cursor.retries_since, cursor.rolled_until = retries_since(cursor, now=now), end
    cursor.save(update_fields=["retries_since", "rolled_until"])
    return end < horizon
