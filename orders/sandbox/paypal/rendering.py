"""Render stored records as PayPal's resources.

API links name PayPal's sandbox host. A client must take ids from them, never follow them.
"""

from __future__ import annotations

from ..simulator import Account
from .formats import Record, format_time, money

HOST = "https://api-m.sandbox.paypal.com"
PATHS = {
    "orders": "/v2/checkout/orders",
    "authorizations": "/v2/payments/authorizations",
    "captures": "/v2/payments/captures",
    "refunds": "/v2/payments/refunds",
    "disputes": "/v1/customer/disputes",
    "payouts": "/v1/payments/payouts",
    "payout_items": "/v1/payments/payouts-item",
}
AUTHORIZATION_TTL = 29 * 86400
CARD = {"brand": "VISA", "last_digits": "1111", "type": "CREDIT"}
PAYER = {"email_address": "buyer@example.com", "payer_id": "BUYER23456789"}
SOURCES: dict[str, Record] = {
    "paypal": {"email_address": "buyer@example.com", "account_id": "BUYER23456789"},
    "card": CARD,
    "card_3ds": {**CARD, "authentication_result": {"liability_shift": "POSSIBLE"}},
    "google_pay": {"card": CARD},
    "apple_pay": {"card": CARD},
}


def link(relation: str, collection: str, record_id: str) -> Record:
    return {"href": f"{HOST}{PATHS[collection]}/{record_id}", "rel": relation, "method": "GET"}


def order(account: Account, record: Record) -> Record:
    unit = dict(record["units"][0])
    payments = {
        collection: [_summary(collection, account[collection][item]) for item in record[collection]]
        for collection in ("authorizations", "captures", "refunds")
        if record[collection]
    }
    if payments:
        unit["payments"] = payments
    payer = record.get("payer") or (PAYER if record["source"] == "paypal" else None)
    links = [link("self", "orders", record["id"])]
    if record["status"] == "PAYER_ACTION_REQUIRED":
        links.append({"href": record["approval_url"], "rel": "payer-action", "method": "GET"})
    statuses = {item["status"] for items in payments.values() for item in items}
    is_declined = record["status"] == "COMPLETED" and statuses == {"DECLINED"}
    return {
        "id": record["id"],
        "intent": record["intent"],
        **({} if is_declined else {"status": record["status"]}),
        **({"payment_source": _payment_source(record)} if record["source"] else {}),
        **({"payer": payer} if payer else {}),
        "purchase_units": [unit, *record["units"][1:]],
        "create_time": format_time(record["created"]),
        "links": links,
    }


def resource(account: Account, collection: str, record: Record) -> Record:
    """Render a record as its own endpoint and its webhooks show it."""
    if collection == "orders":
        return order(account, record)
    if collection == "disputes":
        return dispute(record)
    document = _summary(collection, record)
    if collection != "refunds":
        related = {"order_id": record["order"]}
        if record["parent"][0] == "authorizations":
            related["authorization_id"] = record["parent"][1]
        document["supplementary_data"] = {"related_ids": related}
        document["payee"] = account["orders"][record["order"]]["units"][0]["payee"]
    return document


def minimal(document: Record) -> Record:
    """Return the response to a request without `Prefer: return=representation`."""
    return {name: document[name] for name in ("id", "status", "links") if name in document}


def dispute(record: Record) -> Record:
    amount = money(record["amount"], record["currency"])
    document = {
        "dispute_id": record["id"],
        "create_time": format_time(record["created"]),
        "update_time": format_time(record["updated"]),
        "disputed_transactions": [{"seller_transaction_id": record["capture"]}],
        "reason": record.get("reason") or "MERCHANDISE_OR_SERVICE_NOT_RECEIVED",
        "status": "RESOLVED" if record["outcome"] else "WAITING_FOR_SELLER_RESPONSE",
        "dispute_amount": amount,
        "dispute_life_cycle_stage": record["stage"],
        "links": [link("self", "disputes", record["id"])],
    }
    if record["outcome"]:
        document["dispute_outcome"] = {"outcome_code": record["outcome"]}
    else:
        document["seller_response_due_date"] = format_time(record["created"] + 10 * 86400)
    return document


def _payment_source(record: Record) -> Record:
    name, source = record["source"].removesuffix("_3ds"), SOURCES[record["source"]]
    if result := record.get("authentication"):
        card = {**CARD, "authentication_result": result}
        source = card if name == "card" else {"card": card}
    if record.get("vault"):
        source = {**source, "attributes": {"vault": record["vault"]}}
    return {name: source}


def _summary(collection: str, record: Record) -> Record:
    document = {
        "id": record["id"],
        "status": record["status"],
        "amount": money(record["amount"], record["currency"]),
        **record["fields"],
        "create_time": format_time(record["created"]),
        "links": [link("self", collection, record["id"]), link("up", *record["parent"])],
    }
    if record["status"] == "PENDING":
        reason = "PENDING_REVIEW" if collection == "authorizations" else "ECHECK"
        document["status_details"] = {"reason": reason}
    if collection == "authorizations":
        document["expiration_time"] = format_time(record["created"] + AUTHORIZATION_TTL)
    return document
