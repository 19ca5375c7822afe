"""Reconcile a period with a provider, and record the discrepancies as findings."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from datetime import datetime
from functools import partial
from itertools import chain

from django.db import transaction
from django.utils import timezone

from orders.anomalies.anomaly_kinds import NOT_RECONCILED, RECONCILIATION_KINDS
from orders.anomalies.record import upsert_findings
from orders.clock import database_now
from orders.handlers.registry import handler_for
from orders.models import Finding, Merchant
from orders.reconciliation.discrepancies import POSTPONED, Discrepancy, ReconciliationCounts
from orders.reconciliation.reconcile_payment import reconcile_payment
from orders.reconciliation.reconcile_provider import reconcile_provider, try_reconcile
from orders.reconciliation.reconcile_spending import PAYOUT, payout_matches, reconcile_spending
from orders.reconciliation.schedule import RETRY_WINDOW

# The maximum number of findings to recheck per run. Each costs a provider request.
MAX_RECHECKS = 200


def record_reconciliation(
    *,
    merchant: Merchant,
    handler: str,
    begin: datetime,
    end: datetime,
    actor: str,
    counts: ReconciliationCounts,
) -> Iterator[Discrepancy]:
    """Record and yield the discrepancies from `reconcile_provider` and `reconcile_spending`.

    Raises:
        ProviderUnreadable: the list is incomplete. Findings recorded so far are kept.
    """
    now = database_now()
    discrepancies = reconcile_provider(
        merchant=merchant, handler=handler, begin=begin, end=end, actor=actor, counts=counts
    )
    spending = reconcile_spending(
        merchant=merchant, handler=handler, begin=begin, end=end, actor=actor
    )
    # A payment that never stops changing must not hold up the later periods.
    may_postpone = timezone.now() - end < RETRY_WINDOW
    for discrepancy in chain(discrepancies, spending):
        if discrepancy.kind == POSTPONED and not may_postpone:
            discrepancy = replace(discrepancy, kind=NOT_RECONCILED)
        _record(discrepancy, merchant, handler, now=now)
        counts.count(discrepancy)
        yield discrepancy


def recheck_findings(
    *, merchant: Merchant, handler: str, seen_before: datetime, actor: str
) -> None:
    """Recheck the findings last detected before `seen_before`, and end the resolved ones.

    Absence from a provider's list proves nothing: the list may be truncated or cover another day.
    """
    now = database_now()
    earlier = Finding.present().filter(
        merchant=merchant,
        kind__in=RECONCILIATION_KINDS,
        evidence__handler=handler,
        last_seen_at__lt=seen_before,
    )
    for finding in earlier.order_by("?")[:MAX_RECHECKS]:
        resource = finding.evidence.get("resource")
        if not resource:
            _recheck(finding, merchant, handler, actor=actor, now=now)
        elif resource == PAYOUT and payout_matches(merchant, handler, finding.subject, actor=actor):
            Finding.present().filter(id=finding.id).update(ended_at=now, ended_as=Finding.End.GONE)


@transaction.atomic
def _record(discrepancy: Discrepancy, merchant: Merchant, handler: str, *, now: datetime) -> None:
    """Store a finding, unless the anomaly checks already detect the discrepancy."""
    if discrepancy.is_detectable_locally or discrepancy.kind == POSTPONED:
        return
    finding = Finding(
        merchant=merchant,
        kind=discrepancy.kind,
        subject=discrepancy.reference,
        detail=discrepancy.detail,
        evidence={
            "handler": handler,
            "order_ids": [discrepancy.order_id] if discrepancy.order_id else [],
            "operation_ids": [discrepancy.operation_id] if discrepancy.operation_id else [],
            **({"resource": discrepancy.resource} if discrepancy.resource else {}),
        },
        occurred_at=now,
    )
    upsert_findings([finding], now=now)
    if discrepancy.repaired:
        present = Finding.present().filter(merchant=merchant, subject=finding.subject)
        present.filter(kind=finding.kind).update(ended_at=now, ended_as=Finding.End.MENDED)


def _recheck(
    finding: Finding, merchant: Merchant, handler: str, *, actor: str, now: datetime
) -> None:
    """End the finding if its payment now matches. Keep it if the payment cannot be read."""
    payment = handler_for(handler, merchant).read_payment(finding.subject)
    if payment is None:
        return
    reconcile = partial(reconcile_payment, merchant, handler, payment, actor=actor)
    present = Finding.present().filter(id=finding.id)
    if all(
        discrepancy.repaired or discrepancy.is_detectable_locally
        for discrepancy in try_reconcile(merchant, finding.subject, reconcile)
    ):
        present.update(ended_at=now, ended_as=Finding.End.GONE)
    else:
        present.update(last_seen_at=now)
