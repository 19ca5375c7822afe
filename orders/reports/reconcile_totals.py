"""Explain the difference between the net of Totals and the net of Money movements."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, replace
from datetime import date, datetime, timedelta
from typing import Any
from zoneinfo import ZoneInfo

from django.db.models import Case, Exists, OuterRef, Q, QuerySet, Subquery, Sum, When
from django.db.models.functions import Coalesce, Sign
from django.db.models.lookups import Exact

from orders.base.inline import Inline, exists_per_row
from orders.handlers.registry import label_of
from orders.models import BalanceTransaction, ExternalMovement, JournalRow, Operation, Order
from orders.reports.ledger import (
    BALANCE,
    JOURNAL,
    OF_ORDERS,
    OFFLINE_REFUND,
    external_refunds,
    open_operations,
)
from orders.reports.money_movements import reports_movements
from orders.reports.period_totals import CurrencyTotals, Period
from orders.reports.totals import start_of_day

Kind = BalanceTransaction.Kind
PENDING = ExternalMovement.Status.PENDING
# Matching costs an index lookup for each balance transaction.
MAX_MATCHED = 5_000
MAX_MATCHED_DAYS = 100

NOT_REPORTED = "Not yet reported by {}"
PENDING_REFUNDS = "Pending refunds, already deducted by the provider"
ADJUSTMENTS = "Transfers and other balance adjustments"
WITHOUT_ORDER = "Payments, refunds and disputes without an order"
OTHER_PERIOD = "Payments that Totals counts in another period"
OTHER = "Other differences, such as movements that the provider dates outside this period"

# A currency, a reason, and what the reason adds to the net of Totals.
Difference = tuple[str, str, int]


@dataclass(frozen=True, slots=True, kw_only=True)
class Reconciliation:
    """The net of Totals plus all `differences` is `movements_net`; minor units."""

    differences: dict[str, int]
    movements_net: int


def reconcile(period: Period, totals: list[CurrencyTotals]) -> dict[str, Reconciliation]:
    """Return each currency's reconciliation."""
    recorded = [entry for entry in period.recorded if entry.kind != OFFLINE_REFUND]
    period = replace(period, recorded=recorded)
    movements_net: Counter[str] = Counter()
    for entry in (*period.reported, *period.unrelated):
        if entry.kind != Kind.PAYOUT:
            movements_net[entry.currency] += entry.amount - entry.fee
    reasons: dict[str, Counter[str]] = defaultdict(Counter)

    def unexplained(each: CurrencyTotals) -> int:
        return movements_net[each.currency] - each.total.net - reasons[each.currency].total()

    for explain in (_not_reported, _adjustments, _pending_refunds, _recorded_late, _unmatched):
        for currency, reason, amount in explain(period):
            reasons[currency][reason] += amount
        if not any(map(unexplained, totals)):
            break
    for each in totals:
        reasons[each.currency][OTHER] = unexplained(each)
    return {
        each.currency: Reconciliation(
            differences={name: amount for name, amount in reasons[each.currency].items() if amount},
            movements_net=movements_net[each.currency],
        )
        for each in totals
    }


def _not_reported(period: Period) -> Iterator[Difference]:
    for handler in sorted({each.handler for each in period.recorded if not period.is_read(each)}):
        provider, read_until = label_of(handler), period.read_until.get(handler)
        reason = NOT_REPORTED.format(provider)
        if not reports_movements(handler):
            reason = f"Processed by {provider}, which does not report money movements"
        sums = [(each.currency, each.amount) for each in period.recorded if each.handler == handler]
        if read_until:
            sums = _sums(_unread(period, handler, read_until))
        yield from ((currency, reason, -amount) for currency, amount in sums)


def _recorded_late(period: Period) -> Iterator[Difference]:
    """Undo `_not_reported` for transactions that were reported before Sarvex recorded them."""
    for handler in period.read_until.keys() & {entry.handler for entry in period.reported}:
        reason = NOT_REPORTED.format(label_of(handler))
        same = _transactions(period).exclude(payment=Inline(""))
        same = same.filter(
            Q(Exact(OuterRef("reference"), ""), kind=Kind.CHARGE) | Q(source=OuterRef("reference")),
            Exact(Sign("gross"), Sign(OuterRef("amount"))),
            payment=OuterRef("order__payment_reference"),
        )
        rows = _unread(period, handler, period.read_until[handler]).filter(exists_per_row(same))
        yield from ((currency, reason, amount) for currency, amount in _sums(rows))


def _unread(period: Period, handler: str, read_until: datetime) -> QuerySet[JournalRow]:
    rows = JOURNAL.between(period.merchant, max(read_until, period.begin), period.end)
    rows = rows.exclude(type=JournalRow.Type.OFFLINE_REFUND)
    return rows.filter(handler=handler, occurred_at__gt=read_until)


def _sums(rows: QuerySet[JournalRow]) -> list[tuple[str, int]]:
    return list(rows.values_list("currency").annotate(Sum("amount")).order_by())


def _adjustments(period: Period) -> Iterator[Difference]:
    for entry in period.unrelated:
        yield entry.currency, WITHOUT_ORDER, entry.amount - entry.fee
    for entry in period.reported:
        if entry.kind == Kind.OTHER:
            yield entry.currency, ADJUSTMENTS, entry.amount
        elif entry.kind == Kind.PAYOUT:
            yield entry.currency, "Payout fees", entry.fee


def _transactions(period: Period) -> QuerySet[Any]:
    return BALANCE.between(period.merchant, period.begin, period.end)


def _pending_refunds(period: Period) -> Iterator[Difference]:
    """Match pending refunds by payment: a refund of unknown outcome has no provider id yet."""
    merchant_id = period.merchant.id
    internal = open_operations(merchant_id).filter(type=Operation.Type.REFUND)
    external = external_refunds(merchant_id).filter(status=Inline(PENDING))
    columns = ("order", "order__payment_reference")
    payments = dict([*internal.values_list(*columns), *external.values_list(*columns)])
    if not payments:
        return
    ended = Operation.objects.filter(order__in=payments, status__in=Operation.FINAL)
    ended_elsewhere = ExternalMovement.objects.filter(order__in=payments).exclude(status=PENDING)
    deducted = (
        _transactions(period)
        .filter(kind=Kind.REFUND, payment__in=payments.values())
        .exclude(payment=Inline(""))
        .exclude(source__in=ended.values("reference"))
        .exclude(source__in=ended_elsewhere.values("reference"))
    )
    for currency, amount in deducted.values_list("currency").annotate(Sum("gross")).order_by():
        yield currency, PENDING_REFUNDS, amount


def _unmatched(period: Period) -> Iterator[Difference]:
    """Find movements without an order, and sales settled in another currency or period."""
    zone, on_days = ZoneInfo(period.merchant.time_zone), Q()
    for day in _days_to_match(period):
        end = start_of_day(day + timedelta(days=1), zone)
        on_days |= Q(made_at__gte=start_of_day(day, zone), made_at__lt=end)
    if not on_days:
        return
    orders = Order.objects.filter(merchant=period.merchant, payment_reference=OuterRef("payment"))
    rows = _transactions(period).filter(on_days, figure__in=OF_ORDERS)
    paid = orders.annotate(at=Coalesce("captured_at", "created_at"))
    outside = paid.exclude(at__gte=period.begin, at__lt=period.end)
    matched = rows.annotate(
        sold_in=Subquery(orders.order_by().values("currency")[:1]),
        is_outside=Case(When(Exists(outside), kind=Kind.CHARGE, then=True), default=False),
    )
    sums = matched.values_list("handler", "currency", "sold_in", "is_outside").annotate(
        Sum("gross")
    )
    converted = set()
    for handler, currency, sold_in, is_outside, amount in sums.order_by():
        if sold_in is None:
            yield currency, WITHOUT_ORDER, amount
        elif sold_in != currency:
            converted.add((handler, sold_in))
            yield currency, f"Converted from {sold_in.upper()}", amount
        elif is_outside:
            yield currency, OTHER_PERIOD, amount
    # Where the provider has no balance in a currency, all of its sales were converted.
    converted -= {(entry.handler, entry.currency) for entry in period.reported}
    for entry in period.recorded:
        if (entry.handler, entry.currency) in converted and period.is_read(entry):
            yield entry.currency, "Settled in another currency", -entry.amount


def _days_to_match(period: Period) -> list[date]:
    """Return the days on which the provider's sums differ from ours, or none if too many do."""
    differences: Counter[tuple[date, str]] = Counter()
    counts: Counter[date] = Counter()
    for entry in period.reported:
        if entry.kind in OF_ORDERS:
            differences[entry.day, entry.currency] += entry.amount
            counts[entry.day] += entry.count
    for entry in period.recorded:
        if entry.handler in period.read_until:
            differences[entry.day, entry.currency] -= entry.amount
    days = {day for (day, _), amount in differences.items() if amount and counts[day]}
    is_small = len(days) <= MAX_MATCHED_DAYS and sum(counts[day] for day in days) <= MAX_MATCHED
    return sorted(days) if is_small else []
