"""Read days again whose sales or refunds were stored without fees.

A cursor goes through those days from the newest to the oldest, and then starts again. Some accounts
never get their fees, so a run ends after a few days without any.
"""

from __future__ import annotations

from collections.abc import Callable
from datetime import UTC, datetime, timedelta

from django.db import connection, transaction
from django.db.models import Max, QuerySet

from orders.clock import Stopwatch
from orders.handlers.balance import CALCULATED_PAYOUT, BalanceTransactionData
from orders.handlers.base import Handler, ProviderUnreadable
from orders.models import BalanceReading, BalanceTransaction, DailyRollup
from orders.reconciliation import schedule

DAY = timedelta(days=1)
MAX_DAYS_WITHOUT_FEES = 5
Kind = BalanceTransaction.Kind
ToRow = Callable[[BalanceTransactionData], BalanceTransaction]


def add_late_fees(
    reading: BalanceReading, handler: Handler, *, to_row: ToRow, now: datetime
) -> None:
    """Read the next days if they are due, and store why fees are still missing."""
    if reading.fees_due_at and now < reading.fees_due_at <= now + schedule.MAX_DELAY:
        return
    started, misses, reason = Stopwatch.now(), 0, ""
    day = _next_day(reading, before=reading.fees_before) or _next_day(reading, before=None)
    while day and misses < MAX_DAYS_WITHOUT_FEES and started.ago() < schedule.BATCH_DURATION:
        connection.close()  # the provider can be slow
        try:
            entries = list(handler.balance_transactions(day, day + DAY))
        except ProviderUnreadable as error:
            entries, reason = [], reason or str(error)
        reason = reason or next((entry.fee_error for entry in entries if entry.fee_error), "")
        misses += not _update_day(reading, day, {e.reference: to_row(e) for e in entries})
        day = _next_day(reading, before=day)
    reading.fees_before = day + DAY if day else None
    reading.fees_due_at = now + schedule.BALANCE_PERIOD
    reading.fee_error = reason[:500]
    if day and not misses:
        reading.due_at = reading.fees_due_at = now
    reading.save(update_fields=["fees_before", "fees_due_at", "fee_error", "due_at"])


def _rows(reading: BalanceReading) -> QuerySet[BalanceTransaction]:
    return BalanceTransaction.objects.filter(merchant=reading.merchant_id, handler=reading.handler)


def _next_day(reading: BalanceReading, *, before: datetime | None) -> datetime | None:
    rows = _rows(reading).filter(is_fee_known=False, kind__in=(Kind.CHARGE, Kind.REFUND))
    if before:
        rows = rows.filter(made_at__lt=before)
    newest: datetime | None = rows.aggregate(at=Max("made_at"))["at"]
    return newest and newest.astimezone(UTC).replace(hour=0, minute=0, second=0, microsecond=0)


@transaction.atomic
def _update_day(
    reading: BalanceReading, day: datetime, reported: dict[str, BalanceTransaction]
) -> bool:
    """Store a day's new fees and recalculate its payouts. Return whether there were any."""
    BalanceReading.objects.select_for_update().get(id=reading.id)  # an export also reads
    stored = _rows(reading).filter(made_at__gte=day, made_at__lt=day + DAY)
    changed = []
    for row in stored.exclude(kind=Kind.PAYOUT):
        new = reported.get(row.reference)
        if new is None or new.gross != row.gross or (row.is_fee_known and not new.is_fee_known):
            return False  # another account or a partial report, whose payouts would be wrong
        if new.is_fee_known and not row.is_fee_known:
            new.id = row.id
            changed.append(new)
    if not changed:
        return False
    fields = ["fee", "fee_tax", "net", "is_fee_known"]
    BalanceTransaction.objects.bulk_update(changed, fields, batch_size=500)
    # Fees can bring a day's sum to zero, or away from it.
    stored.filter(kind=Kind.PAYOUT, category=CALCULATED_PAYOUT).update(gross=0, net=0)
    BalanceTransaction.objects.bulk_create(
        [r for r in reported.values() if (r.kind, r.category) == (Kind.PAYOUT, CALCULATED_PAYOUT)],
        update_conflicts=True,
        unique_fields=["merchant", "handler", "reference"],
        update_fields=["gross", "net"],
    )
    DailyRollup.invalidate(reading.merchant_id, DailyRollup.Source.BALANCE, since=day)
    return True
