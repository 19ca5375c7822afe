"""The OpenAPI descriptions of webhook payloads, which reuse the API's objects.

Fields may be added, so receivers must ignore unknown ones.
"""

from __future__ import annotations

from datetime import datetime
from typing import Any, NamedTuple

from orders.api.openapi import examples
from orders.api.openapi.card_schemas import CARD
from orders.api.openapi.document_schemas import reference, schema_of
from orders.api.openapi.payout_schemas import BENEFICIARY, PAYOUT
from orders.api.openapi.request_schemas import REQUEST
from orders.api.openapi.webhook_examples import FAILED_OPERATION, MANDATE
from orders.base.json_documents import Document
from orders.core import events
from orders.webhooks.webhook_documents import (
    BeneficiaryEventDataDocument,
    CardEventDataDocument,
    ExternalMovementEventDataDocument,
    MandateEventDataDocument,
    OperationEventDataDocument,
    OrderEventDataDocument,
    OrderRequestEventDataDocument,
    PayoutEventDataDocument,
    RefundEventDataDocument,
)

Schema = dict[str, Any]


class Webhook(NamedTuple):
    """An event type's summary, the possible types of its `data`, and an example."""

    summary: str
    data: list[type[Document]]
    example: Any


WEBHOOKS = {
    events.ORDER_CREATED: Webhook("An order was created", [OrderEventDataDocument], examples.ORDER),
    events.ORDER_UPDATED: Webhook(
        "An order was updated", [OrderEventDataDocument], examples.SHIPPED_ORDER
    ),
    events.REFUND_UPDATED: Webhook(
        "A refund finished or was reversed, or an external refund or dispute changed",
        [RefundEventDataDocument, ExternalMovementEventDataDocument],
        examples.REFUNDED,
    ),
    events.OPERATION_INDETERMINATE: Webhook(
        "An operation's outcome is unknown and is being checked with the provider",
        [OperationEventDataDocument],
        examples.INDETERMINATE,
    ),
    events.OPERATION_UPDATED: Webhook(
        "An operation is pending, or ended in a way that no order or refund event reports",
        [OperationEventDataDocument],
        FAILED_OPERATION,
    ),
    events.MANDATE_UPDATED: Webhook(
        "A mandate was created, changed, suspended, resumed or revoked",
        [MandateEventDataDocument],
        MANDATE,
    ),
    events.CARD_UPDATED: Webhook("A card was created or updated", [CardEventDataDocument], CARD),
    events.BENEFICIARY_UPDATED: Webhook(
        "A beneficiary was saved or changed status", [BeneficiaryEventDataDocument], BENEFICIARY
    ),
    events.PAYOUT_UPDATED: Webhook(
        "A payout was created, changed status or was returned", [PayoutEventDataDocument], PAYOUT
    ),
    events.ORDER_REQUEST_UPDATED: Webhook(
        "A request to cancel or return was made, accepted, declined or closed",
        [OrderRequestEventDataDocument],
        REQUEST,
    ),
}


def payload(event_type: str) -> Schema:
    """Return the schema of a webhook's body."""
    data = [reference(document) for document in WEBHOOKS[event_type].data]
    properties = {
        "type": {"type": "string", "const": event_type},
        "timestamp": schema_of(datetime),
        "data": data[0] if len(data) == 1 else {"anyOf": data},
    }
    return {"type": "object", "properties": properties, "required": list(properties)}


def _example(event_type: str) -> Schema:
    document = WEBHOOKS[event_type].example
    order_sequence = 1 if document.get("order_id") else None
    return {
        "type": event_type,
        "timestamp": document["created_at"],
        "data": {**document, "sequence": 1, "order_sequence": order_sequence},
    }


def _operation(event_type: str) -> Schema:
    """Describe a webhook request and the effect of the receiver's response."""
    content = {"schema": payload(event_type), "example": _example(event_type)}
    return {
        "summary": WEBHOOKS[event_type].summary,
        "description": (
            "Signed according to Standard Webhooks 1.0. Verify the raw body against the"
            " `webhook-id`, `webhook-timestamp` and `webhook-signature` headers. Retries have the"
            " same `webhook-id`."
        ),
        "security": [],  # a signature is not one of OpenAPI's schemes
        "requestBody": {"required": True, "content": {"application/json": content}},
        "responses": {
            "2XX": {"description": "Acknowledges the event. Otherwise the delivery is retried."},
            "410": {"description": "Disables the endpoint."},
        },
    }


def describe_webhooks(result: Schema, **_: Any) -> Schema:
    """Add the webhooks to the OpenAPI document."""
    return {**result, "webhooks": {name: {"post": _operation(name)} for name in WEBHOOKS}}
