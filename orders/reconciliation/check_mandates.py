"""Check that the daily sums, against which limits are enforced, equal the reservations."""

from __future__ import annotations

from django.db import connection, transaction

from orders.anomalies.anomaly_kinds import MANDATE_SUMS_DIFFER
from orders.anomalies.record import upsert_findings
from orders.anomalies.watch_anomalies import STATEMENT_TIMEOUT
from orders.clock import database_now
from orders.models import Finding, Merchant
from orders.reconciliation.discrepancies import Discrepancy

# One statement, so both tables are read from the same snapshot.
_WRONG_DAYS = """
SELECT mandate_id, min(day), count(*) FROM (
    SELECT mandate_id, day FROM (
        SELECT mandate_id, day, held, spent + late AS spent,
            (is_purchase AND held + spent + late > 0)::int AS purchases
        FROM orders_reservation
        UNION ALL
        SELECT mandate_id, day, 0, amount, (amount > 0)::int FROM orders_lostspend
        UNION ALL
        SELECT mandate_id, day, -held, -spent, -purchases FROM orders_mandateday
    ) AS entries
    WHERE mandate_id IN (SELECT id FROM orders_mandate WHERE merchant_id = %s)
    GROUP BY mandate_id, day
    HAVING sum(held) <> 0 OR sum(spent) <> 0 OR sum(purchases) <> 0
) AS days GROUP BY mandate_id ORDER BY mandate_id
"""


@transaction.atomic
def check_mandates(merchant: Merchant) -> list[Discrepancy]:
    """Record a finding for each mandate whose sums are wrong, and resolve outdated findings."""
    now = database_now()
    with connection.cursor() as cursor:
        cursor.execute(f"SET LOCAL statement_timeout = '{STATEMENT_TIMEOUT}'")
        cursor.execute(_WRONG_DAYS, [merchant.id])
        details = {
            mandate_id: f"Its daily sums differ from its reservations on {count}"
            f" day{'s' if count > 1 else ''}, first on {day}, so its limits are not reliable."
            for mandate_id, day, count in cursor.fetchall()
        }
    findings = [
        Finding(
            merchant=merchant,
            kind=MANDATE_SUMS_DIFFER,
            subject=mandate_id,
            detail=detail,
            evidence={"mandate_id": mandate_id, "order_ids": [], "operation_ids": []},
            occurred_at=now,
        )
        for mandate_id, detail in details.items()
    ]
    if findings:
        upsert_findings(findings, now=now)
    present = Finding.present().filter(merchant=merchant, kind=MANDATE_SUMS_DIFFER)
    present.exclude(subject__in=details).update(ended_at=now, ended_as=Finding.End.GONE)
    return [
        Discrepancy(kind=MANDATE_SUMS_DIFFER, reference=mandate_id, detail=detail)
        for mandate_id, detail in details.items()
    ]
