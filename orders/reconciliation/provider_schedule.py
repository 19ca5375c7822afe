"""Scheduled reconciliation: compare each merchant's payments with its provider's, in batches."""

from __future__ import annotations

import time
from datetime import datetime, timedelta
from typing import Any

import structlog

from orders.clock import database_now
from orders.handlers.base import ProviderUnreadable
from orders.handlers.registry import handler_for
from orders.models import ProviderComparison
from orders.reconciliation import schedule
from orders.reconciliation.check_journal import check_journal
from orders.reconciliation.check_mandates import check_mandates
from orders.reconciliation.discrepancies import ReconciliationCounts
from orders.reconciliation.reconcile_payment import recheck_reviews
from orders.reconciliation.record_reconciliation import recheck_findings, record_reconciliation

log = structlog.get_logger(__name__)

LEASE = timedelta(minutes=30)


def reconcile_due_providers(*, actor: str, now: datetime, time_limit: timedelta) -> None:
    """Reconcile batch after batch until none is due or the time is up."""
    _create_missing_cursors(now)
    due = schedule.lease_due(ProviderComparison, lease=LEASE, now=now, time_limit=time_limit)
    for progress, leased_at in due:
        _reconcile_batch(progress, actor=actor, now=leased_at)


def _create_missing_cursors(now: datetime) -> None:
    """Start new merchants at the current period."""
    begin = schedule.period_start(now)
    due_at = schedule.period_due_at(begin)
    cursors = [
        ProviderComparison(merchant=merchant, handler=handler, compared_until=begin, due_at=due_at)
        for merchant, handler in schedule.without_cursor(ProviderComparison)
    ]
    ProviderComparison.objects.bulk_create(cursors, ignore_conflicts=True)


def _reconcile_batch(progress: ProviderComparison, *, actor: str, now: datetime) -> None:
    """Reconcile the next batch and advance the cursor, or schedule a retry."""
    current_period, began = (
        schedule.period_start(_listed_until(progress, now=now)),
        time.monotonic(),
    )
    end = min(progress.compared_until + progress.step, current_period)
    if end <= progress.compared_until:  # the provider's lists are late, or our clock is ahead
        _schedule_retry(progress, now=now)
        return
    merchant, counts, seen_before = progress.merchant, ReconciliationCounts(), database_now()
    scope: Any = {"merchant": merchant, "handler": progress.handler, "actor": actor}
    try:
        for _ in record_reconciliation(
            **scope, begin=progress.compared_until, end=end, counts=counts
        ):
            pass  # each discrepancy is already recorded and logged
        if end >= current_period:
            recheck_findings(**scope, seen_before=seen_before)
            recheck_reviews(**scope)
            check_mandates(merchant)
            check_journal(merchant)
    except Exception as error:
        # One merchant's failure must not block the others.
        if isinstance(error, ProviderUnreadable):
            log.warning("provider_not_reconciled", merchant=merchant.id, error=str(error))
        else:
            log.exception("provider_not_reconciled", merchant=merchant.id)
        _schedule_retry(progress, now=now)
        return
    if counts.postponed or (now - end < schedule.RETRY_WINDOW and counts.not_compared):
        _schedule_retry(progress, now=now)
        return
    elapsed = timedelta(seconds=time.monotonic() - began)
    progress.compared_until, progress.step = end, schedule.next_step(progress.step, took=elapsed)
    progress.due_at = schedule.period_due_at(current_period) if end >= current_period else now
    progress.save(update_fields=["compared_until", "step", "due_at"])
    log.info(
        "provider_reconciled",
        merchant=merchant.id,
        until=end.isoformat(),
        read=counts.read,
        ours=counts.ours,
        mended=counts.repaired,
        for_a_person=counts.for_a_person,
    )


def _schedule_retry(progress: ProviderComparison, *, now: datetime) -> None:
    progress.due_at = now + schedule.RETRY_DELAY
    progress.save(update_fields=["due_at"])


def _listed_until(progress: ProviderComparison, *, now: datetime) -> datetime:
    """Return the end of the provider's complete lists, by its clock; the cursor if unknown."""
    provider = handler_for(progress.handler, progress.merchant)
    if provider.clock.needs_sync:
        provider.ask_time()
    try:
        return provider.listed_until(provider.clock.now() or now)
    except ProviderUnreadable as error:
        log.warning("provider_not_reconciled", merchant=progress.merchant_id, error=str(error))
        return progress.compared_until
