"""Sum one source of money movements by day, with its sales tax if that is wanted."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from datetime import date, datetime
from typing import Any, NamedTuple
from zoneinfo import ZoneInfo

from django.contrib.postgres.aggregates import ArrayAgg
from django.db.models import Count, F, Max, Q, QuerySet, Sum, Value
from django.db.models.functions import TruncDate

from orders.core.mode_filters import counted_for
from orders.core.refund_records import read_accounts
from orders.models import Merchant, Order


class Entry(NamedTuple):
    """The sum of a day's movements of one kind; `amount` is positive where the merchant gains.

    `tax` is the sales tax in `amount`, or None if that was not summed.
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


@dataclass(frozen=True, slots=True, kw_only=True)
class Source:
    """Rows that move money at the time in the field `at`. Those with a `rollup` are many."""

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
        """Sum the rows from `begin` to before `end`. The tax costs a join."""
        if begin >= end:
            return []
        rows = self.counted(merchant).filter(**{f"{self.at}__gte": begin, f"{self.at}__lt": end})
        if self.bounds:
            earliest, latest = self.bounds
            rows = rows.filter(**{f"{earliest}__lt": end, f"{latest}__gte": begin})
        day = TruncDate(self.at, tzinfo=ZoneInfo(merchant.time_zone))
        groups = rows.annotate(on_day=day, of_kind=self.kind)
        sums = groups.values_list("on_day", "currency", self.handler, "of_kind").annotate(
            number=Count("*"),
            total=Sum(self.amount),
            fees=Sum(self.fee) if self.fee else Value(0),
            latest=Max(self.at),
            unstated=Count("pk", filter=Q(is_fee_known=False)) if self.fee else Value(0),
        )
        if with_tax and self.tax_sign:
            return _with_tax(sums.order_by(), sign=self.tax_sign)
        return [Entry(*row)._replace(unknown_fees=unstated) for *row, unstated in sums.order_by()]


def _with_tax(sums: QuerySet[Any, Any], *, sign: int) -> list[Entry]:
    """Add up the tax of payments or refunds. Only those of part of an order have to be split."""
    if sums.model is Order:
        order, is_whole = "", Q(amount_captured__gte=F("amount_total"))
    else:
        order = "order__"
        is_whole = Q(
            amount=F("order__amount_total"),
            amount__gte=F("order__amount_refunded"),
            currency=F("order__currency"),
        )
    tax = f"{order}checkout__tax_amount"
    is_split = ~is_whole & Q(**{f"{tax}__gt": 0})
    groups = list(
        sums.annotate(
            whole_tax=Sum(tax, filter=is_whole, default=0),
            split_rows=ArrayAgg("pk", filter=is_split, default=[]),
            split_orders=ArrayAgg(f"{order}pk", filter=is_split, default=[]),
        )
    )
    taxes: dict[str, int] = {}
    for order_id, account in read_accounts({pk for group in groups for pk in group[-1]}).items():
        taxes |= {order_id: account.tax_captured, **{each.id: each.tax for each in account.history}}
    return [
        # A refund in another currency than its order's is not split, and returns no tax.
        Entry(*row)._replace(tax=sign * (whole + sum(taxes.get(str(pk), 0) for pk in split_rows)))
        for *row, _, whole, split_rows, _ in groups
    ]
