"""The OpenAPI descriptions of the webhook and event routes."""

from __future__ import annotations

from typing import Any

from orders.api.openapi import webhook_examples as examples
from orders.api.openapi.document_schemas import schema_of
from orders.api.openapi.responses import WITH_A_BODY, WITH_A_KEY, Success, answers, ok, page
from orders.api.openapi.schemas import PAGE, key_parameter, query, sent
from orders.api.validation.inputs import NothingInput
from orders.api.validation.webhook_inputs import RedeliverInput, WebhookEndpointInput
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
    "summary": "Create a webhook endpoint",
    "parameters": [key_parameter(required=False)],
    "request": WebhookEndpointInput,
    "examples": sent(examples.CREATE_ENDPOINT),
    "responses": answers(
        ok(
            "The endpoint and its signing secret, which is returned only once.",
            NewWebhookEndpointDocument,
            examples.NEW_WEBHOOK_ENDPOINT,
            status=201,
        ),
        codes=(*WITH_A_BODY, *WITH_A_KEY),
    ),
}
LIST_ENDPOINTS: dict[str, Any] = {
    "operation_id": "listWebhookEndpoints",
    "summary": "List webhook endpoints",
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
    "summary": "Delete a webhook endpoint",
    "responses": answers(
        ok(
            "The id of the deleted endpoint.",
            DeletedWebhookEndpointDocument,
            examples.DELETED_WEBHOOK_ENDPOINT,
        )
    ),
}


def _action(name: str, summary: str, success: Success) -> dict[str, Any]:
    """Describe an action that needs no request body."""
    return {
        "operation_id": name,
        "summary": summary,
        "parameters": [key_parameter(required=False)],
        "request": NothingInput,
        "responses": answers(success, codes=(*WITH_A_BODY, *WITH_A_KEY)),
    }


TEST_ENDPOINT = _action("testWebhookEndpoint", "Send a test event", _DELIVERY)
ROTATE_SECRET = _action(
    "rotateWebhookSecret",
    "Rotate a webhook signing secret",
    ok(
        "The endpoint and its new signing secret, which is returned only once.",
        NewWebhookEndpointDocument,
        examples.NEW_WEBHOOK_ENDPOINT,
    ),
)
ENABLE_ENDPOINT = _action(
    "enableWebhookEndpoint",
    "Enable a webhook endpoint",
    _ENDPOINT,
)
DISABLE_ENDPOINT = _action(
    "disableWebhookEndpoint",
    "Disable a webhook endpoint",
    ok("The endpoint.", WebhookEndpointDocument, examples.DISABLED_WEBHOOK_ENDPOINT),
)
REDELIVER_SINCE: dict[str, Any] = {
    "operation_id": "redeliverToWebhookEndpoint",
    "summary": "Resend events to a webhook endpoint",
    "parameters": [key_parameter(required=False)],
    "request": RedeliverInput,
    "examples": sent(examples.REDELIVER_SINCE),
    "responses": answers(
        ok(
            "The endpoint id, the start time and the number of events queued.",
            RedeliveredDocument,
            examples.REDELIVERED,
            status=202,
        ),
        codes=(*WITH_A_BODY, *WITH_A_KEY),
    ),
}
REDELIVER = _action("redeliverWebhook", "Resend a webhook delivery", _DELIVERY)
LIST_DELIVERIES: dict[str, Any] = {
    "operation_id": "listWebhookDeliveries",
    "summary": "List webhook deliveries",
    "parameters": [
        query(
            "status", "Only return deliveries with this status.", schema_of(WebhookDelivery.Status)
        ),
        query("webhook_endpoint_id", "Only return deliveries to this endpoint."),
        query("event_id", "Only return deliveries of the event with this `webhook-id`."),
        *PAGE,
    ],
    "responses": answers(
        page("A page of deliveries.", WebhookDeliveryDocument, examples.WEBHOOK_DELIVERY)
    ),
}
LIST_EVENTS: dict[str, Any] = {
    "operation_id": "listEvents",
    "summary": "List events",
    "parameters": [query("after", "Only return events with a greater `sequence`.", int), *PAGE],
    "responses": answers(page("A page of events.", EventDocument, examples.EVENT)),
}
