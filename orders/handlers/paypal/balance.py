"""PayPal's balance, from the report rows that affect it.

https://developer.paypal.com/docs/transaction-search/transaction-event-codes
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from datetime import datetime, timedelta
from functools import cache, partial
from http import HTTPStatus
from typing import Any

from orders.handlers.balance import PAYOUT_REVERSAL, BalanceCoverage, BalanceTransactionData
from orders.handlers.base import ProviderUnreadable
from orders.handlers.paypal import custom_ids, reports
from orders.handlers.paypal.client import Client
from orders.handlers.paypal.documents import order_id_of, read_transaction
from orders.handlers.paypal.errors import PayPalError, unreadable
from orders.handlers.paypal.fields import field, text, timestamp
from orders.handlers.paypal.money import from_money
from orders.handlers.paypal.old_orders import REPORT_HISTORY, RESTORED_CODES, REVERSAL_CODES
from orders.handlers.paypal.reports import PAYMENT, REFUND

COVERAGE = BalanceCoverage(
    delay=reports.DELAY,
    kept_for=REPORT_HISTORY,
    names_own_payments=True,
    limits="PayPal does not say which sales a bank payout contains. The cost of a currency"
    " conversion is part of its exchange rate, and is not listed as a fee.",
)
MAX_PENDING = timedelta(days=10)  # a bank payment clears in about a week
MASS_PAYMENT, WITHDRAWAL_RETURNED = "T0001", "T1101"
# By event code, or else by its group. The rest, such as conversions and reserves, is `other`.
KINDS = {
    PAYMENT: "charge",
    MASS_PAYMENT: "other",
    "T01": "fee",
    "T1108": "fee",
    "T1109": "fee",
    "T04": "payout",
    "T17": "payout",
    WITHDRAWAL_RETURNED: "payout",
    REFUND: "refund",
    **dict.fromkeys((*REVERSAL_CODES, *RESTORED_CODES, "T1110", "T1111"), "dispute"),
}
NO_FEATURE = (
    "PayPal refused access to its report. Enable Transaction search for the app in the PayPal"
    " Developer Dashboard."
)


def listed_until(client: Client, now: datetime) -> datetime:
    """Return the end of the report, or the start of a sale or refund that is still pending.

    Such a row affects the balance only when it completes, and may keep its first date.
    """
    with _reading():
        until, _ = reports.read_status(client, now)
        pending = reports.rows(client, until - MAX_PENDING, until, transaction_status="P")
        times = [_made_at(row) for row in pending if _kind(row) in ("charge", "refund")]
    return min([until, *times])


def transactions(
    client: Client, begin: datetime, end: datetime, merchant_id: str
) -> Iterator[BalanceTransactionData]:
    """Yield the period's rows, newest first. Each capture that they name costs one request."""
    find_capture = cache(partial(_find_capture, client))
    with _reading():
        # The status is no guide: a dispute's hold stays pending, yet it affects the balance.
        for row in reports.rows(client, begin, end, balance_affecting_records_only="Y"):
            if _made_at(row) < end:
                yield _read(row, find_capture, merchant_id)


def _read(
    row: dict[str, Any], find_capture: Callable[[str], tuple[str, str]], merchant_id: str
) -> BalanceTransactionData:
    code, kind, made_at = text(row, "transaction_event_code"), _kind(row), _made_at(row)
    gross, currency = from_money(field(row, "transaction_amount"))
    charged = field(row, "fee_amount")
    fee_change, fee_currency = from_money(charged) if charged else (0, currency)
    source, label = text(row, "transaction_id"), text(row, "custom_field")
    if not source or (fee_change and fee_currency != currency):
        raise unreadable()
    if kind == "charge":
        capture_id = source if reports.metadata_of(row).operation else ""
    else:
        capture_id = text(row, "paypal_reference_id")
    payment, capture_label = find_capture(capture_id)
    if kind == "refund" and gross > 0 and not payment:
        kind = "other"  # of something that the merchant bought
    return BalanceTransactionData(
        # A transaction's id repeats in the rows that follow it.
        reference=f"{source}:{code}:{made_at.timestamp():.0f}:{gross}{currency}",
        kind=kind,
        category=PAYOUT_REVERSAL if kind == "payout" and gross > 0 else code,
        gross=gross,
        fee=-fee_change,
        fee_tax=0,
        net=gross + fee_change,
        currency=currency,
        source=source,
        payment=payment,
        merchant_id=_merchant_of(capture_label or label, merchant_id),
        made_at=made_at,
        available_at=made_at,
        # The row does not name its batch, which is how Sarvex knows a payout.
        payout_digest=custom_ids.decode_item_id(label, merchant_id)[1],
    )


def _kind(row: dict[str, Any]) -> str:
    code = text(row, "transaction_event_code")
    kind = KINDS.get(code) or KINDS.get(code[:3], "other")
    is_purchase = kind == "charge" and text(row, "transaction_amount", "value").startswith("-")
    return "other" if is_purchase else kind


def _made_at(row: dict[str, Any]) -> datetime:
    made_at = timestamp(row, "transaction_initiation_date")
    if made_at is None:
        raise unreadable()
    return made_at


def _find_capture(client: Client, capture_id: str) -> tuple[str, str]:
    """Return a capture's order and `custom_id`; empty if this app has no such capture."""
    capture = read_transaction(client, "capture", capture_id)
    return order_id_of(client, capture), text(capture, "custom_id")


def _merchant_of(label: str, own_id: str) -> str:
    return (
        custom_ids.decode(custom_ids.CHARGE, label).merchant_id(own_id)
        or custom_ids.decode(custom_ids.REFUND, label).merchant_id(own_id)
        or custom_ids.decode_item_id(label, own_id)[0]
    )


@contextmanager
def _reading() -> Iterator[None]:
    try:
        yield
    except PayPalError as error:
        is_rejected = error.status == HTTPStatus.FORBIDDEN
        raise ProviderUnreadable(NO_FEATURE if is_rejected else str(error)) from error
