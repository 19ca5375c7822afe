"""Read reconciliation findings as anomalies, and filter out closed findings."""

from __future__ import annotations

from collections.abc import Callable
from datetime import datetime, timedelta
from typing import Any, cast

from django.db.models import F, QuerySet

from orders.anomalies.anomaly_kinds import EXTRA_COPIES, LIKELY_DUPLICATE, Anomaly, Page
from orders.models import AnomalyRun, Finding, IntendedRepeat
from orders.models.compiled import all_rows, fetch, ids_parameter
from orders.search.merchant_scope import IsAnyOf

# An order's time is when its transaction began, so a run can miss one that had not committed yet.
MAX_COMMIT_DELAY = timedelta(minutes=1)
# After this, checking the orders since the run one by one costs more than checking a whole week.
MAX_RUN_AGE = timedelta(days=1)
_CLOSED = """
SELECT closed.*
FROM unnest(%s::text[], %s::text[], %s::text[]) AS anomaly (merchant, kind, subject),
LATERAL (
    SELECT merchant_id, kind, subject, detail FROM orders_finding
    WHERE (merchant_id, kind, subject) = (anomaly.merchant, anomaly.kind, anomaly.subject)
        AND ended_at IS NULL AND closed_at IS NOT NULL
    LIMIT 1
) closed
"""


def checked_until(page: Page, kind: str) -> datetime | None:
    """Return the time up to which the findings cover orders, or None if all must be checked."""
    if not page.rescan:
        for (began_at,) in all_rows(_last_run, kind):
            if began_at > page.now - MAX_RUN_AGE:
                return cast("datetime", began_at - MAX_COMMIT_DELAY)
    return None


def _last_run(kind: str) -> QuerySet[AnomalyRun, Any]:
    return AnomalyRun.objects.filter(kind=kind).values_list("began_at")


def reconciliation_finder(kind: str) -> Callable[[Page], list[Anomaly]]:
    """Return the finder for a kind that only reconciliation can detect."""

    def find(page: Page) -> list[Anomaly]:
        rows = Finding.still_open().filter(kind=kind)
        return [
            Anomaly(
                id=f"{kind}:{finding.pk:020d}",
                kind=kind,
                merchant_id=finding.merchant_id,
                at=finding.first_seen_at,
                detail=finding.detail
                if kind in EXTRA_COPIES
                else f"{finding.subject}: {finding.detail}",
                order_ids=finding.evidence["order_ids"],
                operation_ids=finding.evidence["operation_ids"],
                checkout_ids=finding.evidence.get("checkout_session_ids", []),
                mandate_id=finding.evidence.get("mandate_id"),
            )
            for finding in page.of(rows, kind=kind, time="first_seen_at")
        ]

    return find


def without_closed(anomalies: list[Anomaly]) -> list[Anomaly]:
    """Omit anomalies whose finding is closed, unless their details have changed."""
    if not anomalies:
        return []
    columns = zip(*((each.merchant_id, each.kind, each.subject) for each in anomalies), strict=True)
    closed = set(fetch(_CLOSED, [list(column) for column in columns]))
    return [
        anomaly
        for anomaly in anomalies
        if (anomaly.merchant_id, anomaly.kind, anomaly.subject, anomaly.detail) not in closed
    ]


def without_intended(anomalies: list[Anomaly]) -> list[Anomaly]:
    """Omit the pairs that a user has marked as not duplicates."""
    pairs = {
        anomaly.id: tuple(sorted(anomaly.checkout_ids))
        for anomaly in anomalies
        if anomaly.kind == LIKELY_DUPLICATE
    }
    if not pairs:
        return anomalies
    intended = set(all_rows(_intended, firsts=list({first for first, _ in pairs.values()})))
    return [anomaly for anomaly in anomalies if pairs.get(anomaly.id) not in intended]


def _intended() -> QuerySet[IntendedRepeat, Any]:
    repeats = IntendedRepeat.objects.filter(IsAnyOf(F("first"), ids_parameter("firsts")))
    return repeats.values_list("first", "second")
