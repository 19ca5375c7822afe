"""The API's objects about webhooks: events, the endpoints they go to, and their deliveries."""

from __future__ import annotations

from datetime import datetime
from typing import Annotated, Any, Literal

import orjson

from orders.base.json_documents import GIVEN, Document, source
from orders.core.documents import (
    ExternalMovementWithOrderDocument,
    OperationDocument,
    OperationWithOrderDocument,
    OrderDocument,
)
from orders.models import MerchantEvent, WebhookDelivery, WebhookEndpoint


class Numbers(Document):
    """The places of an event among its merchant's, and among those about its order."""

    sequence: Annotated[int, "Counts the merchant's events, from 1 and without a gap."] = GIVEN
    order_sequence: Annotated[
        int | None,
        "Counts the events about the order; null where it is about none.",
    ] = GIVEN


class OrderEventDataDocument(OrderDocument, Numbers):
    """An order as it stood after the event."""


class OperationEventDataDocument(OperationDocument, Numbers):
    """An operation as it stood after the event."""


class RefundEventDataDocument(OperationWithOrderDocument, Numbers):
    """A refund that has ended or was turned back."""


class ExternalMovementEventDataDocument(ExternalMovementWithOrderDocument, Numbers):
    """A refund or dispute that we did not make."""


EventData = (
    OrderEventDataDocument
    | RefundEventDataDocument
    | ExternalMovementEventDataDocument
    | OperationEventDataDocument
)


class EventDocument(Document):
    """An event as webhooks say it, with what they say in their headers."""

    object: Literal["event"]
    id: str = source("event_id")
    sequence: int
    type: str = GIVEN
    timestamp: datetime = GIVEN
    data: EventData = GIVEN


def event_document(event: MerchantEvent) -> dict[str, Any]:
    """Return an event as the API shows it."""
    return EventDocument.of(event, **orjson.loads(event.body))


class WebhookEndpointDocument(Document):
    """A URL that a merchant's events are sent to."""

    object: Literal["webhook_endpoint"]
    id: str
    merchant_id: str
    url: str
    events: Annotated[list[str], "Empty: all of them."] = source("event_types")
    status: Literal["enabled", "disabled"] = source(
        lambda endpoint: "disabled" if endpoint.disabled_at else "enabled"
    )
    disabled_at: datetime | None
    disabled_reason: WebhookEndpoint.DisabledReason | None
    failing_since: datetime | None
    previous_secret_until: datetime | None
    created_at: datetime


class NewWebhookEndpointDocument(WebhookEndpointDocument):
    """An endpoint with its new secret, which is shown once."""

    secret: str = GIVEN


class DeletedWebhookEndpointDocument(Document):
    """An endpoint that is sent nothing any more."""

    object: Literal["webhook_endpoint"]
    id: str = GIVEN
    deleted: Literal[True]


class RedeliveredDocument(Document):
    """How many events an endpoint is sent again."""

    object: Literal["webhook_endpoint"]
    id: str = GIVEN
    since: datetime = GIVEN
    redelivered: int = GIVEN


class WebhookAttemptDocument(Document):
    """One try of a delivery: what the endpoint answered, or why there was no answer."""

    attempted_at: datetime
    duration_ms: int
    request_headers: dict[str, str]
    response_status: int | None
    response_body: str
    error: str | None


def _next_attempt_at(delivery: WebhookDelivery) -> datetime | None:
    is_waiting = delivery.status == WebhookDelivery.Status.PENDING and delivery.endpoint.is_open
    return delivery.due_at if is_waiting else None


class WebhookDeliveryDocument(Document):
    """One event on its way to one endpoint, with the log of its attempts, oldest first."""

    object: Literal["webhook_delivery"]
    id: str
    merchant_id: str
    webhook_endpoint_id: str = source("endpoint_id")
    event_id: str = source("event.event_id")
    event_type: str = source("event.type")
    sequence: int | None = source("event.sequence")
    status: WebhookDelivery.Status
    next_attempt_at: datetime | None = source(_next_attempt_at)
    delivered_at: datetime | None
    created_at: datetime
    attempts: list[WebhookAttemptDocument] = source(lambda delivery: delivery.log.all())
