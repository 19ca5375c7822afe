"""Findings among the anomalies: those of comparisons are shown, and those closed are not."""

from __future__ import annotations

from collections.abc import Callable
from datetime import datetime, timedelta

from orders.anomalies.anomaly_kinds import EXTRA_COPIES, LIKELY_DUPLICATE, Anomaly, Page
from orders.models import AnomalyRun, Finding, IntendedRepeat

# An order's time is when its transaction began, so a run can miss one that had not committed yet.
LONGEST_COMMIT = timedelta(minutes=1)
# After this, checking the orders since the run one by one costs more than checking a whole week.
MAX_RUN_AGE = timedelta(days=1)


def checked_until(page: Page, kind: str) -> datetime | None:
    """Return the time up to which the findings cover orders, or None if all must be checked."""
    runs = AnomalyRun.objects.filter(kind=kind, began_at__gt=page.now - MAX_RUN_AGE)
    run = None if page.anew else runs.first()
    return run.began_at - LONGEST_COMMIT if run else None


def compared(kind: str) -> Callable[[Page], list[Anomaly]]:
    """Return what reads the anomalies of a kind that only a comparison with a provider can see."""

    def find(page: Page) -> list[Anomaly]:
        rows = Finding.still_open().filter(kind=kind)
        return [
            Anomaly(
                id=f"{kind}:{finding.pk:020d}",
                kind=kind,
                merchant_id=finding.merchant_id,
                key="",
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
    """Leave out what a person has closed, for as long as it is there and says the same."""
    if not anomalies:
        return []
    closed = set(
        Finding.present()
        .exclude(closed_at=None)
        .filter(
            merchant__in={anomaly.merchant_id for anomaly in anomalies},
            kind__in={anomaly.kind for anomaly in anomalies},
            subject__in=[anomaly.subject for anomaly in anomalies],
        )
        .values_list("merchant_id", "kind", "subject", "detail")
    )
    return [
        anomaly
        for anomaly in anomalies
        if (anomaly.merchant_id, anomaly.kind, anomaly.subject, anomaly.detail) not in closed
    ]


def without_intended(anomalies: list[Anomaly]) -> list[Anomaly]:
    """Leave out the likely duplicates of which a person has said that both were meant."""
    pairs = {
        anomaly.id: tuple(sorted(anomaly.checkout_ids))
        for anomaly in anomalies
        if anomaly.kind == LIKELY_DUPLICATE
    }
    if not pairs:
        return anomalies
    intended = set(
        IntendedRepeat.objects.filter(
            first__in={first for first, _ in pairs.values()},
            second__in={second for _, second in pairs.values()},
        ).values_list("first", "second")
    )
    return [anomaly for anomaly in anomalies if pairs.get(anomaly.id) not in intended]
