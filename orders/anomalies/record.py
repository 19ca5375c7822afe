"""Store a scan's results: update existing findings and create new ones."""

from __future__ import annotations

from collections.abc import Iterable
from datetime import datetime

import orjson
from django.db import connection, transaction

from orders.models import Finding

_SEEN = """
WITH seen AS (
    SELECT * FROM jsonb_to_recordset(%(seen)s::jsonb) AS one (
        merchant_id text, kind text, subject text, detail text, evidence jsonb,
        occurred_at timestamptz
    )
)
"""
# Closing a finding applies only to its details at that time, so changed details start a new one.
_END_CHANGED = f"""{_SEEN}
UPDATE orders_finding SET ended_at = %(now)s, ended_as = 'changed' FROM seen
WHERE (orders_finding.merchant_id, orders_finding.kind, orders_finding.subject)
    = (seen.merchant_id, seen.kind, seen.subject)
    AND ended_at IS NULL AND closed_at IS NOT NULL AND orders_finding.detail <> seen.detail
"""  # noqa: S608
_UPSERT = f"""{_SEEN}
INSERT INTO orders_finding (
    merchant_id, kind, subject, detail, evidence, occurred_at, first_seen_at, last_seen_at,
    ended_as, closed_by, closed_because
)
SELECT merchant_id, kind, subject, detail, evidence, occurred_at, %(now)s, %(now)s, '', '', ''
FROM seen ORDER BY merchant_id, kind, subject
ON CONFLICT (merchant_id, kind, subject) WHERE ended_at IS NULL DO UPDATE
SET detail = excluded.detail, evidence = excluded.evidence, last_seen_at = excluded.last_seen_at
"""  # noqa: S608


@transaction.atomic
def upsert_findings(findings: Iterable[Finding], *, now: datetime) -> None:
    """Upsert the findings of a scan that began at `now`, at most one per merchant and subject."""
    rows = [
        {
            "merchant_id": finding.merchant_id,
            "kind": finding.kind,
            "subject": finding.subject,
            "detail": finding.detail,
            "evidence": finding.evidence,
            "occurred_at": finding.occurred_at,
        }
        for finding in findings
    ]
    parameters: dict[str, str | datetime] = {"seen": orjson.dumps(rows).decode(), "now": now}
    with connection.cursor() as cursor:
        cursor.execute(_END_CHANGED, parameters)
        cursor.execute(_UPSERT, parameters)
