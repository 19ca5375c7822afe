"""Parse verified webhook events, and find the order or payout that each is about."""

from __future__ import annotations

import re
from dataclasses import replace
from hashlib import sha256

import orjson

from orders.handlers.base import ForgedEvent, ProviderEventData
from orders.handlers.paypal import batches, custom_ids, disputes, outcomes
from orders.handlers.paypal.client import Client
from orders.handlers.paypal.documents import (
    authorization_id_of,
    find_order,
    has_other_payee,
    order_id_of,
    parse_transaction,
    read_transaction,
)
from orders.handlers.paypal.errors import PayPalError
from orders.handlers.paypal.fields import field, parent_id, text
from orders.handlers.paypal.vault import TOKEN_CREATED

NAME = re.compile(r"[!-~]{1,100}")
REFUND_EVENTS = ("PAYMENT.CAPTURE.REFUNDED", "PAYMENT.CAPTURE.REVERSED", "PAYMENT.REFUND.")
REFUND_STATUSES = {
    "PAYMENT.REFUND.PENDING": "pending",
    "PAYMENT.CAPTURE.REFUNDED": "succeeded",
    "PAYMENT.REFUND.FAILED": "failed",
}
PAYOUT_EVENTS = ("PAYMENT.PAYOUTSBATCH.", "PAYMENT.PAYOUTS-ITEM.")


def parse(client: Client, raw: bytes, merchant_id: str) -> ProviderEventData:
    """Raise `ForgedEvent` for a malformed body, or `PayPalError` if a read fails."""
    try:
        document = orjson.loads(raw)
    except orjson.JSONDecodeError as error:
        raise ForgedEvent("The event is not JSON.", reason="unreadable") from error
    event_id, event_type = text(document, "id"), text(document, "event_type")
    resource = field(document, "resource")
    if not (NAME.fullmatch(event_id) and NAME.fullmatch(event_type) and isinstance(resource, dict)):
        raise ForgedEvent("The event lacks an id, a type or a resource.", reason="unreadable")
    reference = _name(text(resource, "id") or text(resource, "dispute_id"))
    event = ProviderEventData(
        event_id=event_id,
        type=event_type,
        reference=reference,
        payment="",
        reverses=False,
        operation_id="",
        outcome=None,
        evidence={
            "id": reference,
            "status": _name(text(resource, "status")),
            "value": _name(text(resource, "amount", "value")),
            "currency_code": _name(text(resource, "amount", "currency_code")),
        },
        body_sha256=sha256(raw).hexdigest(),
    )
    if event_type == TOKEN_CREATED:
        order_id = _name(text(resource, "metadata", "order_id"))
        evidence = {
            "customer": _name(text(resource, "customer", "id")),
            "merchant_customer": _name(text(resource, "customer", "merchant_customer_id")),
        }
        return replace(event, payment=order_id, evidence=evidence)
    if event_type.startswith(PAYOUT_EVENTS):
        return _payout_event(client, event, resource, merchant_id)
    if event_type.startswith("CUSTOMER.DISPUTE."):
        event = replace(event, reversal_status=disputes.status_of(resource))
        return _reversal_event(client, event, next(iter(disputes.capture_ids(resource)), ""))
    if event_type.startswith(REFUND_EVENTS):
        metadata = custom_ids.decode(custom_ids.REFUND, text(resource, "custom_id"))
        event = replace(
            event,
            operation_id=metadata.operation,
            merchant_id=metadata.merchant_id(merchant_id),
            reversal_status=REFUND_STATUSES.get(event_type, ""),
        )
        return _reversal_event(client, event, parent_id(resource, "captures") or reference)
    if event_type.startswith(("PAYMENT.CAPTURE.", "PAYMENT.AUTHORIZATION.")):
        return _payment_event(client, event, resource, merchant_id)
    return event


def _payment_event(
    client: Client, event: ProviderEventData, resource: object, merchant_id: str
) -> ProviderEventData:
    kind = event.type.split(".")[1].lower()
    metadata = custom_ids.decode(custom_ids.CHARGE, text(resource, "custom_id"))
    order_id = _name(order_id_of(client, resource))
    if not order_id or has_other_payee(resource, client.merchant_id):
        return event  # a payment of another API, such as a subscription, or to another account
    event = replace(
        event,
        payment=order_id,
        operation_id=metadata.operation,
        merchant_id=metadata.merchant_id(merchant_id),
    )
    if kind == "capture" and authorization_id_of(resource):
        return replace(event, modifies=True)
    try:
        transaction = parse_transaction(kind, resource)
    except PayPalError:
        return replace(event, modifies=True)
    outcome = outcomes.of_transaction(transaction, order_id)
    return replace(event, outcome=outcome, modifies=transaction.has_failed)


def _reversal_event(client: Client, event: ProviderEventData, capture_id: str) -> ProviderEventData:
    capture = read_transaction(client, "capture", capture_id)
    order_id = _name(order_id_of(client, capture))
    is_labelled = custom_ids.decode(custom_ids.CHARGE, text(capture, "custom_id")).operation
    # An event about a payment that can never be read would stay pending for ever.
    if not order_id or not (is_labelled or find_order(client, order_id)):
        return event
    return replace(event, payment=order_id, reverses=True)


def _payout_event(
    client: Client, event: ProviderEventData, resource: object, merchant_id: str
) -> ProviderEventData:
    batch_id = batches.id_of(resource) or _name(text(resource, "payout_batch_id"))
    status = text(resource, "transaction_status") or text(resource, "batch_header", "batch_status")
    event = replace(event, reference=batch_id, evidence={"id": batch_id, "status": _name(status)})
    item_id = text(resource, "payout_item", "sender_item_id")
    merchant, _ = custom_ids.decode_item_id(item_id, merchant_id)
    sender_id = batches.sender_id_of(resource) or text(resource, "sender_batch_id")
    if merchant and not sender_id:  # an item's `sender_batch_id` is optional
        sender_id = batches.sender_id_of(batches.read(client, batch_id))
    if not (batch_id and batches.OPERATION_ID.fullmatch(sender_id)):
        return event  # the merchant sent it without Sarvex
    return replace(event, resource="payout", operation_id=sender_id, merchant_id=merchant)


def _name(value: str) -> str:
    return value if NAME.fullmatch(value) else ""
