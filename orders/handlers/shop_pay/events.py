"""Verify webhooks, and link them to payments.

Shopify signs only the body, and the body names an order rather than its receipt. An event
therefore only says which order to read.
"""

from __future__ import annotations

import base64
import hmac
import re
from dataclasses import replace
from datetime import datetime
from hashlib import sha256
from typing import Any

import orjson

from orders.handlers.base import EventRequest, ForgedEvent, ProviderEventData
from orders.handlers.shop_pay import charges, documents, labels, receipts
from orders.handlers.shop_pay.client import Client
from orders.handlers.shop_pay.errors import parsing
from orders.handlers.shop_pay.payments import dispute_status
from orders.handlers.shop_pay.records import Order, Receipt

TOPIC = re.compile(r"[A-Za-z0-9_./]{1,100}")
# The type of each topic's object.
OBJECTS = {
    "orders/create": "Order",
    "orders/paid": "Order",
    "orders/updated": "Order",
    "orders/cancelled": "Order",
    "order_transactions/create": "OrderTransaction",
    "refunds/create": "Refund",
    "disputes/create": "ShopifyPaymentsDispute",
    "disputes/update": "ShopifyPaymentsDispute",
}


def read(client: Client, request: EventRequest, *, secret: str) -> ProviderEventData:
    """Return a webhook's event. Raises `ForgedEvent`, or `ShopifyError` if the read fails."""
    _verify(request, secret)
    topic, body = _parse(request)
    event = ProviderEventData(
        # The id headers are unsigned, so they cannot identify a duplicate.
        event_id=sha256(f"{topic}\n".encode() + request.raw).hexdigest(),
        type=topic,
        reference="",
        payment="",
        reverses=False,
        operation_id="",
        outcome=None,
        evidence={},
        body_sha256=sha256(request.raw).hexdigest(),
    )
    if (kind := OBJECTS.get(topic)) is None:
        return event
    event = replace(
        event, reference=_gid(kind, body.get("id")), reversal_status=_reversal_status(kind, body)
    )
    if kind == "Order":
        order_id, name = event.reference, body.get("name")
        if isinstance(name, str) and not labels.read_order(name):
            return event
    elif body.get("order_id", "") is None:  # a dispute can have no order
        return event
    else:
        order_id = _gid("Order", body.get("order_id"))
    receipt = _receipt_of(client, order_id, now=request.now)
    return event if receipt is None else _linked(event, kind, receipt)


def _verify(request: EventRequest, secret: str) -> None:
    if not secret:
        raise ForgedEvent("The merchant has no Shopify client secret.", reason="no_secret")
    signature = request.headers.get("X-Shopify-Hmac-Sha256", "")
    if not signature:
        raise ForgedEvent("The X-Shopify-Hmac-Sha256 header is missing.", reason="no_signature")
    expected = base64.b64encode(hmac.digest(secret.encode(), request.raw, "sha256")).decode()
    if not (signature.isascii() and hmac.compare_digest(signature, expected)):
        raise ForgedEvent("The signature does not match.", reason="wrong_signature")


def _parse(request: EventRequest) -> tuple[str, dict[str, Any]]:
    topic = request.headers.get("X-Shopify-Topic", "")
    if not TOPIC.fullmatch(topic):
        raise ForgedEvent("The X-Shopify-Topic header is missing or invalid.", reason="unreadable")
    try:
        body = orjson.loads(request.raw)
    except orjson.JSONDecodeError:
        body = None
    if not isinstance(body, dict):
        raise ForgedEvent("The body is not a JSON object.", reason="unreadable")
    return topic, body


def _gid(kind: str, number: object) -> str:
    """Return the GraphQL id for one of the numeric ids that webhooks use."""
    if type(number) is not int or number <= 0:
        raise ForgedEvent("The event has no valid id.", reason="unreadable")
    return f"gid://shopify/{kind}/{number}"


def _reversal_status(kind: str, body: dict[str, Any]) -> str:
    if kind == "ShopifyPaymentsDispute":
        return dispute_status(str(body.get("type")).upper(), str(body.get("status")).upper())
    # A refund without transactions only restocks.
    return "pending" if kind == "Refund" and body.get("transactions") else ""


def _receipt_of(client: Client, order_id: str, *, now: datetime) -> Receipt | None:
    node = client.admin(documents.ORDER_LINK, id=order_id)
    if node is None:  # another shop's order, or a deleted one
        return None
    with parsing():
        order = Order.parse(node)
    token = receipts.token_of(client, order, now=now)
    receipt = receipts.read(client, token) if token else None
    return receipt if receipt and receipt.order and receipt.order.id == order_id else None


def _linked(event: ProviderEventData, kind: str, receipt: Receipt) -> ProviderEventData:
    assert receipt.order is not None, "the receipt was found through its order"
    event = replace(
        event,
        payment=receipt.token,
        merchant_id=receipt.metadata.get("sarvex_merchant", ""),
        evidence={"order": receipt.order.id, "status": receipt.status},
    )
    for refund in receipt.order.refunds:
        if event.reference in (refund.id, *(item.id for item in refund.transactions)):
            operation_id = refund.metadata.get("sarvex_operation", "")[:40]
            return replace(event, reverses=True, reference=refund.id, operation_id=operation_id)
    if kind in ("Refund", "ShopifyPaymentsDispute"):
        return replace(event, reverses=True)
    return replace(
        event,
        operation_id=receipt.operation_id,
        outcome=charges.outcome_of(receipt, capture=False),
        # A plain sale only repeats the charge, unless it has refunds whose status may have changed.
        modifies=len(receipt.order.transactions) > 1 or receipt.status == "voided",
    )
