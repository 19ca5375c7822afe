"""Balance transactions for synthetic purchases: charges, refunds and payouts."""

from __future__ import annotations

from collections.abc import Iterator
from datetime import datetime, timedelta

from django.db import connection

from orders.handlers.registry import configured_handlers
from orders.management.seed.purchases import Purchase
from orders.management.seed.tables import LATENCY, Row
from orders.models import BalanceReading

TRANSACTIONS = """merchant_id, handler, reference, kind, category, gross, fee, fee_tax, net,
currency, source, payment, payout, made_at, available_at"""
PAYOUT_DELAY = timedelta(days=2)
PAYOUTS = f"""
INSERT INTO orders_balancetransaction ({TRANSACTIONS})
SELECT merchant_id, handler, 'txn_' || payout, 'payout', 'payout', -sum(net), 0, 0, -sum(net),
       currency, payout, '', payout, max(available_at), max(available_at)
FROM orders_balancetransaction
WHERE merchant_id = %s AND starts_with(payout, %s)
GROUP BY merchant_id, handler, currency, payout
ORDER BY max(available_at)
"""  # noqa: S608 (constants only)


def transactions(purchase: Purchase) -> Iterator[Row]:
    if purchase.captured:
        fee = purchase.captured * 29 // 1000 + 30
        yield _row(purchase, "charge", purchase.payment, purchase.captured, fee, purchase.at)
    if purchase.refunded:
        at = purchase.at + purchase.later
        yield _row(purchase, "refund", purchase.refund, -purchase.refunded, 0, at)


def add_payouts(merchant_id: str, *, run: str, since: datetime, now: datetime) -> None:
    """Pay out each day of a run, and mark the balance as read unless a provider will report it."""
    with connection.cursor() as cursor:
        cursor.execute("SET statement_timeout = 0")
        try:
            cursor.execute(PAYOUTS, (merchant_id, f"po_{run}"))
        finally:
            cursor.execute("RESET statement_timeout")
    if "stripe" not in configured_handlers(merchant_id):
        BalanceReading.objects.update_or_create(
            merchant_id=merchant_id,
            handler="stripe",
            defaults={"begins_at": since, "read_until": now, "due_at": now},
        )


def _row(purchase: Purchase, kind: str, source: str, gross: int, fee: int, at: datetime) -> Row:
    available_at = at + PAYOUT_DELAY
    is_paid_out = available_at.date() < purchase.seeded_at.date()
    payout = f"po_{purchase.run}-{at:%Y%m%d}-{purchase.currency}" if is_paid_out else ""
    return (
        *(purchase.merchant, "stripe", f"txn_{source[3:]}", kind, kind),
        *(gross, fee, 0, gross - fee, purchase.currency),
        *(source, purchase.payment, payout, at + LATENCY, available_at),
    )
