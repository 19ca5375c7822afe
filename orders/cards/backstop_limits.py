"""Work out the limits that the provider enforces even if it cannot ask Sarvex.

Each is the mandate's limit plus the card's spending that the provider may count and the mandate
does not: refunded payments, and payments of an earlier period of the mandate. So the provider does
not decline a payment that the mandate allows.
"""

from __future__ import annotations

from datetime import UTC, date, datetime, time, timedelta
from zoneinfo import ZoneInfo

from django.db.models import Q, Sum

from orders.base.mandate_terms import PERIODIC_LIMITS
from orders.core.spending.mandate_usage import periods
from orders.currencies import DEFAULT_MAXIMUM
from orders.models import Card, Mandate, Reservation

# The periods that issuers support.
PERIODS = {"day": "max_per_day", "week": "max_per_week", "month": "max_per_month"}
FIELDS = {"purchase": "max_per_purchase", **PERIODS, "total": "max_total"}
# A limit is raised this long before the mandate's period ends, which leaves time for retries.
LEAD_TIME = timedelta(minutes=15)


def mandate_limits(mandate: Mandate) -> dict[str, int]:
    """Return the limits of an unused card. An approver can allow more than `approval_above`."""
    limits = {name: amount for name, field in FIELDS.items() if (amount := getattr(mandate, field))}
    # Without any limit, Stripe allows only 500 USD a day.
    return limits or {"purchase": smallest_periodic_limit(mandate) or DEFAULT_MAXIMUM}


def smallest_periodic_limit(mandate: Mandate) -> int | None:
    return min(filter(None, (getattr(mandate, name) for name in PERIODIC_LIMITS)), default=None)


def card_limits(card: Card, *, now: datetime) -> dict[str, int]:
    """Return the limits that a locked card needs until `next_review_at`."""
    mandate, limits = card.mandate, mandate_limits(card.mandate)
    if "total" in limits:
        limits["total"] += _uncounted(card, date.min, datetime.fromtimestamp(0, UTC))
    for name in limits.keys() & PERIODS.keys():
        _, end = _mandate_period(mandate, name, now)
        limits[name] += max(
            _uncounted(card, _mandate_period(mandate, name, at)[0], _provider_period(name, at)[0])
            for at in (now, end)
            if at <= now + LEAD_TIME
        )
    return limits


def next_review_at(mandate: Mandate, *, now: datetime) -> datetime | None:
    """Return when time alone can next change a card's limits."""
    times = []
    for name in mandate_limits(mandate).keys() & PERIODS.keys():
        _, end = _mandate_period(mandate, name, now)
        times += [end - LEAD_TIME, end, _provider_period(name, now)[1]]
    return min((at for at in times if at > now), default=None)


def _uncounted(card: Card, first_day: date, provider_start: datetime) -> int:
    """Return the maximum that the provider's period counts beyond the mandate's.

    The provider may count a capture on its own date. A hold from before its period is added only
    once it is captured, because open holds would otherwise multiply the limit.
    """
    captures = card.transactions.filter(is_refund=False, amount__gt=0)
    captured = captures.filter(created_at__gte=provider_start).aggregate(
        sum=Sum("amount", default=0)
    )
    reserved = Reservation.objects.filter(operation__card=card).aggregate(
        held_earlier=Sum(
            "held", filter=Q(day__lt=first_day, created_at__gte=provider_start), default=0
        ),
        counted=Sum("spent", filter=Q(day__gte=first_day), default=0),
    )
    return max(int(captured["sum"] + reserved["held_earlier"] - reserved["counted"]), 0)


def _mandate_period(mandate: Mandate, name: str, at: datetime) -> tuple[date, datetime]:
    """Return the first day and the end of the mandate's period."""
    start, end = periods(at, mandate.time_zone)[PERIODS[name]]
    return start, datetime.combine(end, time(), ZoneInfo(mandate.time_zone)).astimezone(UTC)


def _provider_period(name: str, at: datetime) -> tuple[datetime, datetime]:
    """Return the start and end of the provider's period: in UTC, with weeks from Sunday."""
    shift = timedelta(days=1 if name == "week" else 0)
    start, end = periods(at + shift)[PERIODS[name]]
    return datetime.combine(start - shift, time(), UTC), datetime.combine(end - shift, time(), UTC)
