"""The dashboard's view."""

from __future__ import annotations

from datetime import datetime
from typing import Any
from urllib.parse import urlencode
from zoneinfo import ZoneInfo

from django import forms
from django.conf import settings
from django.http import HttpRequest, HttpResponse
from django.utils import timezone
from django.views.decorators.http import require_safe

from orders.models import Merchant
from orders.reports.money_movements import reading_errors
from orders.reports.totals import start_of_day
from orders.ui.dashboard.metrics import METRICS
from orders.ui.dashboard.periods import PRESETS, Period, PeriodForm
from orders.ui.dashboard.report import Report
from orders.ui.merchant_choice import MerchantField, suggested_merchants
from orders.ui.viewer import Viewer


class MerchantForm(forms.Form):
    merchant = MerchantField()


@require_safe
def dashboard(request: HttpRequest, viewer: Viewer) -> HttpResponse:
    """Show a merchant's figures and charts for a range of days in its time zone."""
    suggestions = suggested_merchants(viewer)
    only = {"merchant": suggestions[0][0]} if len(suggestions) == 1 else None
    form = MerchantForm(request.GET if "merchant" in request.GET else only)
    merchant = viewer.merchant or (form.cleaned_data["merchant"] if form.is_valid() else None)
    context = {
        "form": form if viewer.is_staff else None,
        "merchants": suggestions,
        "shop": merchant,
    }
    if merchant is not None:
        context |= _merchant_context(request, viewer, merchant, now=timezone.now())
    return viewer.page(request, "people/dashboard.html", context, section="dashboard")


def _merchant_context(
    request: HttpRequest, viewer: Viewer, merchant: Merchant, *, now: datetime
) -> dict[str, Any]:
    zone = ZoneInfo(merchant.time_zone)
    today = now.astimezone(zone).date()
    dates = PeriodForm(request.GET, today=today)
    wanted_currency = request.GET.get("currency", "").lower()
    scope = {"merchant": merchant.id} if viewer.is_staff else {}
    kept = scope | ({"currency": wanted_currency} if wanted_currency else {})
    preset = dates.cleaned_data["range"] if dates.is_valid() else ""
    context = {
        "dates": dates,
        "currency": wanted_currency,
        "presets": [
            (label, urlencode({**kept, "range": name}), name == preset)
            for name, label in PRESETS.items()
        ],
    }
    if not dates.is_valid():
        return context
    period: Period = dates.cleaned_data["period"]
    report = Report(viewer, merchant, period, now=now)
    retained_since = now - settings.SARVEX_AUDIT_RETENTION
    context |= {
        "dates": PeriodForm(today=today, initial=period.query),
        "period": period,
        "unbooked": report.unbooked,
        "overdue": report.overdue,
        "sync_errors": reading_errors([merchant.id]),
        "totals_query": urlencode(scope | period.query),
        "retries_since": report.retries_since and report.retries_since.astimezone(zone).date(),
    }
    if start_of_day(period.first, zone) < retained_since:
        context["retained_since"] = retained_since.astimezone(zone).date()
    if not report.currencies:
        return context | {"has_orders": merchant.orders.exists()}
    query = scope | ({"range": preset} if preset else period.query)
    return context | _figures(report, wanted_currency, query)


def _figures(report: Report, wanted_currency: str, query: dict[str, str]) -> dict[str, Any]:
    """Return the charts of one currency, and the totals of all."""
    currencies = report.currencies
    currency = wanted_currency if wanted_currency in currencies else currencies[0]
    cards = report.cards(currency)
    return {
        "shown_currency": currency,
        "cards": cards,
        "rows": list(zip(*(card.points for card in cards), strict=True))[::-1],
        "currencies": [
            {
                "code": code,
                "query": urlencode({**query, "currency": code}),
                "totals": [metric.read(report.total(code)) for metric in METRICS],
            }
            for code in currencies
        ],
    }
