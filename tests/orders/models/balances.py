"""Balance transactions, written straight into their table, and what would break their rules."""

from __future__ import annotations

from typing import Any

from django.utils import timezone

from orders.models import (
    AttemptRollup,
    AttemptRollupCursor,
    BalanceReading,
    BalanceTransaction,
    DailyRollup,
    Merchant,
)
from tests.audit.rules import Violation
from tests.orders.models.rows import a_merchant

NOW = timezone.now()


def a_balance_transaction(**facts: Any) -> BalanceTransaction:
    """Write down a charge."""
    facts.setdefault("merchant", a_merchant())
    amounts = {"gross": 3500, "fee": 131, "fee_tax": 0, "net": 3369, "currency": "usd"}
    row = BalanceTransaction(
        **{
            "handler": "stripe",
            "reference": "txn_1",
            "kind": "charge",
            "category": "charge",
            **amounts,
            "made_at": NOW,
            "available_at": NOW,
            **facts,
        }
    )
    row.save(force_insert=True)
    return row


def the_same_twice() -> None:
    a_balance_transaction(merchant=a_balance_transaction().merchant)


def changed_later(**changes: Any) -> None:
    row = a_balance_transaction(payout="po_1")
    BalanceTransaction.objects.filter(id=row.id).update(**changes)


def read_in_two_places() -> None:
    merchant: Merchant = a_merchant()
    for _ in range(2):
        BalanceReading(
            merchant=merchant, handler="stripe", begins_at=NOW, read_until=NOW, due_at=NOW
        ).save(force_insert=True)


def rolled_up_twice() -> None:
    day = {"merchant": a_merchant(), "day": NOW.date(), "ends_at": NOW, "last_at": NOW}
    for _ in range(2):
        DailyRollup.objects.create(count=1, amount=1, fee=0, **day)


def attempts_counted_twice() -> None:
    period = {"merchant": a_merchant(), "begins_at": NOW, "currency": "usd"}
    for _ in range(2):
        AttemptRollup.objects.create(succeeded=1, declined=0, retries=0, **period)


def two_attempt_cursors() -> None:
    merchant = a_merchant()
    for _ in range(2):
        AttemptRollupCursor.objects.create(merchant=merchant, rolled_until=NOW)


STAND = "balance_transactions_stand"
VIOLATIONS = [
    Violation(
        "one_attempt_rollup_per_period_and_currency", "counted twice", attempts_counted_twice
    ),
    Violation("one_attempt_cursor_per_merchant", "a second cursor", two_attempt_cursors),
    Violation("one_rollup_per_day_and_kind", "a day summed twice", rolled_up_twice),
    Violation("one_row_per_balance_transaction", "one written twice", the_same_twice),
    Violation(STAND, "another amount", lambda: changed_later(gross=1)),
    Violation(STAND, "another fee", lambda: changed_later(fee=100, net=3400)),
    Violation(STAND, "another payout", lambda: changed_later(payout="po_2")),
    Violation(STAND, "one deleted", lambda: a_balance_transaction().delete()),
    Violation(
        "one_balance_reading_per_merchant_and_provider", "a second reading", read_in_two_places
    ),
]
