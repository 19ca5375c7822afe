"""A factory for balance transactions, and violations of the balance and rollup constraints."""

from __future__ import annotations

from typing import Any

from django.utils import timezone

from orders.journal.book import book
from orders.models import (
    AttemptRollup,
    AttemptRollupCursor,
    BalanceReading,
    BalanceTransaction,
    DailyRollup,
    JournalRow,
    Merchant,
)
from tests.audit.rules import Violation
from tests.orders.models.rows import a_merchant, an_order

NOW = timezone.now()


def a_balance_transaction(**fields: Any) -> BalanceTransaction:
    """Insert a balance transaction, by default for a charge."""
    fields.setdefault("merchant", a_merchant())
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
            **fields,
        }
    )
    row.save(force_insert=True)
    return row


def duplicate_transaction() -> None:
    a_balance_transaction(merchant=a_balance_transaction().merchant)


def update_transaction(**changes: Any) -> None:
    row = a_balance_transaction(payout="po_1")
    BalanceTransaction.objects.filter(id=row.id).update(**changes)


def duplicate_reading() -> None:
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


def booked_rows():
    order = an_order()
    book()
    return JournalRow.objects.filter(order=order)


def book_twice() -> None:
    row = booked_rows().get()
    row.id = None
    row.save(force_insert=True)


IMMUTABLE = "balance_transactions_stand"
VIOLATIONS = [
    Violation("one_row_per_booking", "an entry booked twice", book_twice),
    Violation("journal_is_append_only", "a change", lambda: booked_rows().update(tax=1)),
    Violation("journal_is_append_only", "a deletion", lambda: booked_rows().delete()),
    Violation(
        "one_attempt_rollup_per_period_and_currency", "counted twice", attempts_counted_twice
    ),
    Violation("one_attempt_cursor_per_merchant", "a second cursor", two_attempt_cursors),
    Violation("one_rollup_per_day_and_kind", "a day summed twice", rolled_up_twice),
    Violation("one_row_per_balance_transaction", "a duplicate", duplicate_transaction),
    Violation(IMMUTABLE, "another amount", lambda: update_transaction(gross=1)),
    Violation(IMMUTABLE, "another fee", lambda: update_transaction(fee=100, net=3400)),
    Violation(IMMUTABLE, "another payout", lambda: update_transaction(payout="po_2")),
    Violation(IMMUTABLE, "a deletion", lambda: a_balance_transaction().delete()),
    Violation(
        "one_balance_reading_per_merchant_and_provider", "a second reading", duplicate_reading
    ),
]
