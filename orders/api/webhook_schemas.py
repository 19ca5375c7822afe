"""What the OpenAPI document says of the routes of webhooks and events."""

from __future__ import annotations

from typing import Any

from orders.api import webhook_examples as examples
from orders.api.document_schemas import schema_of
from orders.api.inputs import NothingInput, RedeliverInput, WebhookEndpointInput
from orders.api.responses import WITH_A_BODY, Success, answers, ok, page
from orders.api.schemas import PAGE, query, sent
from orders.models import WebhookDelivery
from orders.webhooks.webhook_documents import (
    DeletedWebhookEndpointDocument,
    EventDocument,
    NewWebhookEndpointDocument,
    RedeliveredDocument,
    WebhookDeliveryDocument,
    WebhookEndpointDocument,
)

_ENDPOINT = ok("The endpoint.", WebhookEndpointDocument, examples.WEBHOOK_ENDPOINT)
_DELIVERY = ok("The delivery.", WebhookDeliveryDocument, examples.WEBHOOK_DELIVERY, status=202)

CREATE_ENDPOINT: dict[str, Any] = {
    "operation_id": "createWebhookEndpoint",
    "summary": "Have events sent to a URL",
    "request": WebhookEndpointInput,
    "examples": sent(examples.CREATE_ENDPOINT),
    "responses": answers(
        ok(
            "The endpoint with its secret, once.",
            NewWebhookEndpointDocument,
            examples.NEW_WEBHOOK_ENDPOINT,
            status=201,
        ),
        codes=WITH_A_BODY,
    ),
}
LIST_ENDPOINTS: dict[str, Any] = {
    "operation_id": "listWebhookEndpoints",
    "summary": "Read the webhook endpoints, newest first",
    "parameters": PAGE,
    "responses": answers(
        page(
            "A page of endpoints, without their secrets.",
            WebhookEndpointDocument,
            examples.WEBHOOK_ENDPOINT,
        )
    ),
}
DELETE_ENDPOINT: dict[str, Any] = {
    "operation_id": "deleteWebhookEndpoint",
    "summary": "Send an endpoint nothing any more",
    "responses": answers(
        ok(
            "The endpoint's id, and `deleted`.",
            DeletedWebhookEndpointDocument,
            examples.DELETED_WEBHOOK_ENDPOINT,
        )
    ),
}


def _verb(name: str, summary: str, success: Success) -> dict[str, Any]:
    """Return what is said of a verb that needs no body."""
    return {
        "operation_id": name,
        "summary": summary,
        "request": NothingInput,
        "responses": answers(success, codes=WITH_A_BODY),
    }


TEST_ENDPOINT = _verb("testWebhookEndpoint", "Send an endpoint a test event", _DELIVERY)
ROTATE_SECRET = _verb(
    "rotateWebhookSecret",
    "Give an endpoint a new secret; the old one is valid for another day",
    ok(
        "The endpoint with its new secret, once.",
        NewWebhookEndpointDocument,
        examples.NEW_WEBHOOK_ENDPOINT,
    ),
)
ENABLE_ENDPOINT = _verb(
    "enableWebhookEndpoint",
    "Send to an endpoint again, first of all what it has missed",
    _ENDPOINT,
)
DISABLE_ENDPOINT = _verb(
    "disableWebhookEndpoint",
    "Send an endpoint nothing until it is enabled again",
    ok("The endpoint.", WebhookEndpointDocument, examples.DISABLED_WEBHOOK_ENDPOINT),
)
REDELIVER_SINCE: dict[str, Any] = {
    "operation_id": "redeliverToWebhookEndpoint",
    "summary": "Send an endpoint all events again since a time",
    "request": RedeliverInput,
    "examples": sent(examples.REDELIVER_SINCE),
    "responses": answers(
        ok(
            "The endpoint's id, the time, and how many events are sent again.",
            RedeliveredDocument,
            examples.REDELIVERED,
            status=202,
        ),
        codes=WITH_A_BODY,
    ),
}
REDELIVER = _verb("redeliverWebhook", "Send an event to its endpoint again, now", _DELIVERY)
LIST_DELIVERIES: dict[str, Any] = {
    "operation_id": "listWebhookDeliveries",
    "summary": "Read what was sent, and how endpoints answered, newest first",
    "parameters": [
        query("status", "The delivery's status.", schema_of(WebhookDelivery.Status)),
        query("webhook_endpoint_id", "Only to this endpoint."),
        query("event_id", "Only of this event, by its `webhook-id`."),
        *PAGE,
    ],
    "responses": answers(
        page("A page of deliveries.", WebhookDeliveryDocument, examples.WEBHOOK_DELIVERY)
    ),
}
LIST_EVENTS: dict[str, Any] = {
    "operation_id": "listEvents",
    "summary": "Read the merchant's events of the last 30 days, in their order",
    "parameters": [query("after", "Only events with a greater `sequence`.", int), *PAGE],
    "responses": answers(page("A page of events.", EventDocument, examples.EVENT)),
}
