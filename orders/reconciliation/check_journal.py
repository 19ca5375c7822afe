"""Check that the journal's sums equal the orders' amounts."""

from __future__ import annotations

from django.db import connection, transaction

from orders.anomalies.anomaly_kinds import JOURNAL_DIFFERS, MAX_RELATED
from orders.anomalies.record import upsert_findings
from orders.anomalies.watch_anomalies import STATEMENT_TIMEOUT
from orders.clock import database_now
from orders.journal.book import book_for_report
from orders.models import Finding, Merchant
from orders.models.orders import CAPTURE_FAILED
from orders.reconciliation.discrepancies import Discrepancy

# An order in the backlog is left out, unless it has waited so long that booking it must be failing.
# The orders count pending refunds from a provider's dashboard, and the journal does not.
_WRONG_ORDERS = """
SELECT o.order_id FROM orders_order AS o
JOIN orders_checkoutsession AS checkout ON checkout.id = o.checkout_id
LEFT JOIN (
    SELECT order_id, currency,
        sum(amount) FILTER (WHERE type IN ('capture', 'failed_capture')) AS captured,
        sum(tax) FILTER (WHERE type = 'capture') AS tax,
        -sum(amount) FILTER (WHERE type IN ('refund', 'bounced_refund')) AS refunded,
        -sum(amount) FILTER (WHERE type = 'offline_refund') AS offline,
        -sum(amount) FILTER (WHERE type IN ('dispute', 'dispute_reversal')) AS disputed
    FROM orders_journalrow WHERE merchant_id = %(merchant)s GROUP BY order_id, currency
) AS journal ON (journal.order_id, journal.currency) = (o.order_id, o.currency)
LEFT JOIN (
    SELECT order_id, currency, sum(amount) AS amount FROM orders_externalmovement
    WHERE merchant_id = %(merchant)s AND status = 'pending' AND operation_id IS NULL AND amount > 0
    GROUP BY order_id, currency
) AS pending ON (pending.order_id, pending.currency) = (o.order_id, o.currency)
LEFT JOIN orders_unbookedorder AS backlog ON backlog.order_id = o.order_id
WHERE o.merchant_id = %(merchant)s
    AND (backlog.order_id IS NULL OR NOT backlog.is_opening
        AND greatest(backlog.changed_at, o.updated_at) < now() - interval '1 hour')
    AND (
        coalesce(captured, 0) <> CASE WHEN starts_with(o.provider_differs, %(failed)s) THEN 0
            ELSE o.amount_captured END
        OR coalesce(refunded, 0) + coalesce(pending.amount, 0) <> o.amount_refunded
        OR coalesce(offline, 0) <> o.amount_refunded_offline
        OR coalesce(disputed, 0) <> o.amount_disputed
        OR o.amount_captured = o.amount_total AND o.provider_differs = ''
            AND checkout.tax_amount <= o.amount_total AND coalesce(tax, 0) <> checkout.tax_amount
    )
ORDER BY o.order_id
"""


def check_journal(merchant: Merchant) -> list[Discrepancy]:
    """Record one finding for the orders that differ from the journal, or resolve an earlier one."""
    book_for_report([merchant.id])
    with transaction.atomic(), connection.cursor() as cursor:
        now = database_now()
        cursor.execute(f"SET LOCAL statement_timeout = '{STATEMENT_TIMEOUT}'")
        cursor.execute(_WRONG_ORDERS, {"merchant": merchant.id, "failed": CAPTURE_FAILED})
        ids = [pk for (pk,) in cursor.fetchall()]
        if not ids:
            present = Finding.present().filter(merchant=merchant, kind=JOURNAL_DIFFERS)
            present.update(ended_at=now, ended_as=Finding.End.GONE)
            return []
        detail = (
            f"The journal differs from {len(ids):,} order{'s' if len(ids) > 1 else ''}, so the"
            " reports are not reliable."
        )
        finding = Finding(
            merchant=merchant,
            kind=JOURNAL_DIFFERS,
            subject=merchant.id,
            detail=detail,
            evidence={"order_ids": ids[:MAX_RELATED], "operation_ids": []},
            occurred_at=now,
        )
        upsert_findings([finding], now=now)
    return [Discrepancy(kind=JOURNAL_DIFFERS, reference=merchant.id, detail=detail)]
