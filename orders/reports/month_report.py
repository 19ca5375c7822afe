"""A month's sales, tax, refunds, disputes, fees and payouts, by provider and currency."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field, replace
from datetime import date, datetime, timedelta
from typing import NamedTuple

from django.db.models import QuerySet

from orders.accounting.order_account import account_of
from orders.accounting.refund_records import ACCOUNT_FIELDS
from orders.handlers.registry import label_of
from orders.models import BalanceTransaction, Merchant, Order, Payout
from orders.reports.balance_gaps import BalanceGaps, balance_gaps
from orders.reports.daily_sums import Entry
from orders.reports.ledger import JOURNAL, OFFLINE_REFUND
from orders.reports.month_taxes import OFFLINE_FIGURES, RATE_FIGURES, RateLine, rate_lines
from orders.reports.period_totals import (
    Amounts,
    Period,
    offline_refunds_of,
    reading_period,
    totals_of,
)
from orders.reports.supplier_payouts import supplier_payouts

Kind = BalanceTransaction.Kind
# Each figure's column in the file, and its label.
FIGURES = {
    "sales": "Sales",
    "refunds": "Refunds",
    "disputes": "Disputes",
    "fees": "Fees",
    "net": "Net",
    "tax_collected": "Tax collected",
    "tax_refunded": "Tax refunded",
    "tax_disputed": "Tax disputed",
    "tax": "Net tax",
    **OFFLINE_FIGURES,
    "bank_payouts": "Bank payouts",
}
ALL_PROVIDERS = "All providers"


class Figure(NamedTuple):
    """Minor units; None if unknown. Unless `is_complete`, the true amount can differ."""

    amount: int | None
    is_complete: bool = True


UNKNOWN = Figure(None, is_complete=False)


@dataclass(frozen=True, slots=True, kw_only=True)
class Line:
    """One provider's `FIGURES` in one currency, or their sum. `notes` explain what is missing."""

    provider: str
    currency: str
    payments: int
    figures: dict[str, Figure]
    notes: list[str]


@dataclass(frozen=True, slots=True, kw_only=True)
class CurrencyReport:
    """`rates` add up to the tax of `total`."""

    currency: str
    providers: list[Line]
    total: Line
    rates: list[RateLine] = field(default_factory=list)


@dataclass(frozen=True, slots=True, kw_only=True)
class MonthReport:
    """`gaps` covers idle providers too. Totals omit supplier payouts and both refund fields."""

    period: Period
    currencies: list[CurrencyReport]
    gaps: dict[str, BalanceGaps]
    pending_refunds: dict[str, int]
    offline_refunds: dict[str, int]

    @property
    def supplier_payouts(self) -> QuerySet[Payout]:
        return supplier_payouts(self.period.merchant, begin=self.period.begin, end=self.period.end)


def rate_figures(line: RateLine) -> dict[str, Figure]:
    figures = {
        name: Figure(line.amounts[name], name not in line.incomplete) for name in RATE_FIGURES
    }
    return {
        name: each if each.amount or each.is_complete else UNKNOWN for name, each in figures.items()
    }


def month_report(merchant: Merchant, month: date, *, now: datetime) -> MonthReport:
    """Return the report for a day's month in the merchant's time zone, its own currency first."""
    first = month.replace(day=1)
    last = (first + timedelta(days=31)).replace(day=1) - timedelta(days=1)
    with reading_period(merchant, first=first, last=last) as period:
        gaps = balance_gaps(period, now=now)
    lines = [line for handler in gaps for line in _lines(period, handler, gaps[handler])]
    is_balance_complete = all(each.is_complete for each in gaps.values())
    totals = totals_of(period)
    currencies = []
    for each in totals:
        if providers := [line for line in lines if line.currency == each.currency]:
            total = _sum(providers, is_balance_complete=is_balance_complete)
            rates = rate_lines(row for row in period.recorded if row.currency == each.currency)
            for rate in rates if period.unbooked else ():
                rate.incomplete.update(RATE_FIGURES)
            currencies.append(
                CurrencyReport(
                    currency=each.currency, providers=providers, total=total, rates=rates
                )
            )
    return MonthReport(
        period=period,
        currencies=currencies,
        gaps={label_of(handler): each for handler, each in gaps.items()},
        pending_refunds={
            each.currency: amount for each in totals if (amount := each.total.pending_refunds)
        },
        offline_refunds=offline_refunds_of(period),
    )


def unassigned_orders(period: Period) -> Iterator[tuple[Order, int]]:
    """Yield each order whose tax in the period can still be corrected, and its unassigned money."""
    rows = JOURNAL.between(period.merchant, period.begin, period.end).filter(is_unassigned=True)
    orders = Order.objects.filter(id__in=rows.exclude(tax=0).values("order"))
    orders = orders.select_related("checkout").only(*ACCOUNT_FIELDS, "merchant_order_id", "serial")
    for order in orders.order_by("id"):
        if amount := account_of(order).amount_unassigned:
            yield order, amount


def _lines(period: Period, handler: str, gaps: BalanceGaps) -> Iterable[Line]:
    recorded = [entry for entry in period.recorded if entry.handler == handler]
    reported = [entry for entry in period.reported if entry.handler == handler]
    for totals in totals_of(replace(period, recorded=recorded, reported=reported, pending=[])):
        currency, amounts = totals.currency, totals.total
        own_entries = [entry for entry in recorded if entry.currency == currency]
        provider_entries = [entry for entry in reported if entry.currency == currency]
        provider = label_of(handler)
        notes = []
        if gaps.is_complete and not provider_entries and amounts.fees is None:
            notes.append(
                f"{provider} reported nothing in {currency.upper()} for this month. Its fees may"
                " be in the currency that it settles in, or in the next month."
            )
        if any(entry.unknown_fees for entry in provider_entries):
            notes.append(f"{provider} did not state the fees of some or all movements.")
        figures = {
            "sales": Figure(amounts.gross),
            "refunds": Figure(amounts.refunds),
            "disputes": Figure(amounts.disputes),
            **_balance_figures(amounts, provider_entries, is_complete=gaps.is_complete),
            **_taxes(own_entries),
        }
        if period.unbooked:
            figures = {name: each._replace(is_complete=False) for name, each in figures.items()}
        yield Line(
            provider=provider,
            currency=currency,
            payments=amounts.payments,
            figures=figures,
            notes=notes,
        )


def _balance_figures(
    amounts: Amounts, reported: list[Entry], *, is_complete: bool
) -> dict[str, Figure]:
    fees = Figure(amounts.fees, is_complete and not any(each.unknown_fees for each in reported))
    payouts = Figure(amounts.payouts, is_complete)
    if amounts.fees is None or not (amounts.fees or fees.is_complete):
        fees = UNKNOWN
    if not (amounts.payouts or (reported and is_complete)):
        payouts = UNKNOWN
    net = UNKNOWN if fees.amount is None else Figure(amounts.net, fees.is_complete)
    return {"fees": fees, "net": net, "bank_payouts": payouts}


def _taxes(recorded: list[Entry]) -> dict[str, Figure]:
    def tax_in(*kinds: str, sign: int = 1) -> Figure:
        rates = (entry.tax_by_rate or () for entry in recorded if entry.kind in kinds)
        return Figure(sign * sum(tax for each in rates for *_, tax in each))

    return {
        "tax_collected": tax_in(Kind.CHARGE),
        "tax_refunded": tax_in(Kind.REFUND, sign=-1),
        "tax_disputed": tax_in(Kind.DISPUTE, sign=-1),
        "tax": tax_in(Kind.CHARGE, Kind.REFUND, Kind.DISPUTE),
        "tax_refunded_offline": tax_in(OFFLINE_REFUND, sign=-1),
        "tax_to_report": tax_in(Kind.CHARGE, Kind.REFUND, Kind.DISPUTE, OFFLINE_REFUND),
    }


def _sum(lines: list[Line], *, is_balance_complete: bool) -> Line:
    """Add up the providers. One without a line may still have unread fees or payouts."""
    figures = {}
    for name in FIGURES:
        parts = [line.figures[name] for line in lines]
        amount = sum(part.amount or 0 for part in parts)
        is_complete = all(part.is_complete for part in parts)
        if name in ("fees", "bank_payouts"):
            is_complete &= is_balance_complete
        figures[name] = Figure(amount, is_complete) if amount or is_complete else UNKNOWN
    sales, refunds, disputes, fees = (
        figures[name].amount or 0 for name in ("sales", "refunds", "disputes", "fees")
    )
    net = Figure(sales - refunds - disputes - fees, figures["fees"].is_complete)
    return Line(
        provider=ALL_PROVIDERS,
        currency=lines[0].currency,
        payments=sum(line.payments for line in lines),
        figures={**figures, "net": UNKNOWN if figures["fees"].amount is None else net},
        notes=[],
    )
