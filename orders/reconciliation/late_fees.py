"""Backfill fees for days whose sales or refunds were stored without them.

Each run reads the newest of those days, whose fees are the most likely to arrive. A cursor then
continues through the older ones. Some accounts never get their fees, so both passes end after a
few days without any.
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
    reading.fee_error = handler.balance_coverage.fee_error[:500]
    reading.fees_due_at = now + schedule.BALANCE_PERIOD
    if not reading.fee_error:
        day, has_more = _read_days(reading, handler, _next_day(reading, before=None), to_row)
        if day and not has_more:
            day = min(day, _next_day(reading, before=reading.fees_before) or day)
            day, has_more = _read_days(reading, handler, day, to_row)
        reading.fees_before = day + DAY if day else None
        if has_more:
            reading.due_at = reading.fees_due_at = now
    reading.save(update_fields=["fees_before", "fees_due_at", "fee_error", "due_at"])


def _read_days(
    reading: BalanceReading, handler: Handler, day: datetime | None, to_row: ToRow
) -> tuple[datetime | None, bool]:
    """Read backwards from a day. Return the next one, and whether to continue immediately."""
    started, misses, reason = Stopwatch.now(), 0, reading.fee_error
    while day and misses < MAX_DAYS_WITHOUT_FEES and started.ago() < schedule.BATCH_DURATION:
        connection.close()  # the provider can be slow
        try:
            entries = list(handler.balance_transactions(day, day + DAY))
        except ProviderUnreadable as error:
            entries, reason = [], reason or str(error)
        reason = reason or next((entry.fee_error for entry in entries if entry.fee_error), "")
        misses += not _update_day(reading, day, {e.reference: to_row(e) for e in entries})
        day = _next_day(reading, before=day)
    reading.fee_error = reason[:500]
    return day, bool(day and not misses)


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
