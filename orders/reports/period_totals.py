"""Gross, refunds, disputes, fees, net and payouts for any range of days, per currency."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import date, datetime, timedelta
from zoneinfo import ZoneInfo

from django.utils import timezone

from audit.snapshot import consistent_snapshot
from orders.base.inline import page_query_plan
from orders.handlers.registry import coverage_of
from orders.journal.book import book_for_report
from orders.models import BalanceTransaction, Merchant
from orders.reports.daily_sums import Entry
from orders.reports.ledger import (
    BALANCE,
    JOURNAL,
    OFFLINE_REFUND,
    OTHER_FEE,
    PENDING,
    UNRELATED,
    entries,
)
from orders.reports.money_movements import overdue_balances, read_until_by_handler
from orders.reports.totals import start_of_day

Kind = BalanceTransaction.Kind


@dataclass(frozen=True, slots=True, kw_only=True)
class Amounts:
    """Minor units of one currency.

    `refunds` and `disputes` are positive for outgoing money, net of reversals. `fees` is None
    where money moved and the provider has reported nothing; unless `fees_complete`, more fees
    and payouts may follow. `payouts` went to the merchant's bank. The last three are pending.
    """

    payments: int = 0
    gross: int = 0
    refunds: int = 0
    disputes: int = 0
    fees: int | None = 0
    fees_complete: bool = True
    payouts: int = 0
    authorised: int = 0
    pending_payments: int = 0
    pending_refunds: int = 0

    @property
    def net(self) -> int:
        """Gross less refunds, disputes and the fees reported so far."""
        return self.gross - self.refunds - self.disputes - (self.fees or 0)


@dataclass(frozen=True, slots=True, kw_only=True)
class CurrencyTotals:
    """`days` has only the days with activity, oldest first."""

    currency: str
    total: Amounts
    days: dict[date, Amounts]


@dataclass(frozen=True, slots=True, kw_only=True)
class Period:
    """A merchant's ledger from `begin` to before `end`.

    `read_until` says, by handler, up to when `reported` has the provider's balance transactions.
    `overdue` has the handlers for which that is too early, with None for one never read.
    `unrelated` are the transactions of payments without an order, as from the merchant's own site.
    `recorded` is the journal, which still lacks changes of `unbooked` orders.
    """

    merchant: Merchant
    begin: datetime
    end: datetime
    recorded: list[Entry]
    reported: list[Entry]
    unrelated: list[Entry]
    pending: list[Entry]
    unbooked: int
    read_until: dict[str, datetime]
    overdue: dict[str, datetime | None]

    def is_overdue(self, day: date) -> bool:
        """Whether an overdue balance may hold more fees or payouts for a day."""
        zone = ZoneInfo(self.merchant.time_zone)
        return any(at is None or at.astimezone(zone).date() <= day for at in self.overdue.values())

    def is_read(self, entry: Entry) -> bool:
        """Whether the provider's balance was read past a recorded entry."""
        return entry.handler in self.read_until and entry.last_at <= self.read_until[entry.handler]


def read_period(merchant: Merchant, *, first: date, last: date) -> Period:
    """Read the days from `first` to `last` inclusive, in the merchant's time zone."""
    with reading_period(merchant, first=first, last=last) as period:
        return period


@contextmanager
def reading_period(merchant: Merchant, *, first: date, last: date) -> Iterator[Period]:
    """Bring the journal up to date, then read the days and run the block in one snapshot."""
    unbooked = book_for_report([merchant.id])
    with consistent_snapshot():
        yield _read_period(merchant, first, last, unbooked)


def _read_period(merchant: Merchant, first: date, last: date, unbooked: int) -> Period:
    zone = ZoneInfo(merchant.time_zone)
    begin, end = start_of_day(first, zone), start_of_day(last + timedelta(days=1), zone)
    with page_query_plan():
        balance = list(entries(merchant, BALANCE, begin=begin, end=end))
        return Period(
            merchant=merchant,
            begin=begin,
            end=end,
            recorded=list(entries(merchant, JOURNAL, begin=begin, end=end)),
            unbooked=unbooked,
            reported=[entry for entry in balance if entry.kind not in UNRELATED],
            unrelated=[entry for entry in balance if entry.kind in UNRELATED],
            pending=list(entries(merchant, *PENDING, begin=begin, end=end)),
            read_until=read_until_by_handler(merchant.id),
            overdue=overdue_balances(merchant.id, begin=begin, end=end, now=timezone.now()),
        )


def offline_refunds_of(period: Period) -> dict[str, int]:
    """Sum by currency the refunds recorded as paid another way. Totals exclude them."""
    sums: Counter[str] = Counter()
    for entry in period.recorded:
        if entry.kind == OFFLINE_REFUND:
            sums[entry.currency] -= entry.amount
    return dict(sums)


def other_activity_of(period: Period) -> dict[str, tuple[int, int | None]]:
    """Sum by currency the gross and fees of payments without an order. None is an unknown fee."""
    sums: dict[str, Counter[str]] = defaultdict(Counter)
    for entry in period.unrelated:
        fee = -entry.amount if entry.kind == OTHER_FEE else 0
        sums[entry.currency].update(
            gross=entry.amount + fee, fees=entry.fee + fee, unknown=entry.unknown_fees
        )
    return {
        currency: (each["gross"], None if each["unknown"] else each["fees"])
        for currency, each in sorted(sums.items())
    }


def totals_of(period: Period) -> list[CurrencyTotals]:
    """Sum a period by currency and day."""
    sums: dict[str, dict[date, Counter[str]]] = defaultdict(lambda: defaultdict(Counter))
    for entry in period.recorded:
        day = sums[entry.currency][entry.day]
        if entry.kind != OFFLINE_REFUND and (entry.count or entry.amount):  # at the provider
            day["recorded"] += 1
            day["unread"] += not period.is_read(entry)
        day[entry.kind] += entry.amount
        day["payments"] += entry.count if entry.kind == Kind.CHARGE else 0
    for entry in period.reported:
        day = sums[entry.currency][entry.day]
        day["reported"] += entry.kind != Kind.PAYOUT
        day["unknown_fees"] += entry.unknown_fees
        day["estimated"] += not coverage_of(entry.handler).is_exact
        day["fees"] += entry.fee - (entry.amount if entry.kind == Kind.FEE else 0)
        day["payouts"] -= entry.amount if entry.kind == Kind.PAYOUT else 0
    for entry in period.pending:
        sums[entry.currency][entry.day][entry.kind] += entry.amount
    own = period.merchant.currency.lower()
    return [
        _currency_totals(period, currency, sums[currency])
        for currency in sorted(sums, key=lambda currency: (currency != own, currency))
    ]


def _currency_totals(
    period: Period, currency: str, days: dict[date, Counter[str]]
) -> CurrencyTotals:
    total: Counter[str] = Counter()
    for sums in days.values():
        total.update(sums)
    return CurrencyTotals(
        currency=currency,
        total=_amounts(total, is_overdue=bool(period.overdue)),
        days={day: _amounts(days[day], is_overdue=period.is_overdue(day)) for day in sorted(days)},
    )


def _amounts(sums: Counter[str], *, is_overdue: bool) -> Amounts:
    is_unreported = bool(sums["recorded"]) and not sums["reported"]
    is_unknown = (is_unreported or bool(sums["unknown_fees"])) and not sums["fees"]
    is_partial = sums["unread"] or sums["unknown_fees"] or sums["estimated"]
    return Amounts(
        payments=sums["payments"],
        gross=sums[Kind.CHARGE],
        refunds=-sums[Kind.REFUND],
        disputes=-sums[Kind.DISPUTE],
        fees=None if is_unknown else sums["fees"],
        fees_complete=not (is_unknown or is_overdue or is_partial),
        payouts=sums["payouts"],
        authorised=sums["authorised"],
        pending_payments=sums["pending_payments"],
        pending_refunds=sums["pending_refunds"],
    )
