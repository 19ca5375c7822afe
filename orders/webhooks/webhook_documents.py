"""The API's objects about webhooks: events, the endpoints they go to, and their deliveries."""

from __future__ import annotations

from datetime import datetime
from typing import Annotated, Any, Literal

import orjson

from orders.base.json_documents import GIVEN, Document, source
from orders.core.api_objects.card_documents import CardDocument
from orders.core.api_objects.mandate_documents import MandateDocument
from orders.core.api_objects.operation_documents import (
    OperationDocument,
    OperationWithOrderDocument,
)
from orders.core.api_objects.order_documents import OrderDocument
from orders.core.api_objects.payout_documents import BeneficiaryDocument, PayoutDocument
from orders.core.api_objects.provider_documents import ExternalMovementWithOrderDocument
from orders.core.api_objects.request_documents import OrderRequestDocument
from orders.models import MerchantEvent, WebhookDelivery, WebhookEndpoint


class Numbers(Document):
    """An event's sequence numbers within its merchant and its order."""

    sequence: Annotated[
        int, "The event's position among the merchant's events. Starts at 1 and has no gaps."
    ] = GIVEN
    order_sequence: Annotated[
        int | None,
        "The event's position among the order's events. Null if there is no order.",
    ] = GIVEN


class OrderEventDataDocument(OrderDocument, Numbers):
    """A snapshot of the order after the event."""


class OperationEventDataDocument(OperationDocument, Numbers):
    """A snapshot of the operation after the event."""


class RefundEventDataDocument(OperationWithOrderDocument, Numbers):
    """A refund that finished or was reversed."""


class ExternalMovementEventDataDocument(ExternalMovementWithOrderDocument, Numbers):
    """A refund or dispute that was created outside Sarvex."""


class MandateEventDataDocument(MandateDocument, Numbers):
    """A snapshot of the mandate after the event."""


class CardEventDataDocument(CardDocument, Numbers):
    """A snapshot of the card after the event."""


class BeneficiaryEventDataDocument(BeneficiaryDocument, Numbers):
    """A snapshot of the beneficiary after the event. It never has an onboarding link."""


class PayoutEventDataDocument(PayoutDocument, Numbers):
    """A snapshot of the payout after the event."""


class OrderRequestEventDataDocument(OrderRequestDocument, Numbers):
    """A snapshot of the buyer's request after the event."""


EventData = (
    OrderEventDataDocument
    | RefundEventDataDocument
    | ExternalMovementEventDataDocument
    | OperationEventDataDocument
    | MandateEventDataDocument
    | CardEventDataDocument
    | BeneficiaryEventDataDocument
    | PayoutEventDataDocument
    | OrderRequestEventDataDocument
)


class EventDocument(Document):
    """An event's webhook payload, with its id and sequence number."""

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
    """A URL that receives a merchant's events."""

    object: Literal["webhook_endpoint"]
    id: str
    merchant_id: str
    url: str
    events: Annotated[list[str], "The event types to deliver. An empty list means all types."] = (
        source("event_types")
    )
    status: Literal["enabled", "disabled"] = source(
        lambda endpoint: "disabled" if endpoint.disabled_at else "enabled"
    )
    disabled_at: datetime | None
    disabled_reason: WebhookEndpoint.DisabledReason | None
    failing_since: datetime | None
    previous_secret_until: datetime | None
    created_at: datetime
    platform: Annotated[
        str | None, "Set if the URL is an agent platform's, which receives only its own orders."
    ]
    actor: Annotated[str | None, "The agent whose orders a platform's endpoint receives."]


class NewWebhookEndpointDocument(WebhookEndpointDocument):
    """A webhook endpoint with its new signing secret, which is returned only once."""

    secret: Annotated[
        str | None,
        "Null only when an idempotency key is replayed after 24 hours, or after the secret has"
        " stopped signing.",
    ] = GIVEN


class DeletedWebhookEndpointDocument(Document):
    """A deleted webhook endpoint."""

    object: Literal["webhook_endpoint"]
    id: str = GIVEN
    deleted: Literal[True]


class RedeliveredDocument(Document):
    """The number of events queued for redelivery to an endpoint."""

    object: Literal["webhook_endpoint"]
    id: str = GIVEN
    since: datetime = GIVEN
    redelivered: int = GIVEN


class WebhookAttemptDocument(Document):
    """A delivery attempt, with the endpoint's response or the connection error."""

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
    """The delivery of one event to one endpoint, with its attempts, oldest first."""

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
