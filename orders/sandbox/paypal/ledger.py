"""Create and change authorisations, captures and refunds, with their events and report rows."""

from __future__ import annotations

from ..simulator import Account
from . import balance, webhooks
from .formats import Record, new_id

FAILED = ("DECLINED", "DENIED", "FAILED")
EVENTS = {
    ("authorizations", "CREATED"): "PAYMENT.AUTHORIZATION.CREATED",
    ("authorizations", "VOIDED"): "PAYMENT.AUTHORIZATION.VOIDED",
    ("captures", "COMPLETED"): "PAYMENT.CAPTURE.COMPLETED",
    ("captures", "PENDING"): "PAYMENT.CAPTURE.PENDING",
    ("captures", "DECLINED"): "PAYMENT.CAPTURE.DECLINED",
    ("refunds", "COMPLETED"): "PAYMENT.CAPTURE.REFUNDED",
    ("refunds", "PENDING"): "PAYMENT.REFUND.PENDING",
    ("refunds", "FAILED"): "PAYMENT.REFUND.FAILED",
}
EVENT_CODES = {"authorizations": "T1300", "captures": "T0006", "refunds": "T1107"}
SETTLES_AFTER = 5  # seconds


def add(
    account: Account, collection: str, parent: Record, *, status: str, amount: int, fields: Record
) -> Record:
    """Create a transaction below an order, an authorisation or a capture."""
    order = account["orders"][parent.get("order") or parent["id"]]
    record = {
        "id": new_id(),
        "collection": collection,
        "order": order["id"],
        "parent": [parent["collection"], parent["id"]],
        "amount": amount,
        "currency": order["currency"],
        "fields": fields,
        "created": account.clock.now(),
    }
    account[collection][record["id"]] = record
    order[collection].append(record["id"])
    set_status(account, record, status)
    add_row(account, EVENT_CODES[collection], record)
    if status == "PENDING":
        account.later(SETTLES_AFTER, "settle", payment=order["id"])
    return record


def set_status(account: Account, record: Record, status: str) -> None:
    record["status"] = status
    if record["collection"] != "authorizations":
        balance.book_status_change(account, record, is_complete=status == "COMPLETED")
    if record["collection"] == "refunds":
        capture = account["captures"][record["parent"][1]]
        remaining = refundable(account, capture)
        partial = "COMPLETED" if remaining == capture["amount"] else "PARTIALLY_REFUNDED"
        capture["status"] = partial if remaining else "REFUNDED"
    if event_type := EVENTS.get((record["collection"], status)):
        webhooks.emit(account, event_type, record["collection"], record)


def add_row(account: Account, code: str, record: Record) -> None:
    row = {"code": code, "record": [record["collection"], record["id"]], "at": account.clock.now()}
    account["rows"][new_id()] = row


def live(account: Account, order: Record, collection: str) -> list[Record]:
    """Return an order's transactions of one type, without the failed ones."""
    records = [account[collection][record_id] for record_id in order[collection]]
    return [record for record in records if record["status"] not in FAILED]


def refundable(account: Account, capture: Record) -> int:
    refunds = live(account, account["orders"][capture["order"]], "refunds")
    refunded = sum(item["amount"] for item in refunds if item["parent"][1] == capture["id"])
    return int(capture["amount"] - refunded)


def inherited(source: Record) -> Record:
    """Return the merchant's ids, which PayPal copies from an object to its transactions."""
    return {name: source[name] for name in ("custom_id", "invoice_id") if name in source}
