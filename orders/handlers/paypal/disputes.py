"""Read disputes. The SDK does not cover this API."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any
from urllib.parse import unquote

from orders.handlers.base import Reversal
from orders.handlers.paypal.client import Client
from orders.handlers.paypal.errors import PayPalError, unreadable
from orders.handlers.paypal.fields import field, items, link, text, timestamp
from orders.handlers.paypal.money import from_money

PATH = "/v1/customer/disputes"
DISPUTE_ID = re.compile(r"[A-Za-z0-9-]{1,255}")
PAGE_TOKEN = re.compile(r"[?&]next_page_token=([^&]+)")
OUTCOMES = {
    "RESOLVED_BUYER_FAVOUR": "lost",
    "ACCEPTED": "lost",
    "RESOLVED_SELLER_FAVOUR": "won",
    "RESOLVED_WITH_PAYOUT": "won",  # PayPal paid the buyer itself
    "CANCELED_BY_BUYER": "won",
    "DENIED": "won",
    "NONE": "won",  # replaced by another dispute about the same capture
}


def search(client: Client, **filters: str) -> Iterator[dict[str, Any]]:
    """Yield every matching dispute in full: the list lacks outcomes. Raises `PayPalError`."""
    query, seen_tokens = {**filters, "page_size": "50"}, set()
    while True:
        page = client.get(PATH, **query).body
        if not page.keys() & {"items", "links"}:
            raise unreadable()
        for summary in items(page, "items"):
            yield _read(client, text(summary, "dispute_id"))
        if not (next_page := link(page, "next")):
            return
        token = PAGE_TOKEN.search(next_page)
        if token is None or token[1] in seen_tokens:
            raise unreadable()
        seen_tokens.add(token[1])
        query["next_page_token"] = unquote(token[1])


def find(client: Client, dispute_id: str) -> dict[str, Any] | None:
    """Return a dispute, or None if PayPal does not show it. Raises `PayPalError`."""
    try:
        return _read(client, dispute_id) if DISPUTE_ID.fullmatch(dispute_id) else None
    except PayPalError as error:
        if error.is_not_found:
            return None
        raise


def _read(client: Client, dispute_id: str) -> dict[str, Any]:
    if not DISPUTE_ID.fullmatch(dispute_id):
        raise unreadable()
    dispute = client.get(f"{PATH}/{dispute_id}").body
    if text(dispute, "dispute_id") != dispute_id:
        raise unreadable()
    return dispute


def status_of(dispute: object) -> str:
    """Return a dispute's `Reversal.status`."""
    is_resolved = text(dispute, "status") == "RESOLVED"
    if text(dispute, "dispute_life_cycle_stage") == "INQUIRY":
        # An inquiry takes no money. If the merchant concedes, the order shows a refund.
        return "won" if is_resolved else "inquiry"
    outcome = text(dispute, "dispute_outcome", "outcome_code")
    return OUTCOMES.get(outcome, "open") if is_resolved else "open"


def capture_ids(dispute: object) -> list[str]:
    """Return the ids of the disputed captures."""
    transactions = items(dispute, "disputed_transactions")
    return [text(transaction, "seller_transaction_id") for transaction in transactions]


def to_reversal(dispute: object) -> Reversal:
    """Return a dispute's current state. Raises `PayPalError`."""
    is_resolved = text(dispute, "status") == "RESOLVED"
    money = field(dispute, "dispute_amount")
    status = status_of(dispute)
    amount, currency = from_money(money)
    if status == "lost" and (refunded := field(dispute, "dispute_outcome", "amount_refunded")):
        refunded_amount, refunded_currency = from_money(refunded)
        if refunded_currency == currency and 0 < refunded_amount < amount:
            amount = refunded_amount
    return Reversal(
        kind="dispute",
        reference=text(dispute, "dispute_id"),
        amount=amount,
        currency=currency,
        status=status,
        reason=text(dispute, "reason").lower(),
        answer_due_at=None if is_resolved else timestamp(dispute, "seller_response_due_date"),
        is_under_review=text(dispute, "status") in ("UNDER_REVIEW", "WAITING_FOR_BUYER_RESPONSE"),
        created_at=timestamp(dispute, "create_time"),
    )
