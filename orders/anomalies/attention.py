"""Count the items that need attention, and find the oldest of each kind."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime, timedelta
from typing import Any

from django.db.models import Count, Exists, Min, OuterRef, QuerySet
from django.db.models.functions import Now

from idempotency.models import OutboxEvent
from orders.anomalies.anomalies import anomalies
from orders.anomalies.anomaly_kinds import KINDS, RECONCILIATION_KINDS, Anomaly
from orders.base.inline import Inline, page_query_plan
from orders.core.pending import IS_UNKNOWN
from orders.handlers.registry import for_configured_handler
from orders.models import AnomalyRun, Finding, Operation, ProviderComparison
from orders.models.operations import SUBJECTS

# Workers pick up due jobs within seconds, so a longer wait means that none is available.
MAX_JOB_DELAY = timedelta(minutes=1)
MAX_ANOMALIES = 100
# Each half-day period is normally reconciled soon after it ends.
MAX_RECONCILIATION_LAG = timedelta(days=2)
MISCONFIGURED_WINDOW = timedelta(hours=1)
# A worker scans for anomalies every five minutes.
MAX_SCAN_AGE = timedelta(minutes=15)


@dataclass(frozen=True, slots=True, kw_only=True)
class Queue:
    """The number of waiting items and the time of the oldest."""

    count: int
    oldest_at: datetime | None


EMPTY = Queue(count=0, oldest_at=None)


@dataclass(frozen=True, slots=True, kw_only=True)
class Attention:
    """Counts of the items that are stalled or need manual action.

    `anomalies` has the newest of each kind, up to 101. `unreconciled` counts overdue
    reconciliations: those merchants may have undetected discrepancies.
    """

    indeterminate: Queue
    accepted: Queue
    dead_lettered: Queue
    overdue: Queue
    unreconciled: Queue
    anomalies: dict[str, list[Anomaly]]
    misconfigured: Queue = EMPTY


def needs_attention(merchant_id: str | None = None, *, now: datetime) -> Attention:
    """Return the counts for one merchant or all merchants."""
    operations, events = Operation.objects.all(), OutboxEvent.objects.all()
    if merchant_id is not None:
        operations = operations.filter(merchant_id=merchant_id)
        events = events.filter(merchant=merchant_id)
    status = Operation.Status
    due = events.filter(delivered_at=None, parked_at=None, due_at__lte=now)
    waiting = queue_of(due.filter(due_at__lte=now - MAX_JOB_DELAY), "due_at")
    late = now - MAX_JOB_DELAY
    unknown = operations.filter(IS_UNKNOWN)
    return Attention(
        indeterminate=queue_of(unknown, "submitted_at"),
        accepted=queue_of(
            operations.filter(status=Inline(status.ACCEPTED), created_at__lte=late), "created_at"
        ),
        dead_lettered=queue_of(events.filter(parked_at__isnull=False), "parked_at"),
        overdue=waiting,
        unreconciled=queue_of(overdue_reconciliations(merchant_id, now=now), "compared_until"),
        anomalies=_anomalies_by_kind(merchant_id, now=now),
        misconfigured=queue_of(operations & misconfigured_operations(), "settled_at"),
    )


def has_recent_scan(*, now: datetime) -> bool:
    """Whether the periodic tasks run. If not, providers' events and discrepancies go unnoticed."""
    return AnomalyRun.objects.filter(began_at__gt=now - MAX_SCAN_AGE).exists()


def overdue_reconciliations(
    merchant_id: str | None, *, now: datetime
) -> QuerySet[ProviderComparison]:
    """Return the cursors of configured handlers that are too far behind."""
    rows = ProviderComparison.objects.filter(
        for_configured_handler(), compared_until__lt=now - MAX_RECONCILIATION_LAG
    )
    return rows if merchant_id is None else rows.filter(merchant_id=merchant_id)


def misconfigured_operations() -> QuerySet[Operation]:
    """Return recent operations that failed on the merchant's setup and were not retried since."""
    later = Operation.objects.filter(type=OuterRef("type"), id__gt=OuterRef("id"))
    not_retried = [~Exists(later.filter(**{field: OuterRef(field)})) for field in SUBJECTS]
    return Operation.objects.filter(
        *not_retried, misconfigured=True, settled_at__gt=Now() - MISCONFIGURED_WINDOW
    )


def queue_of(rows: QuerySet[Any], column: str) -> Queue:
    """Count the rows, using their partial index.

    They can be too rare to appear in PostgreSQL's statistics. The planner would then overestimate
    them and scan the whole table.
    """
    with page_query_plan():
        return Queue(**rows.aggregate(count=Count("pk"), oldest_at=Min(column)))


def _anomalies_by_kind(merchant_id: str | None, *, now: datetime) -> dict[str, list[Anomaly]]:
    """Kinds with no anomaly are omitted. One query rules out those that only findings report."""
    findings = Finding.still_open().filter(kind__in=RECONCILIATION_KINDS).order_by()
    absent = set(RECONCILIATION_KINDS) - set(findings.values_list("kind", flat=True).distinct())
    found = {
        kind: anomalies(merchant_id, now=now, kinds=(kind,), limit=MAX_ANOMALIES + 1)
        for kind in KINDS
        if kind not in absent
    }
    return {kind: rows for kind, rows in found.items() if rows}
