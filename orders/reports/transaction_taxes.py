"""Give the provider's balance transactions the tax that the journal has for the same money."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from datetime import date
from typing import NamedTuple

from django.db.models import Max, QuerySet, Sum

from orders.accounting.order_account import account_of
from orders.accounting.refund_records import has_refunds, read_refunds
from orders.accounting.split_refunds import SplitRefund
from orders.base.inline import Inline
from orders.base.shares import prorate
from orders.journal.booked import Booked, booked_movements
from orders.models import BalanceTransaction, JournalRow, Order
from orders.models.journal import JOURNAL_KINDS
from orders.reports.exports import iter_batches

Kind, OFFLINE = BalanceTransaction.Kind, JournalRow.Type.OFFLINE_REFUND
# A merchant and the provider's id of a payment.
Payment = tuple[str, str]


class Taxes(NamedTuple):
    """Signed minor units: in the transaction's currency at its own rate, and in the sale's."""

    settled: int
    sold: int


class _Known(NamedTuple):
    reference: str
    amount: int
    tax: int


def tax_by_transaction(
    rows: list[BalanceTransaction], orders: Mapping[Payment, Order]
) -> dict[int, Taxes]:
    """Return each row's tax by its id. A converted sale whose charge was not reported has none."""
    booked = booked_movements([order.id for order in orders.values()])
    converted = _converted_charges(rows, orders)
    refunds = read_refunds([order for order in orders.values() if has_refunds(order)])
    taxes = {}
    for row in rows:
        order = orders.get((row.merchant_id, row.payment))
        if order is None or row.kind not in (Kind.CHARGE, Kind.REFUND, Kind.DISPUTE):
            continue
        gross = amount = abs(row.gross)
        if row.currency != order.currency:
            if not (charged := converted.get((row.merchant_id, row.payment))):
                continue
            amount = prorate(order.amount_captured or order.amount_total, gross, charged)
        known = _match(row, amount, order, booked[order.id], refunds[order.id])
        sign = -1 if row.gross < 0 else 1
        if row.currency != order.currency and row.source and known.reference == row.source:
            amount = known.amount  # the exchange rate has moved since the charge
        tax = sign * min(prorate(known.tax, amount, known.amount), known.tax)
        # Some providers report the whole authorisation, and then take back what was not captured.
        is_uncaptured = 0 < order.amount_captured < order.amount_total and not order.capture_failed
        if row.kind == Kind.CHARGE and sign < 0 and is_uncaptured:
            tax = 0
        taxes[row.id] = Taxes(sign * prorate(abs(tax), gross, amount), tax)
    return taxes


def later_corrections(
    rows: QuerySet[JournalRow], *, first: date, before: date
) -> Iterator[tuple[Order, Booked]]:
    """Yield the tax corrections of earlier months in a period's `rows`. No transaction has them."""
    orders = Order.objects.filter(id__in=rows.filter(is_correction=True).values("order"))
    for batch in iter_batches(orders, ("id",)):
        booked = booked_movements([order.id for order in batch])
        for order in batch:
            for each in booked[order.id]:
                is_tax_only = each.is_correction and each.tax and not each.amount
                if is_tax_only and first <= each.booked_on < before and each.type != OFFLINE:
                    yield order, each


def _match(
    row: BalanceTransaction,
    amount: int,
    order: Order,
    booked: list[Booked],
    refunds: list[SplitRefund],
) -> _Known:
    """Find a row's movement by its id, or else its amount. Other rows get a share of the sale."""

    def of_kind(kind: str) -> list[_Known]:
        # A reversal returns the tax with all of its corrections.
        same_sign_first = sorted(booked, key=lambda each: (each.amount < 0) != (row.gross < 0))
        return [
            _Known(each.reference, abs(each.amount), abs(each.tax))
            for each in same_sign_first
            if JOURNAL_KINDS[each.type] == kind and each.amount and not each.is_correction
        ]

    known = of_kind(row.kind)
    if row.kind == Kind.REFUND and not any(each.reference == row.source for each in known):
        # The provider deducts a pending refund, which is not booked yet.
        pending = (each for each in account_of(order, refunds).history if each.is_pending)
        known += [_Known(each.provider_id, each.amount, each.tax) for each in pending]
    matches = [
        *(each for each in known if row.source and each.reference == row.source),
        *(each for each in known if each.amount == amount),
        *of_kind(Kind.CHARGE),
        _Known("", order.amount_total, order.checkout.tax_amount),
    ]
    return matches[0]


def _converted_charges(
    rows: list[BalanceTransaction], orders: Mapping[Payment, Order]
) -> dict[Payment, int]:
    """Return what each sale in another currency added to the balance."""
    payments = {
        row.payment
        for row in rows
        if (order := orders.get((row.merchant_id, row.payment))) and order.currency != row.currency
    }
    charges = BalanceTransaction.objects.filter(payment__in=payments, kind=Kind.CHARGE)
    sums = charges.exclude(payment=Inline("")).values_list("merchant", "payment")
    return {
        (merchant, payment): max(total or largest, 0)
        for merchant, payment, total, largest in sums.annotate(Sum("gross"), Max("gross"))
    }
