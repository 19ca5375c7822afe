"""Render stored payouts as PayPal's batches and items."""

from __future__ import annotations

from .formats import Record, format_time, money
from .rendering import link

BATCH_STATUSES = {"PENDING": "PROCESSING", "DENIED": "DENIED"}  # otherwise SUCCESS
ITEM_ERRORS = {
    "UNCLAIMED": ("RECEIVER_UNREGISTERED", "The recipient has no PayPal account."),
    "FAILED": ("RECEIVER_ACCOUNT_LOCKED", "The recipient's account is locked or inactive."),
}


def created(record: Record) -> Record:
    """Return the response to the create request, which lists no items."""
    header = {
        "payout_batch_id": record["id"],
        "batch_status": "PENDING",
        "sender_batch_header": record["header"],
    }
    return {"batch_header": header, "links": [link("self", "payouts", record["id"])]}


def batch(record: Record) -> Record:
    document = created(record)
    document["batch_header"] |= {
        "batch_status": BATCH_STATUSES.get(record["status"], "SUCCESS"),
        "time_created": format_time(record["created"]),
        "funding_source": "BALANCE",
        "amount": _amount(record),
    }
    return {**document, "items": [] if record["status"] == "DENIED" else [_listed_item(record)]}


def item(record: Record) -> Record:
    """Render the item as its own endpoint and its webhooks show it."""
    document = _listed_item(record)
    if "sender_batch_id" in record["header"]:
        document["sender_batch_id"] = record["header"]["sender_batch_id"]
    links = [
        link("self", "payout_items", record["item_id"]),
        link("batch", "payouts", record["id"]),
    ]
    return {**document, "links": links}


def _listed_item(record: Record) -> Record:
    status = "FAILED" if record["status"] == "DENIED" else record["status"]
    document = {
        "payout_item_id": record["item_id"],
        "payout_batch_id": record["id"],
        "transaction_status": status,
        "payout_item": {**record["item"], "amount": _amount(record)},
        "links": [link("item", "payout_items", record["item_id"])],
    }
    if status != "PENDING":
        document["time_processed"] = format_time(record["processed"])
    if status not in ("PENDING", "FAILED"):
        document["transaction_id"] = record["transaction_id"]
    if status in ITEM_ERRORS:
        name, message = ITEM_ERRORS[status]
        document["errors"] = {"name": name, "message": message, "debug_id": record["id"].lower()}
    return document


def _amount(record: Record) -> Record:
    amount = money(record["amount"], record["currency"])
    return {"currency": amount["currency_code"], "value": amount["value"]}
