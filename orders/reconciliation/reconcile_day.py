"""Reconcile one day with a provider, in resumable batches."""

from __future__ import annotations

import time
from collections.abc import Iterator
from datetime import datetime, timedelta

from orders.clock import database_now
from orders.handlers.base import ProviderUnreadable
from orders.handlers.registry import handler_for, label_of
from orders.models import ComparisonRun, Merchant
from orders.reconciliation.check_journal import check_journal
from orders.reconciliation.check_mandates import check_mandates
from orders.reconciliation.discrepancies import Discrepancy, ReconciliationCounts
from orders.reconciliation.reconcile_payment import recheck_reviews
from orders.reconciliation.reconcile_provider import SLACK
from orders.reconciliation.record_reconciliation import recheck_findings, record_reconciliation
from orders.reconciliation.schedule import next_step

DAY = timedelta(days=1)
FIRST_STEP = timedelta(hours=3)


class NotListedYet(ProviderUnreadable):
    """The provider's lists or reports do not cover the whole period yet."""


def run_of(*, merchant: Merchant, handler: str, begin: datetime) -> ComparisonRun:
    """Return the unfinished run for the day that starts at `begin`, or create one."""
    run, _ = ComparisonRun.objects.get_or_create(
        merchant=merchant,
        handler=handler,
        begins_at=begin,
        defaults={"compared_until": begin},
    )
    return run


def reconcile_day(run: ComparisonRun, *, actor: str) -> Iterator[Discrepancy | ComparisonRun]:
    """Yield each discrepancy, and yield the run after each batch.

    A batch's payments are held in memory. A slow batch makes the next one shorter.

    Raises:
        ProviderUnreadable: the list is incomplete. The next run resumes at the failed batch.
        NotListedYet: the provider's lists end before the day does. The listed part is reconciled.
    """
    day_end, step, run_began = run.begins_at + DAY, FIRST_STEP, database_now()
    listed_until = handler_for(run.handler, run.merchant).listed_until(run_began)
    end = min(day_end, listed_until) if listed_until < run_began else day_end
    while run.compared_until < end:
        until, began = min(run.compared_until + step, end), time.monotonic()
        counts = ReconciliationCounts()
        yield from record_reconciliation(
            merchant=run.merchant,
            handler=run.handler,
            begin=run.compared_until,
            end=until,
            actor=actor,
            counts=counts,
        )
        run.compared_until = until
        run.read, run.ours = run.read + counts.read, run.ours + counts.ours
        run.for_a_person += counts.for_a_person
        if until <= run_began - SLACK:  # a more recent period can still receive payments
            run.save()
        yield run
        step = next_step(step, took=timedelta(seconds=time.monotonic() - began))
    recheck_findings(merchant=run.merchant, handler=run.handler, seen_before=run_began, actor=actor)
    recheck_reviews(run.merchant, run.handler, actor=actor)
    for discrepancy in [*check_mandates(run.merchant), *check_journal(run.merchant)]:
        run.for_a_person += 1
        yield discrepancy
    if end < day_end:
        raise NotListedYet(
            f"{label_of(run.handler)} has only listed payments up to {end:%F %H:%M} UTC."
            " Reconcile the rest of the day later"
        )
    ComparisonRun.objects.filter(id=run.id).delete()
