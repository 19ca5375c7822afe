"""A merchant's daily totals, by transaction date.

The journal gives payments, refunds and disputes at every provider.
Balance transactions give the provider's view of the same money, and fees and payouts.
"""

from __future__ import annotations

from collections.abc import Iterator
from datetime import datetime, timedelta
from typing import Any
from zoneinfo import ZoneInfo

from django.conf import settings
from django.db.models import Case, F, OuterRef, Q, QuerySet, Subquery, Value, When
from django.db.models.functions import Coalesce
from django.db.models.lookups import IsNull

from orders.base.inline import Inline
from orders.handlers.registry import coverage_of
from orders.models import (
    BalanceTransaction,
    DailyRollup,
    ExternalMovement,
    JournalRow,
    Merchant,
    Operation,
    Order,
)
from orders.models.journal import JOURNAL_KINDS
from orders.reports.daily_sums import Entry, Journal, Source
from orders.reports.totals import start_of_day

Status, External, Kind = Operation.Status, ExternalMovement.Status, BalanceTransaction.Kind
OF_ORDERS = (Kind.CHARGE, Kind.REFUND, Kind.DISPUTE)
OFFLINE_REFUND = JOURNAL_KINDS[JournalRow.Type.OFFLINE_REFUND]
# The kinds of transaction that belong to a payment without an order in Sarvex.
UNRELATED = OTHER_PAYMENT, OTHER_FEE = "unrelated", "other_fee"


def external_refunds(merchant_id: str) -> QuerySet[Any]:
    """Return the refunds made in the provider's dashboard, each with its date as `at`."""
    refunds = ExternalMovement.objects.filter(
        merchant=merchant_id, kind=ExternalMovement.Kind.REFUND, operation=None, amount__gt=0
    )
    return refunds.annotate(at=Coalesce("made_at", "created_at"))


def _balance_transactions(merchant_id: str) -> QuerySet[Any]:
    """`figure` is the row's kind, or one of `UNRELATED`."""
    orders = Order.objects.filter(payment_reference=OuterRef("payment"), merchant=merchant_id)
    naming = [name for name in settings.PAYMENT_HANDLERS if coverage_of(name).names_own_payments]
    is_unnamed = Q(payment="", kind__in=OF_ORDERS, handler__in=naming) & ~Q(source="")
    # PostgreSQL may run `Exists` by hashing all of the merchant's orders.
    is_unmatched = Q(IsNull(Subquery(orders.values("merchant")[:1]), True))
    has_no_order = ~Q(payment="") & ~Q(kind=Kind.PAYOUT) & is_unmatched
    unrelated = Case(When(kind=Kind.FEE, then=Value(OTHER_FEE)), default=Value(OTHER_PAYMENT))
    figure = Case(When(is_unnamed | has_no_order, then=unrelated), default=F("kind"))
    return BalanceTransaction.objects.filter(merchant=merchant_id).alias(figure=figure)


JOURNAL = Journal()
BALANCE = Source(
    rows=_balance_transactions,
    at="made_at",
    amount=F("gross"),
    fee=F("fee"),
    kind=F("figure"),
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
    merchant: Merchant, *sources: Source | Journal, begin: datetime, end: datetime
) -> Iterator[Entry]:
    """Yield the sources' sums from `begin` to before `end`, which must be a local midnight."""
    zone = ZoneInfo(merchant.time_zone)
    is_midnight = begin == start_of_day(begin.astimezone(zone).date(), zone)
    for source in sources:
        since = begin
        if source.rollup and is_midnight:
            rolled_up = _rolled_up(merchant, source.rollup, begin, end)
            yield from rolled_up
            since = (
                start_of_day(rolled_up[-1].day + timedelta(days=1), zone) if rolled_up else begin
            )
        if since < end:
            yield from source.read(merchant, since, end)


def _rolled_up(merchant: Merchant, source: str, begin: datetime, end: datetime) -> list[Entry]:
    rollups = DailyRollup.objects.filter(
        merchant=merchant,
        time_zone=merchant.time_zone,
        excludes_tests=merchant.is_live,
        source=source,
        day__gte=begin.astimezone(ZoneInfo(merchant.time_zone)).date(),
        ends_at__lte=end,
    )
    return [Entry(*row) for row in rollups.order_by("day").values_list(*Entry._fields)]
