"""/merchants/{m}/webhook-endpoints, …/webhook-deliveries and …/events."""

from __future__ import annotations

from django.utils import timezone
from drf_spectacular.utils import extend_schema
from rest_framework.request import Request
from rest_framework.response import Response

from orders.api import webhook_schemas as schemas
from orders.api.endpoints import MERCHANT, Endpoint
from orders.api.inputs import NothingInput, RedeliverInput, WebhookEndpointInput, validated
from orders.api.orders import moment_of, one_of
from orders.base.json_documents import time_text
from orders.core.paging import page
from orders.errors import Invalid
from orders.models import MerchantEvent, WebhookDelivery, WebhookEndpoint
from orders.webhooks.send_webhook import redeliver, redeliver_since, send_test_event
from orders.webhooks.webhook_documents import (
    DeletedWebhookEndpointDocument,
    NewWebhookEndpointDocument,
    RedeliveredDocument,
    WebhookDeliveryDocument,
    WebhookEndpointDocument,
    event_document,
)
from orders.webhooks.webhook_endpoints import (
    create_endpoint,
    delete_endpoint,
    disable_endpoint,
    enable_endpoint,
    rotate_secret,
)

ONLY_MERCHANTS = frozenset({MERCHANT})


class WebhookEndpoints(Endpoint):
    """Create and list endpoints."""

    roles = {"GET": ONLY_MERCHANTS, "POST": ONLY_MERCHANTS}

    @extend_schema(**schemas.LIST_ENDPOINTS)
    def get(self, request: Request, merchant_id: str) -> Response:
        """Returns the merchant's webhook endpoints, newest first, without their secrets."""
        endpoints = WebhookEndpoint.objects.filter(merchant=merchant_id, deleted_at=None)
        parameters = request.query_params.dict()
        return Response(
            page(
                endpoints,
                document=WebhookEndpointDocument.of,
                order=("-id",),
                parameters=parameters,
            )
        )

    @extend_schema(**schemas.CREATE_ENDPOINT)
    def post(self, request: Request, merchant_id: str) -> Response:
        """Creates a webhook endpoint. Its signing secret is returned only once."""
        fields = validated(WebhookEndpointInput, self.body)
        endpoint, secret = create_endpoint(
            merchant_id=merchant_id,
            url=fields["url"],
            event_types=sorted(set(fields["events"])),
            actor=self.principal.actor,
            now=timezone.now(),
        )
        return Response(NewWebhookEndpointDocument.of(endpoint, secret=secret), status=201)


class OneWebhookEndpoint(Endpoint):
    """Delete an endpoint."""

    roles = {"DELETE": ONLY_MERCHANTS}

    @extend_schema(**schemas.DELETE_ENDPOINT)
    def delete(self, request: Request, merchant_id: str, endpoint_id: str) -> Response:
        """Deletes the endpoint and stops all deliveries to it."""
        delete_endpoint(
            merchant_id=merchant_id,
            endpoint_id=endpoint_id,
            actor=self.principal.actor,
            now=timezone.now(),
        )
        return Response(DeletedWebhookEndpointDocument.of(None, id=endpoint_id))


class SendTestEvent(Endpoint):
    """Try an endpoint."""

    roles = {"POST": ONLY_MERCHANTS}

    @extend_schema(**schemas.TEST_ENDPOINT)
    def post(self, request: Request, merchant_id: str, endpoint_id: str) -> Response:
        """Queues a test event for delivery to the endpoint."""
        validated(NothingInput, self.optional_body)
        delivery = send_test_event(
            merchant_id=merchant_id, endpoint_id=endpoint_id, now=timezone.now()
        )
        return Response(WebhookDeliveryDocument.of(delivery), status=202)


class RotateWebhookSecret(Endpoint):
    """Replace an endpoint's secret."""

    roles = {"POST": ONLY_MERCHANTS}

    @extend_schema(**schemas.ROTATE_SECRET)
    def post(self, request: Request, merchant_id: str, endpoint_id: str) -> Response:
        """Creates a new signing secret. The previous secret stays valid for 24 hours."""
        validated(NothingInput, self.optional_body)
        endpoint, secret = rotate_secret(
            merchant_id=merchant_id,
            endpoint_id=endpoint_id,
            actor=self.principal.actor,
            now=timezone.now(),
        )
        return Response(NewWebhookEndpointDocument.of(endpoint, secret=secret))


class EnableWebhookEndpoint(Endpoint):
    """Enable an endpoint."""

    roles = {"POST": ONLY_MERCHANTS}

    @extend_schema(**schemas.ENABLE_ENDPOINT)
    def post(self, request: Request, merchant_id: str, endpoint_id: str) -> Response:
        """Resumes deliveries to the endpoint, starting with the events it missed."""
        validated(NothingInput, self.optional_body)
        endpoint = enable_endpoint(
            merchant_id=merchant_id,
            endpoint_id=endpoint_id,
            actor=self.principal.actor,
            now=timezone.now(),
        )
        return Response(WebhookEndpointDocument.of(endpoint))


class DisableWebhookEndpoint(Endpoint):
    """Disable an endpoint."""

    roles = {"POST": ONLY_MERCHANTS}

    @extend_schema(**schemas.DISABLE_ENDPOINT)
    def post(self, request: Request, merchant_id: str, endpoint_id: str) -> Response:
        """Pauses deliveries to the endpoint. Events are queued until you enable it again."""
        validated(NothingInput, self.optional_body)
        endpoint = disable_endpoint(
            merchant_id=merchant_id,
            endpoint_id=endpoint_id,
            reason=WebhookEndpoint.DisabledReason.MERCHANT,
            actor=self.principal.actor,
            now=timezone.now(),
        )
        return Response(WebhookEndpointDocument.of(endpoint))


class RedeliverToWebhookEndpoint(Endpoint):
    """Send an endpoint all events since a time."""

    roles = {"POST": ONLY_MERCHANTS}

    @extend_schema(**schemas.REDELIVER_SINCE)
    def post(self, request: Request, merchant_id: str, endpoint_id: str) -> Response:
        """Resends the endpoint's events from `since` onwards, including delivered events."""
        since = moment_of("since", validated(RedeliverInput, self.body)["since"])
        redelivered = redeliver_since(
            merchant_id=merchant_id,
            endpoint_id=endpoint_id,
            since=since,
            actor=self.principal.actor,
            now=timezone.now(),
        )
        document = RedeliveredDocument.of(
            None, id=endpoint_id, since=time_text(since), redelivered=redelivered
        )
        return Response(document, status=202)


class ListWebhookDeliveries(Endpoint):
    """Find deliveries."""

    roles = {"GET": ONLY_MERCHANTS}
    filters = frozenset({"status", "webhook_endpoint_id", "event_id"})

    @extend_schema(**schemas.LIST_DELIVERIES)
    def get(self, request: Request, merchant_id: str) -> Response:
        """Returns webhook deliveries and their attempts, newest first."""
        parameters = request.query_params.dict()
        deliveries = WebhookDelivery.objects.filter(merchant=merchant_id)
        if status := parameters.get("status"):
            one_of("status", status, WebhookDelivery.Status.values)
            deliveries = deliveries.filter(status=status)
        if endpoint_id := parameters.get("webhook_endpoint_id"):
            deliveries = deliveries.filter(endpoint=endpoint_id)
        if event_id := parameters.get("event_id"):
            deliveries = deliveries.filter(event__event_id=event_id)
        deliveries = deliveries.select_related("endpoint", "event").prefetch_related("log")
        return Response(
            page(
                deliveries,
                document=WebhookDeliveryDocument.of,
                order=("-id",),
                parameters=parameters,
            )
        )


class RedeliverWebhook(Endpoint):
    """Send an event to its endpoint again."""

    roles = {"POST": ONLY_MERCHANTS}

    @extend_schema(**schemas.REDELIVER)
    def post(self, request: Request, merchant_id: str, delivery_id: str) -> Response:
        """Queues the delivery to be sent again now, regardless of its status."""
        validated(NothingInput, self.optional_body)
        delivery = redeliver(
            merchant_id=merchant_id,
            delivery_id=delivery_id,
            actor=self.principal.actor,
            now=timezone.now(),
        )
        return Response(WebhookDeliveryDocument.of(delivery), status=202)


class ListEvents(Endpoint):
    """Read the merchant's stream of events."""

    roles = {"GET": ONLY_MERCHANTS}
    filters = frozenset({"after"})

    @extend_schema(**schemas.LIST_EVENTS)
    def get(self, request: Request, merchant_id: str) -> Response:
        """Returns the merchant's events from the last 30 days, ordered by `sequence`."""
        parameters = request.query_params.dict()
        events = MerchantEvent.objects.filter(
            merchant=merchant_id, sequence__gt=_sequence(parameters.get("after", "0"))
        )
        return Response(
            page(events, document=event_document, order=("sequence",), parameters=parameters)
        )


def _sequence(text: str) -> int:
    """Return the number of an event. Raises `Invalid`."""
    if not (text.isascii() and text.isdigit() and len(text) < 19):
        message = "Must be an event's sequence number, or 0."
        raise Invalid(f"after: {message}", errors={"after": [message]})
    return int(text)
