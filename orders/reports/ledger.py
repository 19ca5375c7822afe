"""A merchant's daily totals, by transaction date.

Sarvex's records give payments, refunds and disputes at every provider, as soon as they happen.
Balance transactions give the provider's view of the same money, and fees and payouts.
"""

from __future__ import annotations

from collections.abc import Iterator
from datetime import date, datetime, timedelta
from functools import partial
from typing import Any
from zoneinfo import ZoneInfo

from django.db.models import F, Q, QuerySet, Value
from django.db.models.functions import Coalesce

from orders.base.inline import Inline
from orders.models import (
    BalanceTransaction,
    DailyRollup,
    ExternalMovement,
    Merchant,
    OfflineRefund,
    Operation,
    Order,
)
from orders.models.orders import CAPTURE_FAILED
from orders.purchases.purchase_dates import dated_disputes
from orders.reports.daily_sums import Entry, Source
from orders.reports.offline_taxes import OFFLINE_REFUND
from orders.reports.totals import start_of_day

Status, External = Operation.Status, ExternalMovement.Status
# The most rows that a page reads for the tax of days that were rolled up without it.
MAX_UNTAXED_ROWS = 300


def _captured(merchant_id: str) -> QuerySet[Order]:
    return Order.objects.filter(merchant=merchant_id, amount_captured__gt=0)


def _failed_captures(merchant_id: str) -> QuerySet[Order]:
    differing = _captured(merchant_id).exclude(provider_differs=Inline(""))
    failed = differing.filter(provider_differs__startswith=CAPTURE_FAILED)
    return failed.annotate(at=Coalesce("captured_at", "created_at"))


def _refunds(merchant_id: str) -> QuerySet[Operation]:
    return Operation.objects.filter(
        merchant=merchant_id,
        type=Inline(Operation.Type.REFUND),
        status=Inline(Operation.Status.SUCCEEDED),
    )


def external_refunds(merchant_id: str) -> QuerySet[Any]:
    """Return the refunds made in the provider's dashboard, each with its date as `at`."""
    refunds = ExternalMovement.objects.filter(
        merchant=merchant_id, kind=ExternalMovement.Kind.REFUND, operation=None, amount__gt=0
    )
    return refunds.annotate(at=Coalesce("made_at", "created_at"))


def _disputes(merchant_id: str) -> QuerySet[ExternalMovement]:
    return dated_disputes().filter(merchant=merchant_id)


CHARGE, REFUND, DISPUTE = Value("charge"), Value("refund"), Value("dispute")
RECORDS = (
    Source(
        rows=lambda merchant: _captured(merchant).filter(captured_at=None),
        at="created_at",
        amount=F("amount_captured"),
        kind=CHARGE,
        handler="payment_handler",
        rollup=DailyRollup.Source.PAYMENTS,
        tax_sign=1,
    ),
    Source(
        rows=_captured,
        at="captured_at",
        amount=F("amount_captured"),
        kind=CHARGE,
        handler="payment_handler",
        rollup=DailyRollup.Source.CAPTURES,
        tax_sign=1,
    ),
    Source(
        rows=_failed_captures,
        at="at",
        amount=-F("amount_captured"),
        kind=CHARGE,
        handler="payment_handler",
        tax_sign=-1,
    ),
    Source(
        rows=_refunds,
        at="submitted_at",
        amount=-F("amount"),
        kind=REFUND,
        rollup=DailyRollup.Source.REFUNDS,
        tax_sign=-1,
    ),
    Source(
        rows=lambda merchant: external_refunds(merchant).exclude(status=External.PENDING),
        at="at",
        amount=-F("amount"),
        kind=REFUND,
        tax_sign=-1,
    ),
    # A reversal counts on its own date, so that the original day's total does not change.
    Source(rows=_refunds, at="reversed_at", amount=F("amount"), kind=REFUND, tax_sign=1),
    Source(
        rows=lambda merchant: external_refunds(merchant).filter(status=External.FAILED),
        at="updated_at",
        amount=F("amount"),
        kind=REFUND,
        tax_sign=1,
    ),
    Source(
        rows=_disputes,
        at="at",
        amount=-F("amount"),
        kind=DISPUTE,
        bounds=("created_at", "updated_at"),
        tax_sign=-1,
    ),
    Source(
        rows=lambda merchant: _disputes(merchant).filter(status=External.WON),
        at="updated_at",
        amount=F("amount"),
        kind=DISPUTE,
        tax_sign=1,
    ),
)
# No provider moved this money, so only its tax is in a report's figures.
OFFLINE_REFUNDS = Source(
    rows=lambda merchant: OfflineRefund.objects.filter(order__merchant=merchant).annotate(
        currency=F("order__currency")
    ),
    at="created_at",
    amount=-F("amount"),
    kind=Value(OFFLINE_REFUND),
    handler="order__payment_handler",
    tax_sign=-1,
)
BALANCE = Source(
    rows=lambda merchant: BalanceTransaction.objects.filter(merchant=merchant),
    at="made_at",
    amount=F("gross"),
    fee=F("fee"),
    kind=F("kind"),
    rollup=DailyRollup.Source.BALANCE,
)


def open_operations(merchant_id: str) -> QuerySet[Operation]:
    """Return the operations that have not ended."""
    # One condition for each partial index.
    is_in_progress = Q(status__in=[Inline(Status.ACCEPTED), Inline(Status.SUBMITTING)])
    is_indeterminate = Q(status=Inline(Status.INDETERMINATE))
    return Operation.objects.filter(is_in_progress | is_indeterminate, merchant=merchant_id)


# Money that has not moved yet. Amounts are positive, and `kind` names a field of `Amounts`.
PENDING = (
    Source(
        rows=lambda merchant: Order.objects.filter(
            merchant=merchant, payment_status=Inline(Order.Payment.AUTHORIZED)
        ),
        at="created_at",
        amount=F("amount_total"),
        kind=Value("authorised"),
        handler="payment_handler",
    ),
    Source(
        rows=lambda merchant: open_operations(merchant).filter(type=Operation.Type.CHARGE),
        at="created_at",
        amount=F("amount"),
        kind=Value("pending_payments"),
    ),
    Source(
        rows=lambda merchant: open_operations(merchant).filter(type=Operation.Type.REFUND),
        at="created_at",
        amount=F("amount"),
        kind=Value("pending_refunds"),
    ),
    Source(
        rows=lambda merchant: external_refunds(merchant).filter(status=Inline(External.PENDING)),
        at="at",
        amount=F("amount"),
        kind=Value("pending_refunds"),
    ),
)


def entries(
    merchant: Merchant, *sources: Source, begin: datetime, end: datetime, with_tax: bool = False
) -> Iterator[Entry]:
    """Yield the sources' sums from `begin` to before `end`, which must be a local midnight.

    Even `with_tax`, busy days that an earlier release rolled up have none until the next rollup.
    """
    zone = ZoneInfo(merchant.time_zone)
    first = begin.astimezone(zone).date()
    if start_of_day(first, zone) < begin:
        first += timedelta(days=1)
    for source in sources:
        read = partial(source.read, merchant, with_tax=with_tax)
        rolled_up = _rolled_up(merchant, source, first, end) if source.rollup else []
        if with_tax and source.tax_sign:
            rolled_up = _without_cheap_untaxed(rolled_up)
        if not rolled_up:
            yield from read(begin, end)
            continue
        rolled_up_until = start_of_day(rolled_up[-1].day + timedelta(days=1), zone)
        yield from read(begin, start_of_day(first, zone))
        yield from rolled_up
        yield from read(rolled_up_until, end)


def _without_cheap_untaxed(rolled_up: list[Entry]) -> list[Entry]:
    """Drop the first rollup without tax rates and all later ones, if they cover few rows."""
    since = min((entry.day for entry in rolled_up if entry.tax_by_rate is None), default=date.max)
    if sum(entry.count for entry in rolled_up if entry.day >= since) > MAX_UNTAXED_ROWS:
        return rolled_up
    return [entry for entry in rolled_up if entry.day < since]


def _rolled_up(merchant: Merchant, source: Source, first: date, end: datetime) -> list[Entry]:
    rollups = DailyRollup.objects.filter(
        merchant=merchant,
        time_zone=merchant.time_zone,
        excludes_tests=merchant.is_live,
        source=source.rollup,
        day__gte=first,
        ends_at__lte=end,
    )
    return [Entry(*row) for row in rollups.order_by("day").values_list(*Entry._fields)]
