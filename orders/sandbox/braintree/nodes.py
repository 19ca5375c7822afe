"""Records as GraphQL objects. A callable field is resolved only if a query selects it."""

from __future__ import annotations

import base64
from collections.abc import Callable
from datetime import UTC, datetime
from typing import Any

from ..simulator import Account
from . import disbursements, records
from .records import CARD, CUSTOMER, Record

EVENT_TYPES = {
    "PROCESSOR_DECLINED": "ProcessorDeclinedEvent",
    "GATEWAY_REJECTED": "GatewayRejectedEvent",
}
# API versions before 2021-02-01 return three letters. Other countries keep their two here.
COUNTRY_CODES = {"DE": "DEU", "GB": "GBR", "US": "USA"}
RESPONSE_TIME = 14 * 24 * 3600  # seconds to respond to a dispute


def global_id(kind: str, legacy_id: str) -> str:
    return base64.urlsafe_b64encode(f"{kind}_{legacy_id}".encode()).decode().rstrip("=")


def by_global_id(account: Account, text: str, *kinds: str) -> Record:
    """Return a record of one of these kinds. A legacy id is not accepted."""
    try:
        kind, _, legacy_id = base64.urlsafe_b64decode(f"{text}==").decode().partition("_")
    except ValueError:
        raise records.not_found() from None
    if kind not in kinds:
        raise records.not_found()
    return records.find(account, kind, legacy_id)


def timestamp(seconds: int) -> str:
    return datetime.fromtimestamp(seconds, UTC).strftime("%Y-%m-%dT%H:%M:%S.000000Z")


def render(account: Account, record: Record) -> Record:
    node = {
        "__typename": record["kind"].title(),
        "id": global_id(record["kind"], record["id"]),
        "legacyId": record["id"],
        "createdAt": timestamp(record["created"]),
        "status": record["status"],
        "statusHistory": [_event(account, record, event) for event in record["history"]],
    }
    amount = {"value": record["amount"], "currencyCode": record["currency"]}
    if record["kind"] == "dispute":
        return node | {
            "type": record["type"],
            "amountDisputed": amount,
            "amountWon": amount if record["status"] == "WON" else amount | {"value": "0.00"},
            "responseDeadline": timestamp(record["created"] + RESPONSE_TIME),
            "processorResponse": {"reason": record["reason"]},
            "transaction": _link(account, record["transaction"]),
        }
    source = record["history"][-1]["source"]
    node |= {"amount": amount, "orderId": record["order_id"], "source": source}
    node["merchantAccountId"] = disbursements.merchant_account(record)
    node["disbursementDetails"] = record.get("disbursement")
    if record["kind"] == "refund":
        return node | {"refundedTransaction": _link(account, record["transaction"])}
    card = _card(record)
    if record.get("is_card_mutation"):
        card = {"__typename": "CreditCardTransactionDetails", "creditCard": card}
    return node | {
        "purchaseOrderNumber": record.get("order_number"),
        "shipping": {"shippingAddress": _address(record.get("address") or {})},
        "paymentMethodSnapshot": card,
        "paymentMethod": lambda _: vaulted_card(account, record.get("card")),
        "customer": lambda _: customer(account, record.get("customer")),
        "refunds": _links(account, "refund", record["refunds"]),
        "disputes": _links(account, "dispute", record["disputes"]),
        "retriedTransactions": _links(account, "transaction", record["retries"]),
    }


def payment_method(account: Account, nonce: str, record: Record) -> Record:
    created = record.get("created") if account.options["nonce_times"] else None
    return {
        "__typename": "PaymentMethod",
        "id": nonce,
        "usage": "SINGLE_USE",
        "createdAt": created and timestamp(created),
        "customer": {"legacyId": record["customer"]} if "customer" in record else None,
        "details": _card(record),
    }


def customer(account: Account, legacy_id: str | None) -> Record | None:
    record = account[CUSTOMER].get(legacy_id or "")
    if record is None:
        return None
    edges = [{"node": vaulted_card(account, card_id)} for card_id in record["cards"]]
    return {
        "__typename": "Customer",
        "id": global_id(CUSTOMER, record["id"]),
        "legacyId": record["id"],
        "paymentMethods": {"edges": edges},
    }


def vaulted_card(account: Account, legacy_id: str | None) -> Record | None:
    record = account[CARD].get(legacy_id or "")
    if record is None or record.get("is_deleted"):
        return None
    return {
        "__typename": "PaymentMethod",
        "id": global_id(CARD, record["id"]),
        "legacyId": record["id"],
        "usage": "MULTI_USE",
        "createdAt": timestamp(record["created"]),
        "customer": {"id": global_id(CUSTOMER, record["customer"]), "legacyId": record["customer"]},
        "details": _card(record),
    }


def _address(address: Record) -> Record:
    country = address.get("countryCodeAlpha2", "")
    return address | {"countryCode": COUNTRY_CODES.get(country, country) or None}


def _card(record: Record) -> Record:
    authenticated = record.get("authenticated")
    authentication = None if authenticated is None else {"liabilityShifted": authenticated}
    return {
        "__typename": "CreditCardDetails",
        "brandCode": "VISA",
        "last4": "1881",
        "origin": None if record["method"] == "card" else {"type": record["method"].upper()},
        "threeDSecure": {"authentication": authentication},
    }


def _event(account: Account, record: Record, event: Record) -> Record:
    return {
        "__typename": EVENT_TYPES.get(event["status"], "OtherEvent"),
        "status": event["status"],
        "timestamp": timestamp(event["at"]),
        "amount": {"value": event["amount"], "currencyCode": record["currency"]},
        "source": event["source"],
        "disbursementDate": event.get("disbursed"),
        "processorResponse": {"legacyCode": event.get("code")},
        "declineType": "HARD" if event.get("code") == "2004" else "SOFT",
        "gatewayRejectionReason": event.get("reason"),
        "duplicateOf": _link(account, event["original"]) if "original" in event else None,
    }


def _link(account: Account, transaction_id: str) -> Callable[[Any], Record]:
    return lambda _: render(account, account["transaction"][transaction_id])


def _links(account: Account, kind: str, ids: list[str]) -> Callable[[Any], list[Record]]:
    return lambda _: [render(account, account[kind][legacy_id]) for legacy_id in ids]
