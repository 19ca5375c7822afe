"""A merchant's figures for a period, arranged as the dashboard shows them."""

from __future__ import annotations

from dataclasses import dataclass, replace
from datetime import datetime
from urllib.parse import urlencode
from zoneinfo import ZoneInfo

from orders.handlers.registry import label_of
from orders.journal.book import unbooked_notice
from orders.models import Merchant
from orders.reports.attempt_counts import Attempts, attempt_counts
from orders.reports.balance_gaps import late_syncs
from orders.reports.period_totals import Amounts, reading_period, totals_of
from orders.ui.dashboard.charts import Chart, Point, bar_chart
from orders.ui.dashboard.metrics import METRICS, Figures, Metric, MetricValue, sum_amounts
from orders.ui.dashboard.periods import Period
from orders.ui.viewer import Viewer


@dataclass(frozen=True, slots=True, kw_only=True)
class Card:
    """One metric: its total, and a point for each bucket, which the chart and the table show."""

    metric: Metric
    total: MetricValue
    url: str
    points: list[Point]
    chart: Chart


class Report:
    """Reads a merchant's period once, for all currencies."""

    def __init__(
        self, viewer: Viewer, merchant: Merchant, period: Period, *, now: datetime
    ) -> None:
        self.merchant, self.period, self.is_staff = merchant, period, viewer.is_staff
        self._orders_url, self._totals_url = viewer.url("purchases"), viewer.url("totals")
        with reading_period(merchant, first=period.first, last=period.last) as self._ledger:
            self._late_syncs = late_syncs(self._ledger, now=now)
            counts = attempt_counts(merchant, first=period.first, last=period.last, now=now)
        self._money = {each.currency: each for each in totals_of(self._ledger)}
        self._attempts, self.retries_since = counts.days, counts.retries_since

    @property
    def currencies(self) -> list[str]:
        """The currencies with any activity, the merchant's own first."""
        codes = {*self._money, *self._attempts}
        return sorted(codes, key=lambda code: (code != self.merchant.currency, code))

    @property
    def unbooked(self) -> str:
        return unbooked_notice(self._ledger.unbooked)

    @property
    def overdue(self) -> list[tuple[str, str]]:
        """Each provider whose balance is overdue, and the local time it was read up to, if any."""
        zone = ZoneInfo(self.merchant.time_zone)
        return [
            (label_of(name), f"{at.astimezone(zone):%-d %b %Y, %H:%M %Z}" if at else "")
            for name, at in self._late_syncs.items()
        ]

    def total(self, currency: str) -> Figures:
        money, attempts = self._money.get(currency), self._attempts.get(currency, {})
        amounts = money.total if money else Amounts(fees_complete=not self._ledger.overdue)
        return Figures(currency, amounts, sum(attempts.values(), Attempts()))

    def cards(self, currency: str) -> list[Card]:
        total, unit = self.total(currency), self.period.unit
        buckets = [(bucket, self._figures(currency, bucket)) for bucket in self.period.buckets()]
        cards = []
        for metric in METRICS:
            points = [self._point(metric, bucket, figures, unit) for bucket, figures in buckets]
            cards.append(
                Card(
                    metric=metric,
                    total=metric.read(total),
                    url=self._url(metric, self.period, currency),
                    points=points,
                    chart=bar_chart(points, suffix=metric.suffix),
                )
            )
        return cards

    def _figures(self, currency: str, bucket: Period) -> Figures:
        money = self._money[currency].days if currency in self._money else {}
        attempts, days = self._attempts.get(currency, {}), bucket.days
        amounts = sum_amounts(money[day] for day in days if day in money)
        if self._ledger.is_overdue(bucket.last):
            amounts = replace(amounts, fees=amounts.fees or None, fees_complete=False)
        return Figures(
            currency,
            amounts,
            sum((attempts[day] for day in days if day in attempts), Attempts()),
        )

    def _point(self, metric: Metric, bucket: Period, figures: Figures, unit: str) -> Point:
        reading = metric.read(figures)
        return Point(
            value=reading.value,
            text=reading.text,
            period=bucket.label,
            tick=bucket.tick(unit),
            url=self._url(metric, bucket, figures.currency) if reading.value else "",
        )

    def _url(self, metric: Metric, period: Period, currency: str) -> str:
        query = period.query | ({"merchant": self.merchant.id} if self.is_staff else {})
        if not metric.date_filter:
            return f"{self._totals_url}?{urlencode(query)}"
        query |= {"date": metric.date_filter, "currency": currency}
        if self.is_staff:
            query["zone"] = "merchant"
        return f"{self._orders_url}?{urlencode(query)}"
