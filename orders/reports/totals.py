"""Current order amounts by order date. For totals by transaction date, see `period_totals`."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import date, datetime, timedelta
from datetime import time as clock_time
from zoneinfo import ZoneInfo

from django.db.models import Count, Q, Sum
from django.db.models.functions import Coalesce, TruncDate

from orders.core.mode_filters import IS_COUNTED
from orders.models import Order

IS_AUTHORISED = Q(payment_status=Order.Payment.AUTHORIZED)


@dataclass(frozen=True, slots=True, kw_only=True)
class DayTotal:
    """One day's orders in one currency, without cancelled ones. Amounts are in minor units.

    `reserved` is authorised but not captured. `refunded` and `disputed` are the parts of `captured`
    that the merchant has lost since, on any date.
    """

    day: date
    currency: str
    orders: int = 0
    captured: int = 0
    reserved: int = 0
    refunded: int = 0
    disputed: int = 0


def start_of_day(day: date, time_zone: ZoneInfo) -> datetime:
    """Return local midnight, also on days when daylight saving time changes."""
    return datetime.combine(day, clock_time.min, tzinfo=time_zone)


def daily_totals(merchant_id: str, *, days: int, time_zone: str, now: datetime) -> list[DayTotal]:
    """Return each currency's totals for the last `days` days including today, oldest first.

    Days without orders have zero totals, for every currency that has an order in the period.
    """
    zone = ZoneInfo(time_zone)
    today = now.astimezone(zone).date()
    dates = [today - timedelta(days=days_ago) for days_ago in reversed(range(days))]
    rows = (
        Order.objects.filter(
            IS_COUNTED,
            merchant_id=merchant_id,
            created_at__gte=start_of_day(dates[0], zone),
            created_at__lt=start_of_day(today + timedelta(days=1), zone),
        )
        .exclude(status=Order.Status.CANCELLED)
        .values("currency", day=TruncDate("created_at", tzinfo=zone))
        .annotate(
            orders=Count("pk"),
            captured=Sum("amount_captured"),
            reserved=Coalesce(Sum("amount_total", filter=IS_AUTHORISED), 0),
            refunded=Sum("amount_refunded"),
            disputed=Sum("amount_disputed"),
        )
        .order_by()
    )
    totals = {(row["currency"], row["day"]): DayTotal(**row) for row in rows}
    return [
        totals.get((currency, day)) or DayTotal(day=day, currency=currency)
        for currency in sorted({currency for currency, _ in totals})
        for day in dates
    ]
