"""Sum one source of money movements by day, optionally with sales tax."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from datetime import date, datetime
from typing import Any, NamedTuple
from zoneinfo import ZoneInfo

from django.db.models import Count, Max, Q, QuerySet, Sum, Value
from django.db.models.functions import TruncDate

from orders.core.mode_filters import counted_for
from orders.models import Merchant
from orders.reports.daily_taxes import RateSum, daily_taxes


class Entry(NamedTuple):
    """The sum of a day's movements of one kind; `amount` is positive where the merchant gains.

    `tax` and `tax_by_rate` are the sales tax in `amount`, or None if that was not summed.
    """

    day: date
    currency: str
    handler: str
    kind: str
    count: int  # type: ignore[assignment]
    amount: int
    fee: int
    last_at: datetime
    tax: int | None = None
    unknown_fees: int = 0
    tax_by_rate: list[RateSum] | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class Source:
    """Transactions dated by the field `at`. Large sources have a `rollup`."""

    rows: Callable[[str], QuerySet[Any]]
    at: str
    amount: Any
    kind: Any
    handler: str = "handler"
    fee: Any = None
    rollup: str = ""
    # Fields between which `at` lies. They narrow the rows before a costly `at` is computed.
    bounds: tuple[str, str] | None = None
    # 1 if the rows add their sales tax, and -1 if they return it.
    tax_sign: int = 0

    def counted(self, merchant: Merchant) -> QuerySet[Any]:
        rows = self.rows(merchant.id)
        return rows.filter(counted_for(merchant, rows.model))

    def read(
        self, merchant: Merchant, begin: datetime, end: datetime, *, with_tax: bool = False
    ) -> list[Entry]:
        """Sum the rows from `begin` to before `end`. The tax costs a query with a join."""
        if begin >= end:
            return []
        rows = self.counted(merchant).filter(**{f"{self.at}__gte": begin, f"{self.at}__lt": end})
        if self.bounds:
            earliest, latest = self.bounds
            rows = rows.filter(**{f"{earliest}__lt": end, f"{latest}__gte": begin})
        day = TruncDate(self.at, tzinfo=ZoneInfo(merchant.time_zone))
        groups = rows.annotate(on_day=day, of_kind=self.kind)
        columns = ("on_day", "currency", self.handler, "of_kind")
        sums = groups.values_list(*columns).annotate(
            number=Count("*"),
            total=Sum(self.amount),
            fees=Sum(self.fee) if self.fee else Value(0),
            latest=Max(self.at),
            unstated=Count("pk", filter=Q(is_fee_known=False)) if self.fee else Value(0),
        )
        entries = [
            Entry(*row)._replace(unknown_fees=unstated) for *row, unstated in sums.order_by()
        ]
        if not (entries and with_tax and self.tax_sign):
            return entries
        taxes = daily_taxes(groups, columns, sign=self.tax_sign, kind=entries[0].kind)
        return [_with_tax(entry, taxes.get(entry[:4], [])) for entry in entries]


def _with_tax(entry: Entry, rates: list[RateSum]) -> Entry:
    return entry._replace(tax=sum(rate.tax for rate in rates), tax_by_rate=rates)
