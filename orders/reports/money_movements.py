"""Money movements: one line for each charge, refund, dispute and fee, on its own day.

They are what the provider says of the merchant's balance, so that they add up to its balance
report. What it has not told yet is missing, and `known_until` says from when on.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator
from datetime import datetime

from django.db.models import Min, QuerySet

from orders.models import BalanceReading, BalanceTransaction, Merchant, Order
from orders.reports.csv_columns import MOVEMENT_COLUMNS as COLUMNS
from orders.reports.exports import Spelling, portions

OLDEST_FIRST = ("made_at", "id")


def movements(
    merchant_ids: Iterable[str], *, begin: datetime, end: datetime
) -> QuerySet[BalanceTransaction]:
    """Return what changed the merchants' balances from `begin` to before `end`, but payouts.

    A payout takes what is left to the merchant's own bank; nothing is earned or spent by it.
    """
    rows = BalanceTransaction.objects.filter(merchant__in=merchant_ids)
    rows = rows.filter(made_at__gte=begin, made_at__lt=end)
    return rows.exclude(kind=BalanceTransaction.Kind.PAYOUT)


def known_until(merchant_ids: Collection[str]) -> datetime | None:
    """Return until when all of these merchants' movements are here.

    None while the balance of one was never read: that it has no rows says nothing then.
    """
    unread = Merchant.objects.filter(id__in=merchant_ids, balance_readings=None)
    if unread.exclude(stripe_secret_key_sealed="").exists():
        return None
    readings = BalanceReading.objects.filter(merchant__in=merchant_ids)
    until: datetime | None = readings.aggregate(until=Min("read_until"))["until"]
    return until


def reading_errors(merchant_ids: Iterable[str]) -> list[tuple[str, str]]:
    """Return each merchant whose balance could not be read the last time, and why."""
    readings = BalanceReading.objects.filter(merchant__in=merchant_ids).exclude(error="")
    return list(readings.order_by("merchant").values_list("merchant__name", "error"))


def movement_rows(
    rows: QuerySet[BalanceTransaction], *, spelling: Spelling, complete_until: datetime | None
) -> Iterator[list[str]]:
    """Yield the header and a line for each movement, oldest first.

    Where `complete_until` is given, a last line says that later movements are missing.
    """
    yield list(COLUMNS)
    for portion in portions(rows, OLDEST_FIRST):
        orders = _orders_of(portion)
        for row in portion:
            order = orders.get((row.merchant_id, row.payment))
            yield _line(row, order, spelling)
    if complete_until is not None:
        until = complete_until.astimezone(spelling.zone)
        yield [f"Not complete: movements since {until:%Y-%m-%d %H:%M %Z} may be missing."]


def _orders_of(portion: list[BalanceTransaction]) -> dict[tuple[str, str], Order]:
    payments = {row.payment for row in portion if row.payment}
    merchants = {row.merchant_id for row in portion}
    orders = Order.objects.filter(payment_reference__in=payments, merchant__in=merchants)
    return {
        (order.merchant_id, order.payment_reference): order
        for order in orders.select_related("checkout")
    }


def _line(row: BalanceTransaction, order: Order | None, spelling: Spelling) -> list[str]:
    return [
        spelling.time(row.made_at),
        row.kind,
        spelling.money(row.gross, row.currency),
        spelling.money(row.fee, row.currency),
        spelling.money(row.net, row.currency),
        row.currency.upper(),
        _sales_tax(row, order, spelling),
        spelling.money(row.fee_tax, row.currency),
        row.payout,
        (order.merchant_order_id or "") if order else "",
        order.id if order else "",
        row.merchant_id,
        row.payment,
        row.category,
        row.source or row.reference,
    ]


def _sales_tax(row: BalanceTransaction, order: Order | None, spelling: Spelling) -> str:
    """Return the tax in a movement of the whole sale; of a part nobody has said how much it is."""
    if order is None or (abs(row.gross), row.currency) != (order.amount_total, order.currency):
        return ""
    tax = order.checkout.tax_amount
    return spelling.money(tax if row.gross > 0 else -tax, row.currency)
