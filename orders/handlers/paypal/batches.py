"""Read payout batches. Sarvex sends one item in each, so a batch's id identifies a payout."""

from __future__ import annotations

import re
from http import HTTPStatus
from typing import Any

from orders.handlers.base import NO_SUCH_ID, Outcome, Result
from orders.handlers.payouts import PayoutState, ProviderPayout
from orders.handlers.paypal import custom_ids, recipients
from orders.handlers.paypal.client import Client
from orders.handlers.paypal.errors import PayPalError, unreadable
from orders.handlers.paypal.fields import field, items, text, timestamp
from orders.handlers.paypal.money import from_money

PATH = "/v1/payments/payouts"
ID = re.compile(r"[A-Z0-9]{8,30}")
OPERATION_ID = re.compile(r"op_[0-9a-f]{32}")
CODE = re.compile(r"[A-Z0-9_]{1,60}")
RETURNED_STATUSES = ("REFUNDED", "REVERSED")
NEVER_PROCESSED = ("DENIED", "CANCELED")  # statuses of a batch
STATES = {
    **dict.fromkeys(("SUCCESS", *RETURNED_STATUSES), PayoutState.PAID),
    **dict.fromkeys(("FAILED", "BLOCKED", "RETURNED", *NEVER_PROCESSED), PayoutState.FAILED),
}


def read(client: Client, batch_id: str) -> dict[str, Any]:
    """Return a batch with its items. Raises `PayPalError`."""
    if not ID.fullmatch(batch_id):
        message = "This is not the id of a PayPal payout batch."
        outcome = Outcome(result=Result.UNKNOWN, code=NO_SUCH_ID, message=message)
        raise PayPalError(outcome, status=HTTPStatus.NOT_FOUND)
    batch = client.get(f"{PATH}/{batch_id}").body
    if id_of(batch) != batch_id:
        raise unreadable()
    return batch


def id_of(batch: object) -> str:
    """Return a batch's `payout_batch_id`, if it is well-formed."""
    batch_id = text(batch, "batch_header", "payout_batch_id")
    return batch_id if ID.fullmatch(batch_id) else ""


def sender_id_of(batch: object) -> str:
    """Return a batch's `sender_batch_id`."""
    return text(batch, "batch_header", "sender_batch_header", "sender_batch_id")


def parse(batch: object, merchant_id: str) -> ProviderPayout:
    """Parse a batch of at most one item. Raises `PayPalError`.

    A batch's own `SUCCESS` means only that it was processed, so the item decides.
    """
    listed = items(batch, "items")
    if len(listed) > 1:
        raise unreadable()
    item = next(iter(listed), None)
    status = text(item, "transaction_status") or "PENDING"
    batch_status = text(batch, "batch_header", "batch_status")
    if status == "PENDING" and batch_status in NEVER_PROCESSED:
        status = batch_status
    money = field(item, "payout_item", "amount") or field(batch, "batch_header", "amount")
    amount, currency = from_money(
        {"currency_code": field(money, "currency"), "value": field(money, "value")}
    )
    item_id, sender_id = text(item, "payout_item", "sender_item_id"), sender_id_of(batch)
    merchant, digest = custom_ids.decode_item_id(item_id, merchant_id)
    return ProviderPayout(
        reference=id_of(batch),
        state=STATES.get(status, PayoutState.PENDING),
        amount=amount,
        currency=currency,
        returned_amount=amount if status in RETURNED_STATUSES else 0,
        code=_code(status, text(item, "errors", "name")),
        destination=recipients.from_receiver(
            text(item, "payout_item", "recipient_type"), text(item, "payout_item", "receiver")
        ),
        operation_id=sender_id if OPERATION_ID.fullmatch(sender_id) else "",
        merchant_id=merchant,
        reference_digest=digest,
        note=text(item, "payout_item", "note"),
        created_at=timestamp(batch, "batch_header", "time_created"),
    )


def _code(status: str, error_name: str) -> str:
    if STATES.get(status) is PayoutState.PAID:
        return ""
    code = error_name if status == "FAILED" and error_name else status
    return code.lower() if CODE.fullmatch(code) else "unknown_status"
