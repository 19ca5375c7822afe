"""The Payouts API, for batches of one item. An item is pending until it is read or settled."""

from __future__ import annotations

import re
import secrets

from ..simulator import Account, Rejected, Request, Response
from . import balance, payout_rendering, rendering, webhooks
from .formats import Record, new_id, parse_money

PREFIX = "/v1/payments/payouts"
ROUTE = re.compile(rf"{PREFIX}(-item)?/([^/]+)")
SENDER_ID_TTL = 30 * 86400
PROCESSED_AFTER = 2  # seconds
RECEIVERS = {
    "EMAIL": r"[^@\s]+@[^@\s]+",
    "PHONE": r"\+?[0-9][0-9 -]{5,20}",
    "PAYPAL_ID": r"[A-Z0-9]{13}",
}
# The statuses that can follow each one. DENIED stands for a batch that was never processed.
TRANSITIONS = {
    "PENDING": ("SUCCESS", "UNCLAIMED", "ONHOLD", "FAILED", "BLOCKED", "RETURNED", "DENIED"),
    "UNCLAIMED": ("SUCCESS", "RETURNED"),
    "ONHOLD": ("SUCCESS", "FAILED", "BLOCKED", "RETURNED"),
    "SUCCESS": ("REFUNDED", "REVERSED", "RETURNED"),
}
# The statuses in which the amount is missing from the sender's balance.
DEBITED = ("PENDING", "UNCLAIMED", "ONHOLD", "SUCCESS")
# PayPal documents no event for a reversed item.
ITEM_EVENTS = {
    "SUCCESS": "SUCCEEDED",
    "UNCLAIMED": "UNCLAIMED",
    "ONHOLD": "HELD",
    "FAILED": "FAILED",
    "BLOCKED": "BLOCKED",
    "RETURNED": "RETURNED",
    "REFUNDED": "REFUNDED",
}


def handle(account: Account, request: Request) -> Response:
    if not account.options["payouts"]:
        raise _reject(403, "AUTHORIZATION_ERROR", "Authorization error occurred.")
    if (request.method, request.path) == ("POST", PREFIX):
        return Response.json(201, payout_rendering.created(_create(account, request)))
    match = ROUTE.fullmatch(request.path)
    record = _find(account, match[2], is_item=bool(match[1])) if match else None
    if match is None or record is None or request.method != "GET":
        raise _reject(404, "INVALID_RESOURCE_ID", "The requested resource ID was not found.")
    process(account, record)
    render = payout_rendering.item if match[1] else payout_rendering.batch
    return Response.json(200, render(record))


def sender_batch_id(request: Request) -> str | None:
    header = (request.json() or {}).get("sender_batch_header")
    sender_id = header.get("sender_batch_id") if isinstance(header, dict) else None
    return sender_id if isinstance(sender_id, str) else None


def process(account: Account, record: Record) -> None:
    """Give a pending item the status in the account's option `payout_status`."""
    status = account.options["payout_status"]
    if record["status"] == "PENDING" and status != "PENDING":
        set_status(account, record, status)


def set_status(account: Account, record: Record, status: str) -> None:
    """Raises: ValueError if the item cannot get this status."""
    previous = record["status"]
    if status not in TRANSITIONS.get(previous, ()):
        raise ValueError(f"a payout that is {previous} cannot become {status}")
    record |= {"status": status, "processed": account.clock.now()}
    balance.book_payout(account, record, is_debited=status in DEBITED)
    if status in ITEM_EVENTS:
        event_type = f"PAYMENT.PAYOUTS-ITEM.{ITEM_EVENTS[status]}"
        webhooks.emit_resource(account, event_type, "payouts_item", payout_rendering.item(record))
    if previous == "PENDING":
        _emit_batch_event(account, record)


def _create(account: Account, request: Request) -> Record:
    body = request.json() or {}
    header, items = body.get("sender_batch_header"), body.get("items")
    if not (isinstance(header, dict) and isinstance(items, list) and len(items) == 1):
        raise _invalid("items", "The simulator takes a header and exactly one item")
    item = items[0] if isinstance(items[0], dict) else {}
    recipient_type = str(item.get("recipient_type") or header.get("recipient_type"))
    if not re.fullmatch(RECEIVERS.get(recipient_type, "(?!)"), str(item.get("receiver"))):
        raise _invalid("items[0].receiver", "Receiver is invalid or does not match with type")
    amount, currency = _parse_amount(item.get("amount"))
    sender_id = sender_batch_id(request)
    _reject_duplicate(account, sender_id)
    key = request.headers.get("PayPal-Request-Id")
    first = account.keys.get(f"payout_requests/{key}")
    if first and account.clock.now() < first["created"] + SENDER_ID_TTL:
        return dict(account["payouts"][first["id"]])
    _check_balance(account, amount, currency)
    record: Record = {
        "id": new_id()[:13],
        "item_id": new_id()[:13],
        "transaction_id": new_id(),
        "header": header,
        "item": {**item, "recipient_type": recipient_type, "recipient_wallet": "PAYPAL"},
        "amount": amount - request.wrong_amount,
        "currency": currency,
        "status": "PENDING",
        "created": account.clock.now(),
    }
    account["payouts"][record["id"]] = record
    if key:
        account.keys[f"payout_requests/{key}"] = {"id": record["id"], "created": record["created"]}
    if sender_id:
        account.keys[f"payouts/{sender_id}"] = {"id": record["id"], "created": record["created"]}
    _emit_batch_event(account, record)
    account.later(PROCESSED_AFTER, "process_payout", payout=record["id"])
    return record


def _parse_amount(amount: object) -> tuple[int, str]:
    money = amount if isinstance(amount, dict) else {}
    try:
        return parse_money({"currency_code": money.get("currency"), "value": money.get("value")})
    except Rejected:
        raise _invalid("items[0].amount", "Currency or amount is invalid") from None


def _reject_duplicate(account: Account, sender_id: str | None) -> None:
    first = account.keys.get(f"payouts/{sender_id}") if sender_id else None
    if first and account.clock.now() < first["created"] + SENDER_ID_TTL:
        detail = {
            "field": "SENDER_BATCH_ID",
            "location": "body",
            "issue": "Batch with given sender_batch_id already exists",
            "link": [rendering.link("self", "payouts", first["id"])],
        }
        raise _reject(400, "USER_BUSINESS_ERROR", "User business error.", detail)


def _check_balance(account: Account, amount: int, currency: str) -> None:
    balance = account.options["payout_balance"]
    if balance is None:
        return
    debited = sum(
        record["amount"]
        for record in account["payouts"].records.values()
        if record["currency"] == currency and record["status"] in DEBITED
    )
    if debited + amount > balance:
        raise _reject(422, "INSUFFICIENT_FUNDS", "Sender does not have sufficient funds.")


def _find(account: Account, record_id: str, *, is_item: bool) -> Record | None:
    payouts = account["payouts"]
    if is_item:
        batches = (key for key, item in payouts.records.items() if item["item_id"] == record_id)
        record_id = next(batches, "")
    record: Record | None = payouts.get(record_id)
    return record


def _emit_batch_event(account: Account, record: Record) -> None:
    batch = payout_rendering.batch(record)
    resource = {name: batch[name] for name in ("batch_header", "links")}
    event_type = f"PAYMENT.PAYOUTSBATCH.{batch['batch_header']['batch_status']}"
    webhooks.emit_resource(account, event_type, "payouts", resource)


def _invalid(field: str, issue: str) -> Rejected:
    detail = {"field": field, "location": "body", "issue": issue}
    return _reject(400, "VALIDATION_ERROR", "Invalid request - see details", detail)


def _reject(status: int, name: str, message: str, *details: Record) -> Rejected:
    """Unlike the newer APIs, this one has its error code in `name` and prose in `issue`."""
    document = {"name": name, "message": message, "debug_id": secrets.token_hex(7)}
    return Rejected(Response.json(status, {**document, "details": details, "links": []}))
