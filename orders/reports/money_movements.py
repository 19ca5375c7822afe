"""Money movements: one line for each charge, refund, dispute and fee, on its own date.

The lines are the provider's balance transactions, so they add up to its balance report.
Transactions after `known_until` may not have been reported yet.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from copy import copy
from datetime import datetime, timedelta

from django.conf import settings
from django.db.models import F, Min, Q, QuerySet
from django.utils.module_loading import import_string

from orders.core.mode_filters import IS_COUNTED
from orders.handlers.balance import NO_PAYOUT_YET, PAYOUT_REVERSAL
from orders.handlers.defaults import implements
from orders.handlers.registry import (
    configured_handlers,
    coverage_of,
    for_configured_handler,
    label_of,
    merchants_using,
)
from orders.journal.booked import Booked
from orders.models import BalanceReading, BalanceTransaction, Merchant, Operation, Order, Payout
from orders.reports.csv_columns import MOVEMENT_COLUMNS as COLUMNS
from orders.reports.exports import LIVEMODE_CELLS, CsvFormat, iter_batches, method_names
from orders.reports.supplier_payouts import BANK_PAYOUT, SUPPLIER_PAYOUT, payouts_by_transaction
from orders.reports.totals import start_of_day
from orders.reports.transaction_taxes import tax_by_transaction
from orders.search.merchant_scope import Merchants, owned_by

OLDEST_FIRST = ("made_at", "id")
PAYOUT = BalanceTransaction.Kind.PAYOUT
# Balances are read every six hours.
OVERDUE_AFTER = timedelta(hours=7)


def movements(
    merchant_ids: Iterable[str], *, begin: datetime, end: datetime
) -> QuerySet[BalanceTransaction]:
    """Return the balance transactions from `begin` to before `end`, except bank payouts.

    A bank payout is neither income nor an expense. Money that moves between payouts is included: a
    failed payout, or a manual one that the next automatic payout deducts.
    """
    rows = BalanceTransaction.objects.filter(IS_COUNTED, merchant__in=merchant_ids)
    rows = rows.filter(made_at__gte=begin, made_at__lt=end)
    is_in_another_payout = ~Q(payout="") & ~Q(payout=F("source"))
    return rows.filter(~Q(kind=PAYOUT) | Q(category=PAYOUT_REVERSAL) | is_in_another_payout)


def known_until(merchant_ids: Merchants) -> datetime | None:
    """Return the time up to which these merchants' movements are complete.

    Returns None if any balance has never been read, because a lack of rows then proves nothing.
    """
    handlers = _handlers(reporting=True)
    for name in handlers:
        unread = merchants_using(name).exclude(balance_readings__handler=name)
        if unread.filter(_among(merchant_ids)).exists():
            return None
    readings = BalanceReading.objects.filter(owned_by(merchant_ids))
    readings = readings.exclude(handler__in=_handlers(reporting=False))
    until: datetime | None = readings.aggregate(until=Min("read_until"))["until"]
    return until


def read_until_by_handler(merchant_id: str) -> dict[str, datetime]:
    """Return how far the balance was read at each provider that reports it."""
    readings = BalanceReading.objects.filter(merchant=merchant_id)
    readings = readings.exclude(handler__in=_handlers(reporting=False))
    return dict(readings.values_list("handler", "read_until"))


def overdue_balances(
    merchant_id: str, *, begin: datetime, end: datetime, now: datetime
) -> dict[str, datetime | None]:
    """Return the handlers that should have reported more of a period, and how far each was read.

    None means never. A disconnected provider counts only if it was read into the period.
    """
    reporting = _handlers(reporting=True)
    read: dict[str, datetime | None] = {
        name: None for name in configured_handlers(merchant_id) if name in reporting
    }
    readings = BalanceReading.objects.filter(merchant=merchant_id, handler__in=reporting)
    for name, since, until in readings.values_list("handler", "begins_at", "read_until"):
        if until > since and (name in read or until > begin):
            read[name] = until
    due = end if end <= now else now - OVERDUE_AFTER
    return {
        name: until
        for name, until in read.items()
        if (until < due if until else not is_unused(merchant_id, name))
    }


def is_unused(merchant_id: str, handler: str) -> bool:
    """Whether the merchant uses other providers, and no money is known to have moved at this one.

    Its balance is still read, but needs no warning: Adyen, for one, has no report before a payout.
    After any other failure, the lack of transactions proves nothing.
    """
    failed = BalanceReading.objects.filter(merchant=merchant_id, handler=handler).exclude(error="")
    if failed.exclude(error__contains=NO_PAYOUT_YET).exists():
        return False
    operations = Operation.objects.filter(merchant=merchant_id)
    transactions = BalanceTransaction.objects.filter(merchant=merchant_id, handler=handler)
    is_used = operations.filter(handler=handler).exists() or transactions.exists()
    return not is_used and operations.exists()


def reports_movements(handler: str) -> bool:
    return handler in _handlers(reporting=True)


def is_reported(merchant_ids: Merchants) -> bool:
    """Whether any of these merchants' providers reports money movements."""
    return any(_users(name, merchant_ids).exists() for name in _handlers(reporting=True))


def unreported_providers(merchant_ids: Merchants) -> list[str]:
    """Return the providers that these merchants have used and that report no movements."""
    return [
        label_of(name)
        for name in _handlers(reporting=False)
        if (merchants := set(_users(name, merchant_ids).values_list("id", flat=True)))
        and Operation.objects.filter(IS_COUNTED, merchant__in=merchants, handler=name).exists()
    ]


def reading_errors(merchant_ids: Merchants) -> list[tuple[str, str]]:
    """Return each merchant and provider whose balance could not be read the last time, and why."""
    readings = BalanceReading.objects.filter(owned_by(merchant_ids)).exclude(error="")
    if not readings.exists():  # the usual case, and far cheaper than the query below
        return []
    failed = readings.filter(for_configured_handler(), handler__in=_handlers(reporting=True))
    failed = failed.order_by("merchant", "handler")
    rows = failed.values_list("merchant", "merchant__name", "handler", "error")
    return [
        (f"{merchant} at {label_of(handler)}", error)
        for merchant_id, merchant, handler, error in rows
        if not is_unused(merchant_id, handler)
    ]


def _handlers(*, reporting: bool) -> list[str]:
    """Return the handlers that report balance transactions, or those that do not."""
    return [
        name
        for name, path in sorted(settings.PAYMENT_HANDLERS.items())
        if implements(import_string(path), "balance_transactions") == reporting
    ]


def _users(handler: str, merchant_ids: Merchants) -> QuerySet[Merchant]:
    """Return the merchants that have a handler configured or once had."""
    condition = Q(id__in=merchants_using(handler)) | Q(provider_credentials__handler=handler)
    return Merchant.objects.filter(condition, _among(merchant_ids))


def _among(merchant_ids: Merchants) -> Q:
    return Q() if merchant_ids is None else Q(id__in=merchant_ids)


def movement_rows(
    rows: QuerySet[BalanceTransaction],
    *,
    csv_format: CsvFormat,
    complete_until: datetime | None,
    unreported: Iterable[str] = (),
    corrections: Iterable[tuple[Order, Booked]] = (),
) -> Iterator[list[str]]:
    """Yield the header and a line for each movement, oldest first, and then the `corrections`.

    Where `complete_until` is given, a last line says that later movements are missing. A line
    before it names each `unreported` provider, and each that estimates.
    """
    yield list(COLUMNS)
    handlers: set[str] = set()
    for batch in iter_batches(rows, OLDEST_FIRST):
        handlers.update(row.handler for row in batch)
        orders = _orders_of(batch)
        taxes = tax_by_transaction(batch, orders)
        payouts = payouts_by_transaction(batch)
        methods = method_names(order.id for order in orders.values())
        for row in batch:
            order = orders.get((row.merchant_id, row.payment))
            tax, sale_tax = taxes.get(row.id, (None, None))
            for side in _both_payouts(row) if row.kind == PAYOUT else [row]:
                yield [
                    *_line(side, order, tax, csv_format),
                    *_sale_cells(order, sale_tax, csv_format),
                    *_payout_cells(row, payouts.get(row.id)),
                    methods.get(order.id, "") if order else "",
                ]
    for order, booked in corrections:
        yield _correction_line(order, booked, csv_format)
    for handler in sorted(handlers):
        if not (coverage := coverage_of(handler)).is_exact:
            yield [f"Not complete: {label_of(handler)}: {coverage.limits or 'Fees are estimated.'}"]
    for provider in unreported:
        yield [
            (
                f"Not complete: Sarvex cannot read money movements from {provider}. Download them"
                " from the provider's dashboard."
            )
        ]
    if complete_until is not None:
        until = complete_until.astimezone(csv_format.zone)
        yield [f"Not complete: movements since {until:%Y-%m-%d %H:%M %Z} may be missing."]


def _orders_of(batch: list[BalanceTransaction]) -> dict[tuple[str, str], Order]:
    payments = {row.payment for row in batch if row.payment}
    merchants = {row.merchant_id for row in batch}
    orders = Order.objects.filter(payment_reference__in=payments, merchant__in=merchants)
    return {
        (order.merchant_id, order.payment_reference): order
        for order in orders.select_related("checkout")
    }


def _correction_line(order: Order, booked: Booked, csv_format: CsvFormat) -> list[str]:
    row = BalanceTransaction(
        **dict.fromkeys(("gross", "fee", "fee_tax", "net"), 0),
        merchant_id=order.merchant_id,
        handler=order.payment_handler,
        kind=BalanceTransaction.Kind.OTHER,
        category="tax_correction",
        currency=booked.currency,
        source=booked.reference,
        payment=order.payment_reference,
        livemode=order.livemode,
        made_at=start_of_day(booked.booked_on, csv_format.zone),
    )
    return [
        *_line(row, order, booked.tax, csv_format),
        *_sale_cells(order, booked.tax, csv_format),
        *_payout_cells(row, None),
        "",
    ]


def _sale_cells(order: Order | None, tax: int | None, csv_format: CsvFormat) -> list[str]:
    if order is None:
        return ["", "", ""]
    tax_cell = "" if tax is None else csv_format.money(tax, order.currency)
    return [order.number, order.currency.upper(), tax_cell]


def _payout_cells(row: BalanceTransaction, payout: Payout | None) -> list[str]:
    if payout is None:
        return [BANK_PAYOUT if row.kind == PAYOUT else "", "", ""]
    return [SUPPLIER_PAYOUT, payout.beneficiary.name, payout.reference]


def _both_payouts(row: BalanceTransaction) -> list[BalanceTransaction]:
    """Return a transfer between two payouts as two lines that cancel out.

    Each payout's lines then sum to the amount paid out, and the file's sum does not change.
    """
    origin, destination = copy(row), copy(row)
    origin.payout = row.source
    origin.gross, origin.fee, origin.fee_tax, origin.net = (
        -row.gross,
        -row.fee,
        -row.fee_tax,
        -row.net,
    )
    destination.payout = "" if row.payout == row.source else row.payout
    return [origin, destination]


def _line(
    row: BalanceTransaction, order: Order | None, tax: int | None, csv_format: CsvFormat
) -> list[str]:
    return [
        csv_format.time(row.made_at),
        row.kind,
        csv_format.money(row.gross, row.currency),
        csv_format.money(row.fee, row.currency) if row.is_fee_known else "",
        csv_format.money(row.net, row.currency),
        row.currency.upper(),
        "" if tax is None else csv_format.money(tax, row.currency),
        csv_format.money(row.fee_tax, row.currency) if row.is_fee_known else "",
        row.payout,
        (order.merchant_order_id or "") if order else "",
        order.id if order else "",
        row.merchant_id,
        row.payment,
        row.category,
        row.source or row.reference,
        label_of(row.handler),
        csv_format.local_time(row.made_at),
        LIVEMODE_CELLS[row.livemode],
    ]
