"""The OpenAPI descriptions of the webhook and event routes."""

from __future__ import annotations

from typing import Any

from orders.api.openapi import webhook_examples as examples
from orders.api.openapi.document_schemas import schema_of
from orders.api.openapi.responses import (
    BODY_ERRORS,
    KEY_ERRORS,
    Success,
    describe_route,
    ok,
    page,
)
from orders.api.openapi.schemas import PAGE, key_parameter, query, request_example
from orders.api.validation.inputs import EmptyInput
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

CREATE_ENDPOINT = describe_route(
    "createWebhookEndpoint",
    "Create a webhook endpoint",
    ok(
        "The endpoint and its signing secret, which is returned only once.",
        NewWebhookEndpointDocument,
        examples.NEW_WEBHOOK_ENDPOINT,
        status=201,
    ),
    parameters=[key_parameter(required=False)],
    request=WebhookEndpointInput,
    examples=request_example(examples.CREATE_ENDPOINT),
    codes=(*BODY_ERRORS, *KEY_ERRORS),
)
LIST_ENDPOINTS = describe_route(
    "listWebhookEndpoints",
    "List webhook endpoints",
    page(
        "A page of endpoints, without their secrets.",
        WebhookEndpointDocument,
        examples.WEBHOOK_ENDPOINT,
    ),
    parameters=PAGE,
)
DELETE_ENDPOINT = describe_route(
    "deleteWebhookEndpoint",
    "Delete a webhook endpoint",
    ok(
        "The id of the deleted endpoint.",
        DeletedWebhookEndpointDocument,
        examples.DELETED_WEBHOOK_ENDPOINT,
    ),
)


def _action(name: str, summary: str, success: Success) -> dict[str, Any]:
    """Describe an action that needs no request body."""
    return describe_route(
        name,
        summary,
        success,
        parameters=[key_parameter(required=False)],
        request=EmptyInput,
        codes=(*BODY_ERRORS, *KEY_ERRORS),
    )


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
REDELIVER_SINCE = describe_route(
    "redeliverToWebhookEndpoint",
    "Resend events to a webhook endpoint",
    ok(
        "The endpoint id, the start time and the number of events queued.",
        RedeliveredDocument,
        examples.REDELIVERED,
        status=202,
    ),
    parameters=[key_parameter(required=False)],
    request=RedeliverInput,
    examples=request_example(examples.REDELIVER_SINCE),
    codes=(*BODY_ERRORS, *KEY_ERRORS),
)
REDELIVER = _action("redeliverWebhook", "Resend a webhook delivery", _DELIVERY)
LIST_DELIVERIES = describe_route(
    "listWebhookDeliveries",
    "List webhook deliveries",
    page("A page of deliveries.", WebhookDeliveryDocument, examples.WEBHOOK_DELIVERY),
    parameters=[
        query(
            "status", "Only return deliveries with this status.", schema_of(WebhookDelivery.Status)
        ),
        query("webhook_endpoint_id", "Only return deliveries to this endpoint."),
        query("event_id", "Only return deliveries of the event with this `webhook-id`."),
        *PAGE,
    ],
)
LIST_EVENTS = describe_route(
    "listEvents",
    "List events",
    page("A page of events.", EventDocument, examples.EVENT),
    parameters=[query("after", "Only return events with a greater `sequence`.", int), *PAGE],
)
