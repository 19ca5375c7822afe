"""Released names of the reports from before the journal. `orders.aliases` serves them."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from datetime import datetime, timedelta

from django.db.models import QuerySet, Value

from orders.base.shares import prorate
from orders.journal.book import book_for_report
from orders.models import BalanceTransaction, JournalRow, Merchant, Order
from orders.reports import transaction_taxes
from orders.reports.daily_sums import Journal

Kind = BalanceTransaction.Kind
TAXED = (Kind.CHARGE, Kind.REFUND, Kind.DISPUTE)
CHARGE, REFUND, DISPUTE = Value("charge"), Value("refund"), Value("dispute")


class _Records(Journal):
    """The journal between any two times, without the money that no provider moved."""

    rollup = ""

    def between(
        self, merchant: Merchant, begin: datetime | None, end: datetime
    ) -> QuerySet[JournalRow]:
        book_for_report([merchant.id])
        rows = super().between(merchant, begin, end + timedelta(days=1))
        rows = rows.filter(booked_at__lt=end).exclude(type=JournalRow.Type.OFFLINE_REFUND)
        return rows.filter(booked_at__gte=begin) if begin else rows


RECORDS = (_Records(),)


def tax_shares(amounts: Sequence[int], *, total: int, tax: int, kept: int = 0) -> list[int]:
    """Return the tax in each signed amount of a sale, of which the merchant had `kept` before."""

    def tax_on(amount: int) -> int:
        return prorate(tax, min(max(amount, 0), total), total)

    shares = []
    for amount in amounts:
        shares.append(tax_on(kept + amount) - tax_on(kept))
        kept += amount
    return shares


def tax_by_transaction(
    orders: Mapping[tuple[str, str], Order], *, in_sale_currency: bool = False
) -> dict[int, int]:
    """Return the tax in each balance transaction of the orders, keyed by merchant and payment."""
    rows = BalanceTransaction.objects.filter(payment__in={payment for _, payment in orders})
    taxes = transaction_taxes.tax_by_transaction(list(rows.exclude(payment="")), orders)
    return {pk: tax.sold if in_sale_currency else tax.settled for pk, tax in taxes.items()}
