"""Totals for a range of days, reconciled with the provider's money movements."""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from datetime import date, timedelta
from typing import Any
from urllib.parse import urlencode
from zoneinfo import ZoneInfo

from django import forms
from django.http import HttpRequest, HttpResponse
from django.utils import timezone
from django.views.decorators.http import require_safe

from orders.currencies import format_amount
from orders.journal.book import unbooked_notice
from orders.models import Merchant
from orders.reports import period_totals
from orders.reports.period_totals import Amounts
from orders.reports.reconcile_totals import Reconciliation, reconcile
from orders.ui.exports import date_field
from orders.ui.merchant_choice import MerchantField, suggested_merchants
from orders.ui.viewer import Viewer

DAYS = 30
MAX_CHART_DAYS = 92
# Each has a chart, unless it is zero.
MEASURES = {"gross": "Gross", "refunds": "Refunds", "disputes": "Disputes"}
PENDING = {
    "authorised": "Authorised, not captured",
    "pending_payments": "Pending payments",
    "pending_refunds": "Pending refunds",
}
COLUMNS = (*MEASURES.values(), "Fees", "Net", "Bank payouts")
NOT_REPORTED = "Not reported"
# A chart's dimensions in SVG units. The browser scales it to the page.
WIDTH, HEIGHT, GAP = 360, 96, 2


@dataclass(frozen=True, slots=True, kw_only=True)
class Bar:
    """One day's bar and its tooltip."""

    x: float
    y: float
    width: float
    height: float
    label: str


@dataclass(frozen=True, slots=True, kw_only=True)
class Chart:
    """One measure's days; all charts of a currency have one scale."""

    name: str
    total: str
    summary: str
    bars: list[Bar]


@dataclass(frozen=True, slots=True, kw_only=True)
class CurrencyTotals:
    currency: str
    orders: int
    figures: list[tuple[str, str]]
    left: str
    charts: list[Chart]
    highest: str
    rows: list[tuple[str, int, list[str]]]
    fees_complete: bool = True
    pending: list[tuple[str, str]] = field(default_factory=list)
    differences: list[tuple[str, str]] = field(default_factory=list)
    movements_net: str = ""


class DateRange(forms.Form):
    since = date_field("Start date")
    until = date_field("End date")

    def clean(self) -> dict[str, Any]:
        since, until = self.cleaned_data.get("since"), self.cleaned_data.get("until")
        if since and until and until < since:
            self.add_error("until", "The end date is before the start date.")
        return self.cleaned_data

    def days(self, merchant: Merchant) -> tuple[date, date]:
        """Return the first and last day; by default the 30 days up to today."""
        since, until = self.cleaned_data["since"], self.cleaned_data["until"]
        today = timezone.now().astimezone(ZoneInfo(merchant.time_zone)).date()
        last = until or max(today, since or today)
        return since or last - timedelta(days=DAYS - 1), last


class ChooseMerchant(DateRange):
    merchant = MerchantField(required=False)


@require_safe
def totals(request: HttpRequest, viewer: Viewer) -> HttpResponse:
    """Show each currency's totals, the merchant's own currency first."""
    suggestions = suggested_merchants(viewer)
    only = {"merchant": suggestions[0][0]} if len(suggestions) == 1 else {}
    values = {**only, **request.GET.dict()}
    form = (DateRange if viewer.merchant else ChooseMerchant)(values)
    context: dict[str, Any] = {"form": form, "merchants": suggestions}
    if not (form.is_valid() and (merchant := viewer.merchant or form.cleaned_data["merchant"])):
        return viewer.page(request, "people/totals.html", context, section="totals")
    first, last = form.days(merchant)
    values |= {"since": f"{first}", "until": f"{last}"}  # the form shows the defaults
    with period_totals.reading_period(merchant, first=first, last=last) as period:
        context |= {
            "shop": merchant,
            **_figures(period, first, last),
            "first": _date(first),
            "last": _date(last),
            "list_query": urlencode({name: values[name] for name in form.fields}),
            "may_export": viewer.has_permission("orders.export_lists"),
            "zero": format_amount(0, merchant.currency),
            "columns": COLUMNS,
            "width": WIDTH,
            "height": HEIGHT,
        }
        return viewer.page(request, "people/totals.html", context, section="totals")


def fees_text(amounts: Amounts, currency: str) -> str:
    """Return the fees; those that the provider has not reported are unknown, not zero."""
    if amounts.fees is None:
        return NOT_REPORTED
    return format_amount(amounts.fees, currency) + ("" if amounts.fees_complete else " so far")


def period_notes(period: period_totals.Period) -> dict[str, Any]:
    """Return the context for what a report's figures leave out."""
    other_activity = []
    for code, (gross, fees) in period_totals.other_activity_of(period).items():
        other_activity += [
            (f"Payments less refunds and disputes, {code.upper()}", format_amount(gross, code)),
            (
                f"Their fees, {code.upper()}",
                NOT_REPORTED if fees is None else format_amount(fees, code),
            ),
        ]
    return {"unbooked": unbooked_notice(period.unbooked), "other_activity": other_activity}


def _figures(period: period_totals.Period, first: date, last: date) -> dict[str, Any]:
    currencies = period_totals.totals_of(period)
    reconciliations = reconcile(period, currencies)
    offline = period_totals.offline_refunds_of(period)
    length = (last - first).days + 1
    days = [first + timedelta(days=n) for n in range(length if length <= MAX_CHART_DAYS else 0)]
    return {
        **period_notes(period),
        "currencies": [
            _currency_totals(each, reconciliations[each.currency], days) for each in currencies
        ],
        "offline_refunds": [
            (currency.upper(), format_amount(offline[currency], currency))
            for currency in sorted(offline)
        ],
    }


def _currency_totals(
    sums: period_totals.CurrencyTotals, reconciliation: Reconciliation, chart_days: list[date]
) -> CurrencyTotals:
    currency, total = sums.currency, sums.total
    highest = max(getattr(day, name) for day in sums.days.values() for name in MEASURES)
    has_charts = bool(chart_days) and total.gross > 0
    return CurrencyTotals(
        currency=currency.upper(),
        orders=total.payments,
        figures=list(zip(COLUMNS, _cells(total, currency), strict=True)),
        left=format_amount(total.net, currency),
        charts=[
            _chart(name, sums, chart_days, highest)
            for name in MEASURES
            if has_charts and getattr(total, name) > 0
        ],
        highest=format_amount(highest, currency),
        rows=[
            (_date(day), amounts.payments, _cells(amounts, currency))
            for day, amounts in reversed(sums.days.items())
            if replace(amounts, authorised=0, pending_payments=0, pending_refunds=0)
            != Amounts(fees_complete=amounts.fees_complete)
        ],
        fees_complete=total.fees_complete,
        pending=[
            (label, format_amount(getattr(total, name), currency))
            for name, label in PENDING.items()
            if getattr(total, name)
        ],
        differences=[
            (reason, format_amount(amount, currency))
            for reason, amount in reconciliation.differences.items()
        ],
        movements_net=format_amount(reconciliation.movements_net, currency),
    )


def _cells(amounts: Amounts, currency: str) -> list[str]:
    """Return the text under each of `COLUMNS`."""
    are_payouts_known = amounts.fees is not None or amounts.payouts
    payouts = format_amount(amounts.payouts, currency)
    payouts += "" if amounts.fees_complete else " so far"
    return [
        *(format_amount(getattr(amounts, name), currency) for name in MEASURES),
        fees_text(amounts, currency),
        format_amount(amounts.net, currency),
        payouts if are_payouts_known else NOT_REPORTED,
    ]


def _chart(
    measure: str, sums: period_totals.CurrencyTotals, days: list[date], highest: int
) -> Chart:
    amounts = [getattr(sums.days.get(day, Amounts()), measure) for day in days]
    best = max(range(len(days)), key=amounts.__getitem__)
    total = format_amount(sum(amounts), sums.currency)
    step = WIDTH / len(days)

    def bar(index: int) -> Bar:
        # Every non-zero day gets a visible bar, however small its amount.
        height = max(2.0, amounts[index] / highest * HEIGHT)
        return Bar(
            x=round(index * step + GAP / 2, 1),
            y=round(HEIGHT - height, 1),
            width=round(step - GAP, 1),
            height=round(height, 1),
            label=f"{_date(days[index])}: {format_amount(amounts[index], sums.currency)}",
        )

    return Chart(
        name=MEASURES[measure],
        total=total,
        summary=f"{total} in total; highest on {_date(days[best])},"
        f" at {format_amount(amounts[best], sums.currency)}.",
        bars=[bar(index) for index, amount in enumerate(amounts) if amount > 0],
    )


def _date(day: date) -> str:
    return f"{day:%a} {day.day} {day:%b %Y}"
