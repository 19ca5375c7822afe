"""Describe the gaps in each provider's fees and bank payouts for a period."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime, timedelta
from math import ceil
from zoneinfo import ZoneInfo

from orders.handlers.balance import BalanceCoverage
from orders.handlers.registry import configured_handlers, coverage_of, label_of
from orders.models import BalanceReading
from orders.reports.money_movements import OVERDUE_AFTER, reports_movements
from orders.reports.period_totals import Period


@dataclass(frozen=True, slots=True, kw_only=True)
class BalanceGaps:
    """`missing` lists why the figures are incomplete. `limits` describes other caveats."""

    missing: list[str]
    limits: str = ""

    @property
    def is_complete(self) -> bool:
        return not self.missing

    @property
    def notes(self) -> list[str]:
        return [*self.missing, *filter(None, [self.limits])]


def balance_gaps(period: Period, *, now: datetime) -> dict[str, BalanceGaps]:
    """Return the gaps of each handler that has, or may yet report, transactions in the period."""
    merchant = period.merchant
    readings = {each.handler: each for each in BalanceReading.objects.filter(merchant=merchant)}
    configured = configured_handlers(merchant.id)
    active = {entry.handler for entry in (*period.recorded, *period.reported)}
    expected = filter(reports_movements, configured if merchant.created_at < period.end else ())
    without_fees = {entry.handler for entry in period.reported if entry.unknown_fees}
    gaps = {}
    for name in sorted({*active, *expected}, key=label_of):
        provider = label_of(name)
        if not reports_movements(name):
            reason = f"Sarvex cannot read fees or bank payouts from {provider}. See its dashboard."
            gaps[name] = BalanceGaps(missing=[reason])
            continue
        coverage = coverage_of(name)
        reading = readings.get(name)
        missing = _before_reading(period, provider, reading)
        if reading is None or reading.read_until < period.end:
            missing.append(_progress(period, provider, reading, now=now))
            missing += _causes(provider, reading, coverage, is_configured=name in configured)
        if name in without_fees and name in configured and reading and reading.fee_error:
            missing.append(f"Sarvex adds missing fees once it can read them. {reading.fee_error}")
        limits = coverage.limits if name in active else ""
        if name in active and not coverage.is_exact:
            missing, limits = [*missing, limits or f"{provider}'s fees are estimated."], ""
        gaps[name] = BalanceGaps(missing=missing, limits=limits)
    return gaps


def late_syncs(period: Period, *, now: datetime) -> dict[str, datetime | None]:
    """Return the overdue balances that deserve a warning, and how far each was read.

    A new connection gets time for its first sync, and some providers always report late.
    """
    if not period.overdue:
        return {}
    merchant = period.merchant
    connected_at = dict(merchant.provider_credentials.values_list("handler", "updated_at"))
    return {
        name: read_until
        for name, read_until in period.overdue.items()
        if now - (read_until or connected_at.get(name, merchant.created_at))
        > OVERDUE_AFTER + coverage_of(name).delay
    }


def _before_reading(period: Period, provider: str, reading: BalanceReading | None) -> list[str]:
    if reading is None or reading.begins_at <= max(period.begin, period.merchant.created_at):
        return []
    since = _time(period, reading.begins_at)
    return [f"Fees and bank payouts before {since} are missing: {provider} no longer had them."]


def _progress(
    period: Period, provider: str, reading: BalanceReading | None, *, now: datetime
) -> str:
    if reading is None or reading.read_until <= max(period.begin, reading.begins_at):
        return f"{provider}'s fees and bank payouts have not been read for this month yet."
    until = _time(period, min(reading.read_until, now))
    return f"{provider}'s fees and bank payouts have been read only up to {until}."


def _causes(
    provider: str, reading: BalanceReading | None, coverage: BalanceCoverage, *, is_configured: bool
) -> list[str]:
    if not is_configured:
        return [f"{provider} is no longer connected, so the rest cannot be read."]
    causes = []
    if (days := coverage.delay / timedelta(days=1)) > 1:
        causes.append(f"{provider} reports them about {ceil(days)} days late.")
    if reading and reading.error:
        causes.append(f"The last attempt to read them failed: {reading.error}")
    return causes


def _time(period: Period, moment: datetime) -> str:
    local = moment.astimezone(ZoneInfo(period.merchant.time_zone))
    return f"{local.day} {local:%b %Y, %H:%M}"
