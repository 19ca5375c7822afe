"""/merchants/{m}/webhook-endpoints, …/webhook-deliveries and …/events."""

from __future__ import annotations

from dataclasses import replace

from django.http import HttpResponse
from django.utils import timezone
from drf_spectacular.utils import extend_schema
from rest_framework.request import Request
from rest_framework.response import Response

from idempotency.responses import ActionResponse, Claim
from orders.api.authentication import MERCHANT
from orders.api.idempotent import ACCEPTED, to_http_response
from orders.api.openapi import webhook_schemas as schemas
from orders.api.rest.endpoints import Endpoint
from orders.api.rest.lists import list_response
from orders.api.rest.optional_keys import claim_of, replay, store, write_once
from orders.api.rest.orders import one_of, parse_timestamp
from orders.api.validation.inputs import EmptyInput, validated
from orders.api.validation.webhook_inputs import RedeliverInput, WebhookEndpointInput
from orders.base.json_documents import time_text
from orders.core.responses import success_response
from orders.errors import Invalid
from orders.models import MerchantEvent, WebhookDelivery, WebhookEndpoint
from orders.webhooks.issued_secrets import response_to_store, with_secret
from orders.webhooks.send_webhook import redeliver, redeliver_since, send_test_event
from orders.webhooks.webhook_documents import (
    DeletedWebhookEndpointDocument,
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
        return list_response(self, endpoints, WebhookEndpointDocument.of)

    @extend_schema(**schemas.CREATE_ENDPOINT)
    def post(self, request: Request, merchant_id: str) -> HttpResponse:
        """Creates a webhook endpoint. Its signing secret is returned only once."""
        fields = validated(WebhookEndpointInput, self.body)
        claim, now = claim_of(self, "create_webhook_endpoint", self.body), timezone.now()

        def create() -> ActionResponse:
            endpoint, secret = create_endpoint(
                merchant_id=merchant_id,
                url=fields["url"],
                event_types=sorted(set(fields["events"])),
                actor=claim.actor,
                now=now,
            )
            return response_to_store(endpoint, secret, status=201)

        return to_http_response(with_secret(write_once(claim, create), now=now), key=claim.key)


class WebhookEndpointDetail(Endpoint):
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
    """Send a test event."""

    roles = {"POST": ONLY_MERCHANTS}

    @extend_schema(**schemas.TEST_ENDPOINT)
    def post(self, request: Request, merchant_id: str, endpoint_id: str) -> HttpResponse:
        """Queues a test event for delivery to the endpoint."""
        claim = _claim_without_body(self, "test_webhook_endpoint")

        def send() -> ActionResponse:
            delivery = send_test_event(
                merchant_id=merchant_id, endpoint_id=endpoint_id, now=timezone.now()
            )
            return success_response(WebhookDeliveryDocument.of(delivery))

        return _queued(write_once(claim, send), claim)


class RotateWebhookSecret(Endpoint):
    """Replace an endpoint's secret."""

    roles = {"POST": ONLY_MERCHANTS}

    @extend_schema(**schemas.ROTATE_SECRET)
    def post(self, request: Request, merchant_id: str, endpoint_id: str) -> HttpResponse:
        """Creates a new signing secret. The previous secret stays valid for 24 hours."""
        claim, now = _claim_without_body(self, "rotate_webhook_secret"), timezone.now()

        def rotate() -> ActionResponse:
            endpoint, secret = rotate_secret(
                merchant_id=merchant_id, endpoint_id=endpoint_id, actor=claim.actor, now=now
            )
            return response_to_store(endpoint, secret, status=200)

        return to_http_response(with_secret(write_once(claim, rotate), now=now), key=claim.key)


class EnableWebhookEndpoint(Endpoint):
    """Enable an endpoint."""

    roles = {"POST": ONLY_MERCHANTS}

    @extend_schema(**schemas.ENABLE_ENDPOINT)
    def post(self, request: Request, merchant_id: str, endpoint_id: str) -> HttpResponse:
        """Resumes deliveries to the endpoint, starting with the events it missed."""
        claim = _claim_without_body(self, "enable_webhook_endpoint")

        def enable() -> ActionResponse:
            endpoint = enable_endpoint(
                merchant_id=merchant_id,
                endpoint_id=endpoint_id,
                actor=claim.actor,
                now=timezone.now(),
            )
            return success_response(WebhookEndpointDocument.of(endpoint))

        return to_http_response(write_once(claim, enable), key=claim.key)


class DisableWebhookEndpoint(Endpoint):
    """Disable an endpoint."""

    roles = {"POST": ONLY_MERCHANTS}

    @extend_schema(**schemas.DISABLE_ENDPOINT)
    def post(self, request: Request, merchant_id: str, endpoint_id: str) -> HttpResponse:
        """Pauses deliveries to the endpoint. Events are queued until you enable it again."""
        claim = _claim_without_body(self, "disable_webhook_endpoint")

        def disable() -> ActionResponse:
            endpoint = disable_endpoint(
                merchant_id=merchant_id,
                endpoint_id=endpoint_id,
                reason=WebhookEndpoint.DisabledReason.MERCHANT,
                actor=claim.actor,
                now=timezone.now(),
            )
            return success_response(WebhookEndpointDocument.of(endpoint))

        return to_http_response(write_once(claim, disable), key=claim.key)


class RedeliverToWebhookEndpoint(Endpoint):
    """Send an endpoint all events since a time."""

    roles = {"POST": ONLY_MERCHANTS}

    @extend_schema(**schemas.REDELIVER_SINCE)
    def post(self, request: Request, merchant_id: str, endpoint_id: str) -> HttpResponse:
        """Resends the endpoint's events from `since` onwards, including delivered events."""
        since = parse_timestamp("since", validated(RedeliverInput, self.body)["since"])
        claim = claim_of(self, "redeliver_webhooks", self.body)
        if response := replay(claim):
            return _queued(response, claim)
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
        return _queued(store(claim, success_response(document)), claim)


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
        return list_response(self, deliveries, WebhookDeliveryDocument.of)


class RedeliverWebhook(Endpoint):
    """Send an event to its endpoint again."""

    roles = {"POST": ONLY_MERCHANTS}

    @extend_schema(**schemas.REDELIVER)
    def post(self, request: Request, merchant_id: str, delivery_id: str) -> HttpResponse:
        """Queues the delivery to be sent again now, regardless of its status."""
        claim = _claim_without_body(self, "redeliver_webhook")

        def send() -> ActionResponse:
            delivery = redeliver(
                merchant_id=merchant_id,
                delivery_id=delivery_id,
                actor=claim.actor,
                now=timezone.now(),
            )
            return success_response(WebhookDeliveryDocument.of(delivery))

        return _queued(write_once(claim, send), claim)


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
        return list_response(self, events, event_document, order=("sequence",))


def _claim_without_body(view: Endpoint, route: str) -> Claim:
    validated(EmptyInput, view.optional_body)
    return claim_of(view, route, {})


def _queued(response: ActionResponse, claim: Claim) -> HttpResponse:
    """Return a 202. It is stored as a 200, because the database stores no 202."""
    return to_http_response(replace(response, status=ACCEPTED), key=claim.key)


def _sequence(text: str) -> int:
    """Return the number of an event. Raises `Invalid`."""
    if not (text.isascii() and text.isdigit() and len(text) < 19):
        message = "Must be an event's sequence number, or 0."
        raise Invalid(f"after: {message}", errors={"after": [message]})
    return int(text)
