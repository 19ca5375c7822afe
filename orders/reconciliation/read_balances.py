"""Import merchants' balance transactions from their providers, in batches.

The cursor is saved after each batch. Reading a period again only adds missing rows. Only
`late_fees` changes stored amounts.
"""

from __future__ import annotations

import time
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from functools import partial
from itertools import islice

import structlog
from django.db import connection, transaction
from django.db.models import F, Q

from orders.clock import database_now
from orders.handlers.balance import BalanceTransactionData
from orders.handlers.base import Handler, ProviderUnreadable
from orders.handlers.defaults import implements
from orders.handlers.modes import livemode_of
from orders.handlers.registry import handler_for
from orders.models import BalanceReading, BalanceTransaction, DailyRollup, Merchant, Order, Payout
from orders.reconciliation import schedule
from orders.reconciliation.late_fees import add_late_fees

log = structlog.get_logger(__name__)

LEASE = timedelta(minutes=10)
# Periods overlap, because the provider's clock or list can lag.
OVERLAP = timedelta(hours=1)
# How long after importing a payout Sarvex keeps requesting its transactions.
MAX_PAYOUT_REPORT_DELAY = timedelta(days=30)
# How far an entry can be from its supplier payout, which returns after 30 days if unclaimed.
PAYOUT_SPAN = timedelta(days=35)
BATCH_SIZE = 500  # rows per write


def read_due_balances(*, time_limit: timedelta) -> list[Merchant]:
    """Import due balances for up to `time_limit`, and return their merchants."""
    _create_missing_cursors()
    due = schedule.lease_due(BalanceReading, lease=LEASE, now=database_now(), time_limit=time_limit)
    merchants = {}
    for reading, leased_at in due:
        _import_next_period(reading, now=leased_at)
        merchants[reading.merchant_id] = reading.merchant
    return list(merchants.values())


def read_balance(merchant: Merchant, *, time_limit: timedelta) -> None:
    """Import a merchant's balances for up to `time_limit`. A worker imports the rest."""
    _create_missing_cursors()
    until, began_at = time.monotonic() + time_limit.total_seconds(), database_now()
    for reading in BalanceReading.objects.filter(merchant=merchant).select_related("merchant"):
        while reading.read_until < began_at and time.monotonic() < until:
            _import_next_period(reading, now=database_now())
            if reading.error or reading.due_at > database_now():  # nothing more is listed yet
                break


def _create_missing_cursors() -> None:
    """Start new merchants at the day before they were created."""
    cursors = []
    for merchant, handler in schedule.without_cursor(BalanceReading):
        day_before = merchant.created_at.astimezone(UTC) - timedelta(days=1)
        begin = day_before.replace(hour=0, minute=0, second=0, microsecond=0)
        cursors.append(
            BalanceReading(
                merchant=merchant, handler=handler, begins_at=begin, read_until=begin, due_at=begin
            )
        )
    BalanceReading.objects.bulk_create(cursors, ignore_conflicts=True)


def _import_next_period(reading: BalanceReading, *, now: datetime) -> None:
    """Import the next period and advance the cursor, or record the error."""
    began = time.monotonic()
    handler = handler_for(reading.handler, reading.merchant)
    operations = reading.merchant.operations.filter(handler=reading.handler)
    if not implements(handler, "balance_transactions") and not operations.exists():
        # Nothing is missing. The cursor stays, in case the handler gains a balance report.
        reading.due_at = now + schedule.BALANCE_PERIOD
        reading.save(update_fields=["due_at"])
        return
    _skip_expired(reading, handler, now=now)
    try:
        listed = _listed_until(handler, now=now)
        end = max(reading.read_until, min(reading.read_until + reading.step, listed))
        is_last = end >= listed
        # Only a list without a lag can be read past our own clock.
        until = end + OVERLAP if end == now else end
        if end <= listed:
            _store_transactions(reading, handler, reading.read_until - OVERLAP, until)
        if is_last:
            _read_payouts(reading, handler, now=now)
    except ProviderUnreadable as error:
        if implements(handler, "balance_transactions"):
            log.warning("balance_not_read", merchant=reading.merchant_id, error=str(error))
        reading.error, reading.due_at = str(error)[:500], now + schedule.RETRY_DELAY
        reading.save(update_fields=["error", "due_at"])
        return
    elapsed = timedelta(seconds=time.monotonic() - began)
    reading.read_until, reading.error = end, ""
    reading.step = schedule.next_step(reading.step, took=elapsed)
    reading.due_at = now + schedule.BALANCE_PERIOD if is_last else now
    reading.save(update_fields=["read_until", "error", "step", "due_at"])
    if is_last and handler.balance_coverage.has_late_fees:
        to_row = partial(balance_row, reading, livemode=livemode_of(handler))
        add_late_fees(reading, handler, to_row=to_row, now=now)


def _listed_until(handler: Handler, *, now: datetime) -> datetime:
    """Return the time before which the provider's entries are complete and final."""
    if not implements(handler, "balance_transactions"):
        return now
    return min(handler.balance_listed_until(now), now - handler.balance_coverage.delay)


def _skip_expired(reading: BalanceReading, handler: Handler, *, now: datetime) -> None:
    """Start again at the oldest entries that the provider keeps, if the cursor is before them."""
    if (kept_for := handler.balance_coverage.kept_for) is None:
        return
    if reading.read_until - OVERLAP <= now - kept_for:
        reading.begins_at = reading.read_until = now - kept_for + 2 * OVERLAP
        reading.save(update_fields=["begins_at", "read_until"])


def _store_transactions(
    reading: BalanceReading, handler: Handler, begin: datetime, end: datetime
) -> None:
    """Store the period's balance transactions that belong to this merchant."""
    transactions = handler.balance_transactions(begin, end)
    livemode = livemode_of(handler)
    while batch := _next_batch(transactions):
        batch = _with_payout_ids(reading, batch)
        others = _payments_of_others(reading.merchant, batch)
        rows = [
            balance_row(reading, data, livemode=livemode)
            for data in reversed(batch)  # so that ids are in chronological order
            if data.merchant_id in ("", reading.merchant_id) and data.payment not in others
        ]
        BalanceTransaction.objects.bulk_create(rows, ignore_conflicts=True)
        DailyRollup.invalidate(reading.merchant_id, DailyRollup.Source.BALANCE, since=begin)


def _next_batch(transactions: Iterator[BalanceTransactionData]) -> list[BalanceTransactionData]:
    """Fetch the next batch without holding a database connection."""
    if not transaction.get_connection().in_atomic_block:
        connection.close()
    return list(islice(transactions, BATCH_SIZE))


def _with_payout_ids(
    reading: BalanceReading, batch: list[BalanceTransactionData]
) -> list[BalanceTransactionData]:
    """Make the provider's id of a supplier payout the `source` of each entry with its digest."""
    times = [data.made_at for data in batch if data.payout_digest]
    if not times:
        return batch
    payouts = Payout.objects.filter(
        merchant=reading.merchant,
        beneficiary__handler=reading.handler,
        created_at__range=(min(times) - PAYOUT_SPAN, max(times) + PAYOUT_SPAN),
    ).exclude(provider_reference="")
    by_digest = defaultdict(list)
    for payout in payouts.select_related("beneficiary").order_by("created_at"):
        by_digest[payout.reference_digest].append(payout)

    def source_of(data: BalanceTransactionData) -> str:
        # An invoice is paid again after its payout failed.
        attempts = by_digest[data.payout_digest]
        sent = [payout for payout in attempts if payout.created_at <= data.made_at + OVERLAP]
        return (sent or attempts)[-1].provider_reference if attempts else data.source

    return [replace(data, source=source_of(data)) for data in batch]


def _payments_of_others(merchant: Merchant, batch: list[BalanceTransactionData]) -> set[str]:
    """Return the payments of other merchants, who may have the same account at the provider."""
    payments = {data.payment for data in batch if data.payment}
    others = Order.objects.filter(payment_reference__in=payments).exclude(merchant=merchant)
    return set(others.values_list("payment_reference", flat=True))


def balance_row(
    reading: BalanceReading, data: BalanceTransactionData, *, livemode: bool | None
) -> BalanceTransaction:
    return BalanceTransaction(
        merchant=reading.merchant,
        handler=reading.handler,
        reference=data.reference,
        kind=data.kind,
        category=data.category,
        gross=data.gross,
        fee=data.fee,
        fee_tax=data.fee_tax,
        is_fee_known=data.is_fee_known,
        net=data.net,
        currency=data.currency,
        source=data.source,
        payment=data.payment,
        livemode=livemode,
        made_at=data.made_at,
        available_at=data.available_at,
    )


def _read_payouts(reading: BalanceReading, handler: Handler, *, now: datetime) -> None:
    """Link transactions to their payouts, where the provider has reported the link.

    A payout's own transactions name that payout once it is read. A later payout can still claim
    one: the reversal of a failed payout, or the debit of a manual one.
    """
    is_payout = Q(kind=BalanceTransaction.Kind.PAYOUT)
    transactions = BalanceTransaction.objects.filter(
        Q(payout="") | (is_payout & Q(payout=F("source"))),
        merchant=reading.merchant,
        handler=reading.handler,
    )
    payouts = transactions.filter(
        is_payout, payout="", read_at__gte=now - MAX_PAYOUT_REPORT_DELAY
    ).exclude(source="")
    for payout in payouts.order_by("made_at", "id"):
        try:
            references = list(handler.paid_out_with(payout.source))
        except ProviderUnreadable as error:
            log.info("payout_not_read", payout=payout.source, error=str(error))
            continue
        references.append(payout.reference)
        for first in range(0, len(references), BATCH_SIZE):
            batch = references[first : first + BATCH_SIZE]
            transactions.filter(reference__in=batch).update(payout=payout.source)
