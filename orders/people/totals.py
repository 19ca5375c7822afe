"""Totals of the last days: what was captured, reserved, refunded and disputed, each by itself."""

from __future__ import annotations

from dataclasses import dataclass
from itertools import groupby

from django import forms
from django.http import HttpRequest, HttpResponse
from django.utils import timezone
from django.views.decorators.http import require_safe

from orders.currencies import format_amount
from orders.models import Merchant
from orders.people.merchant_choice import MerchantField, suggested_merchants
from orders.people.viewer import Viewer
from orders.reports.totals import DayTotal, daily_totals

DAYS = 30
# What is told of each currency, and has a chart where there is any of it.
MEASURES = {
    "captured": "Captured",
    "reserved": "Authorised",
    "refunded": "Refunded",
    "disputed": "Disputed",
}
# A chart's drawing, in units of its own; the browser scales it to the page.
WIDTH, HEIGHT, GAP = 360, 96, 2


@dataclass(frozen=True, slots=True, kw_only=True)
class Bar:
    """One day's bar, and what it says when one points at it."""

    x: float
    y: float
    width: float
    height: float
    words: str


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


class ChooseMerchant(forms.Form):
    merchant = MerchantField()


@require_safe
def totals(request: HttpRequest, viewer: Viewer) -> HttpResponse:
    """Show where the money of the last thirty days is, the merchant's own currency first."""
    suggestions = suggested_merchants(viewer)
    only = {"merchant": suggestions[0][0]} if len(suggestions) == 1 else None
    form = ChooseMerchant(request.GET if "merchant" in request.GET else only)
    chosen = form.cleaned_data["merchant"] if form.is_bound and form.is_valid() else None
    merchant = viewer.merchant or chosen
    context = {
        "form": None if viewer.merchant else form,
        "merchants": suggestions,
        "shop": merchant,
        "currencies": _currencies(merchant) if merchant else [],
        "days": DAYS,
        "measures": MEASURES,
        "width": WIDTH,
        "height": HEIGHT,
    }
    return viewer.page(request, "people/totals.html", context, section="totals")


def _currencies(merchant: Merchant) -> list[CurrencyTotals]:
    days = daily_totals(merchant.id, days=DAYS, time_zone=merchant.time_zone, now=timezone.now())
    grouped = groupby(days, lambda day: day.currency)
    currencies = [_currency_totals(currency, list(its_days)) for currency, its_days in grouped]
    own = merchant.currency.upper()
    return sorted(currencies, key=lambda each: (each.currency != own, each.currency))


def _currency_totals(currency: str, days: list[DayTotal]) -> CurrencyTotals:
    sums = {name: sum(getattr(day, name) for day in days) for name in MEASURES}
    highest = max(getattr(day, name) for day in days for name in MEASURES)
    left = sums["captured"] - sums["refunded"] - sums["disputed"]
    return CurrencyTotals(
        currency=currency.upper(),
        orders=sum(day.orders for day in days),
        figures=[(MEASURES[name], format_amount(sums[name], currency)) for name in MEASURES],
        left=format_amount(left, currency),
        # A currency in which nothing was sold has its figures, and nothing to draw.
        charts=[_chart(name, days, highest) for name in MEASURES if sums[name]]
        if sums["captured"]
        else [],
        highest=format_amount(highest, currency),
        rows=[
            (
                _date(day),
                day.orders,
                [format_amount(getattr(day, name), currency) for name in MEASURES],
            )
            for day in reversed(days)
            if day.orders
        ],
    )


def _chart(measure: str, days: list[DayTotal], highest: int) -> Chart:
    currency = days[0].currency
    amounts = [getattr(day, measure) for day in days]
    best = max(range(len(days)), key=amounts.__getitem__)
    total = format_amount(sum(amounts), currency)
    return Chart(
        name=MEASURES[measure],
        total=total,
        summary=f"{total} over {len(days)} days; the most,"
        f" {format_amount(amounts[best], currency)}, on {_date(days[best])}.",
        bars=[
            _bar(place, day, amounts[place], len(days), highest)
            for place, day in enumerate(days)
            if amounts[place] > 0
        ],
    )


def _bar(place: int, day: DayTotal, amount: int, days: int, highest: int) -> Bar:
    step = WIDTH / days
    # A day with any money is seen, however little beside the best one.
    height = max(2.0, amount / highest * HEIGHT)
    return Bar(
        x=round(place * step + GAP / 2, 1),
        y=round(HEIGHT - height, 1),
        width=round(step - GAP, 1),
        height=round(height, 1),
        words=f"{_date(day)}: {format_amount(amount, day.currency)}",
    )


def _date(day: DayTotal) -> str:
    return f"{day.day:%a} {day.day.day} {day.day:%b %Y}"
