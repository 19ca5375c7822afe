"""The periodic scan that records when each anomaly appears and disappears."""

from __future__ import annotations

from collections.abc import Iterator
from datetime import datetime

import structlog
from django.db import OperationalError, connection, transaction

from orders.anomalies.anomalies import anomalies
from orders.anomalies.anomaly_kinds import (
    KINDS,
    LIKELY_DUPLICATE,
    LIKELY_DUPLICATE_PAYOUT,
    LOOKBACK,
    RECONCILIATION_KINDS,
    TWO_PAYMENTS,
    Anomaly,
)
from orders.anomalies.duplicate_anomalies import all_likely_duplicates
from orders.anomalies.record import upsert_findings
from orders.clock import database_now
from orders.models import AnomalyRun, Finding

log = structlog.get_logger(__name__)

PAGE_SIZE = 10_000
# The scan runs in the background, so it may take longer than a request.
STATEMENT_TIMEOUT = "2min"
# These kinds are detected only among recent orders or payouts.
EXPIRING_KINDS = (LIKELY_DUPLICATE, TWO_PAYMENTS, LIKELY_DUPLICATE_PAYOUT)


def watch_anomalies() -> list[str]:
    """Record all current anomalies as findings, and resolve the findings that no longer apply.

    Each kind is scanned separately, so one failure does not block the others. Returns the kinds
    whose scan failed, which may have undetected anomalies.
    """
    missed = []
    for kind in KINDS:
        if kind not in RECONCILIATION_KINDS:
            try:
                _watch(kind)
            except OperationalError as error:
                # A timeout, or a concurrently closed finding. This kind's scan is rolled back.
                log.warning("anomalies_not_watched", kind=kind, error=str(error))
                missed.append(kind)
    return missed


@transaction.atomic(durable=True)
def _watch(kind: str) -> None:
    """Scan one kind in one transaction, so that an interrupted scan changes nothing.

    An advisory lock lets only one scan run at a time.
    """
    with connection.cursor() as cursor:
        cursor.execute("SET TRANSACTION ISOLATION LEVEL REPEATABLE READ")
        cursor.execute(f"SET LOCAL statement_timeout = '{STATEMENT_TIMEOUT}'")
        cursor.execute("SET LOCAL jit = off")  # subqueries that rarely run inflate the cost
        cursor.execute("SELECT pg_try_advisory_xact_lock(hashtext('sarvex watch anomalies'))")
        if not cursor.fetchone()[0]:
            return
    now = database_now()
    for page in filter(None, _pages(kind, now)):
        upsert_findings({anomaly.id: _finding(anomaly) for anomaly in page}.values(), now=now)
    unseen = Finding.present().filter(kind=kind).exclude(last_seen_at=now)
    if kind in EXPIRING_KINDS:
        too_old = unseen.filter(occurred_at__lte=now - LOOKBACK)
        too_old.update(ended_at=now, ended_as=Finding.End.LAPSED)
    unseen.update(ended_at=now, ended_as=Finding.End.GONE)
    # Under the advisory lock, this needs one query where `update_or_create` runs four.
    if not AnomalyRun.objects.filter(kind=kind).update(began_at=now):
        AnomalyRun.objects.create(kind=kind, began_at=now)


def _pages(kind: str, now: datetime) -> Iterator[list[Anomaly]]:
    if kind == LIKELY_DUPLICATE:
        yield from all_likely_duplicates(now=now, size=PAGE_SIZE)
        return
    before: tuple[datetime, str] | None = None
    while True:
        page = anomalies(now=now, kinds=(kind,), before=before, limit=PAGE_SIZE, rescan=True)
        yield page
        if len(page) < PAGE_SIZE:
            return
        before = (page[-1].at, page[-1].id)


def _finding(anomaly: Anomaly) -> Finding:
    return Finding(
        merchant_id=anomaly.merchant_id,
        kind=anomaly.kind,
        subject=anomaly.subject,
        detail=anomaly.detail,
        evidence={
            "idempotency_key": anomaly.key,
            "order_ids": anomaly.order_ids,
            "operation_ids": anomaly.operation_ids,
            "checkout_session_ids": anomaly.checkout_ids,
            **({"mandate_id": anomaly.mandate_id} if anomaly.mandate_id else {}),
        },
        occurred_at=anomaly.at,
    )
