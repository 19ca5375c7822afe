"""A merchant's money by day, each movement on its own date.

Sarvex's records give payments, refunds and disputes at every provider, as soon as they happen.
Balance transactions give the provider's view of the same money, and fees and payouts.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass
from datetime import date, datetime, timedelta
from typing import Any, NamedTuple
from zoneinfo import ZoneInfo

from django.db.models import Count, F, Max, Q, QuerySet, Sum, Value
from django.db.models.functions import Coalesce, TruncDate

from orders.base.inline import Inline
from orders.core.mode_filters import counted_for
from orders.models import (
    BalanceTransaction,
    DailyRollup,
    ExternalMovement,
    Merchant,
    Operation,
    Order,
)
from orders.models.orders import CAPTURE_FAILED
from orders.purchases.purchase_dates import dated_disputes
from orders.reports.totals import start_of_day

Status, External = Operation.Status, ExternalMovement.Status


class Entry(NamedTuple):
    """The sum of a day's movements of one kind; `amount` is positive where the merchant gains."""

    day: date
    currency: str
    handler: str
    kind: str
    count: int  # type: ignore[assignment]
    amount: int
    fee: int
    last_at: datetime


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

    def counted(self, merchant: Merchant) -> QuerySet[Any]:
        rows = self.rows(merchant.id)
        return rows.filter(counted_for(merchant, rows.model))

    def read(self, merchant: Merchant, begin: datetime, end: datetime) -> list[Entry]:
        """Sum the rows from `begin` to before `end`."""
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
        )
        return [Entry(*row) for row in sums.order_by()]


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
    ),
    Source(
        rows=_captured,
        at="captured_at",
        amount=F("amount_captured"),
        kind=CHARGE,
        handler="payment_handler",
        rollup=DailyRollup.Source.CAPTURES,
    ),
    Source(
        rows=_failed_captures,
        at="at",
        amount=-F("amount_captured"),
        kind=CHARGE,
        handler="payment_handler",
    ),
    Source(
        rows=_refunds,
        at="submitted_at",
        amount=-F("amount"),
        kind=REFUND,
        rollup=DailyRollup.Source.REFUNDS,
    ),
    Source(
        rows=lambda merchant: external_refunds(merchant).exclude(status=External.PENDING),
        at="at",
        amount=-F("amount"),
        kind=REFUND,
    ),
    # Money that comes back counts on the day it does, so that the earlier day stays as it was.
    Source(rows=_refunds, at="reversed_at", amount=F("amount"), kind=REFUND),
    Source(
        rows=lambda merchant: external_refunds(merchant).filter(status=External.FAILED),
        at="updated_at",
        amount=F("amount"),
        kind=REFUND,
    ),
    Source(
        rows=_disputes,
        at="at",
        amount=-F("amount"),
        kind=DISPUTE,
        bounds=("created_at", "updated_at"),
    ),
    Source(
        rows=lambda merchant: _disputes(merchant).filter(status=External.WON),
        at="updated_at",
        amount=F("amount"),
        kind=DISPUTE,
    ),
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
    is_under_way = Q(status__in=[Inline(Status.ACCEPTED), Inline(Status.SUBMITTING)])
    is_indeterminate = Q(status=Inline(Status.INDETERMINATE))
    return Operation.objects.filter(is_under_way | is_indeterminate, merchant=merchant_id)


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
    merchant: Merchant, *sources: Source, begin: datetime, end: datetime
) -> Iterator[Entry]:
    """Yield the sources' sums from `begin` to before `end`, which must be a local midnight."""
    zone = ZoneInfo(merchant.time_zone)
    first = begin.astimezone(zone).date()
    if start_of_day(first, zone) < begin:
        first += timedelta(days=1)
    for source in sources:
        rolled_up = _rolled_up(merchant, source, first, end) if source.rollup else []
        if not rolled_up:
            yield from source.read(merchant, begin, end)
            continue
        rolled_up_until = start_of_day(rolled_up[-1].day + timedelta(days=1), zone)
        yield from source.read(merchant, begin, start_of_day(first, zone))
        yield from rolled_up
        yield from source.read(merchant, rolled_up_until, end)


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
