"""Keep a provider paused until its lost period is read, by `after_restore` or by a worker."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

import structlog
from django.db import transaction
from django.db.models import Exists, F, Q, Value
from django.db.models.functions import Least, Now
from django.utils import timezone

from audit.record import record
from idempotency.models import OutboxEvent
from orders.accounting.shipping_holds import Code
from orders.anomalies.anomaly_kinds import ORPHAN_CHARGE
from orders.clock import database_now
from orders.core.audit_entries import change_entry
from orders.core.events import ORDER_INTENT
from orders.core.noted_holds import announce_later
from orders.models import Merchant, Order, UnreadPeriod
from orders.models.orphan_charges import MAX_CLOCK_SKEW
from orders.reconciliation.discrepancies import Discrepancy
from orders.reconciliation.lost_period import (
    ReconciliationIncomplete,
    as_closed,
    assume_submitted,
    read_period,
)
from orders.reconciliation.restored_mandates import ACTOR, mark_counted, uncounted_payments

log = structlog.get_logger(__name__)

FAILED = "Reading it failed. The log has the error as lost_period_not_read."
DEFERRED_TOPICS = (ORDER_INTENT, "store.shipped_unpaid")


def read_periods(periods: Iterable[UnreadPeriod]) -> Iterator[str]:
    """Read each period that can be read, and yield lines for the operator as it goes."""
    for period in periods:
        try:
            for progress in read_period(period, actor=ACTOR):
                yield from lines_about(period.merchant, progress.findings)
                until = min(progress.until, timezone.now()).isoformat(timespec="minutes")
                yield f"{period}: {progress.read} payments read, until {until}"
        except ReconciliationIncomplete as error:
            _postpone(period, error)
        except Exception:  # one provider must not stop the others
            log.exception("lost_period_not_read", period=str(period))
            _postpone(period, ReconciliationIncomplete(FAILED))
        else:
            end_period(period, is_read=True)
            if not period.merchant.restored_since:
                yield from lines_about(period.merchant, uncounted_payments(period.merchant))
                yield f"{period}: resumed"


def lines_about(merchant: Merchant, findings: Iterable[Discrepancy]) -> list[str]:
    """Leave out orphans, which their recovery reports."""
    return [f"{merchant.id}: {each.line()}" for each in findings if each.kind != ORPHAN_CHARGE]


def _postpone(period: UnreadPeriod, error: ReconciliationIncomplete) -> None:
    same = UnreadPeriod.objects.filter(id=period.id)
    same.update(obstacle=str(error), expected_at=error.expected_at)


def read_due_periods() -> list[str]:
    """Read the open merchants' periods, unless their providers' lists cannot have them yet."""
    is_due = Q(expected_at=None) | Q(expected_at__lte=Now())
    periods = UnreadPeriod.objects.filter(is_due, merchant__restored_since=None)
    lines = list(read_periods(periods.order_by("id")))
    for merchant in Merchant.objects.filter(restored_since=None, closed_at__isnull=False):
        resume_if_read(merchant)  # after a crash, or a worker of 0.6.0
    return lines


def end_period(period: UnreadPeriod, *, is_read: bool) -> None:
    """Let the provider take payments again, unless its merchant is still closed."""
    if not is_read:
        operations = period.merchant.operations.filter(handler=period.handler)
        assume_submitted(as_closed(period), operations, actor=ACTOR)
    with transaction.atomic(durable=True):
        UnreadPeriod.objects.filter(id=period.id).delete()
        facts, now = {"handler": period.handler, "is_read": is_read}, database_now()
        name, merchant_id = "end_unread_period", period.merchant_id
        record([change_entry(name, actor=ACTOR, now=now, facts=facts, merchant_id=merchant_id)])
        _hold_until_checked(period)
        wake_deferred_operations(period.merchant)
    resume_if_read(period.merchant)


def _hold_until_checked(period: UnreadPeriod) -> None:
    """Ask for another check, because only now can the provider's orders be seen as they are."""
    reopened = Merchant.objects.filter(id=period.merchant_id, restored_since=None)
    orders = period.merchant.orders.filter(status__in=Order.UNSHIPPED)
    older = orders.filter(created_at__lte=F("merchant__lost_until"))
    since = Least("lost_since", Value(period.since + MAX_CLOCK_SKEW))
    if reopened.filter(Exists(older.filter(payment_handler=period.handler))).update(
        lost_since=since
    ):
        announce_later(older, Code.RESTORED)


def resume_if_read(merchant: Merchant) -> None:
    """Once an open merchant has no unread period, let its mandates and older checkouts resume."""
    merchant = Merchant.objects.get(id=merchant.id)
    if merchant.restored_since or merchant.unread_periods.exists():
        return
    mark_counted(merchant, actor=ACTOR)
    Merchant.objects.filter(id=merchant.id, closed_at=merchant.closed_at).update(closed_at=None)


def wake_deferred_operations(merchant: Merchant) -> None:
    """An event older than three days is dead-lettered at its first failure, so revive those too."""
    waits = Q(parked_at=None) | Q(parked_at__gte=merchant.closed_at or Now())
    OutboxEvent.objects.filter(
        waits, merchant=merchant.id, topic__in=DEFERRED_TOPICS, delivered_at=None
    ).update(due_at=Now(), parked_at=None)
