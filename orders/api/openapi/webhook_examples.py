"""A webhook endpoint and its first delivery, as examples of the OpenAPI document."""

from __future__ import annotations

from datetime import timedelta
from types import SimpleNamespace

import orjson

from orders.api.openapi.examples import AT, INDETERMINATE, ORDER
from orders.api.openapi.mandate_schemas import MANDATE_ID, TERMS
from orders.base.json_documents import time_text
from orders.core.api_objects.mandate_documents import mandate_document
from orders.core.events import ORDER_CREATED
from orders.core.spending.mandate_usage import Usage
from orders.models import Mandate, MerchantEvent, WebhookAttempt, WebhookDelivery, WebhookEndpoint
from orders.webhooks.webhook_documents import (
    DeletedWebhookEndpointDocument,
    NewWebhookEndpointDocument,
    RedeliveredDocument,
    WebhookDeliveryDocument,
    WebhookEndpointDocument,
    event_document,
)

_URL = "https://shop.example.com/sarvex"
CREATE_ENDPOINT = {"url": _URL, "events": [ORDER_CREATED]}
REDELIVER_SINCE = {"since": time_text(AT)}
FAILED_OPERATION = {
    **INDETERMINATE,
    "status": "failed",
    "error": {"code": "card_declined", "message": "Your card was declined."},
    "settled_at": time_text(AT + timedelta(seconds=5)),
}
MANDATE = mandate_document(
    Mandate(
        id=MANDATE_ID,
        merchant_id="acme",
        created_by="merchant:default",
        created_at=AT,
        updated_at=AT,
        **TERMS,
    ),
    Usage(at=AT),
)

_event = MerchantEvent(
    merchant_id="acme",
    sequence=1,
    event_id="evt_01a22f729e547ddc85760c9159130c11",
    type=ORDER_CREATED,
    body=orjson.dumps(
        {
            "type": ORDER_CREATED,
            "timestamp": ORDER["created_at"],
            "data": {**ORDER, "sequence": 1, "order_sequence": 1},
        }
    ).decode(),
)
EVENT = event_document(_event)
_endpoint = WebhookEndpoint(
    id="we_01a22f729e547ddc85760c9159130d22",
    merchant_id="acme",
    url=_URL,
    event_types=[ORDER_CREATED],
    created_at=AT,
)
WEBHOOK_ENDPOINT = WebhookEndpointDocument.of(_endpoint)
DISABLED_WEBHOOK_ENDPOINT = {
    **WEBHOOK_ENDPOINT,
    "status": "disabled",
    "disabled_at": time_text(AT + timedelta(minutes=1)),
    "disabled_reason": WebhookEndpoint.DisabledReason.MERCHANT,
}
NEW_WEBHOOK_ENDPOINT = NewWebhookEndpointDocument.of(
    _endpoint,
    secret="whsec_ZXhhbXBsZSBvZiBhIHNlY3JldCwgbm90IG9uZQ==",  # noqa: S106 (no secret)
)
DELETED_WEBHOOK_ENDPOINT = DeletedWebhookEndpointDocument.of(None, id=_endpoint.id)
REDELIVERED = RedeliveredDocument.of(
    None, id=_endpoint.id, since=REDELIVER_SINCE["since"], redelivered=12
)
_delivery = WebhookDelivery(
    id="wd_01a22f729e547ddc85760c9159130e33",
    merchant_id="acme",
    endpoint=_endpoint,
    event=_event,
    status=WebhookDelivery.Status.DELIVERED,
    created_at=AT + timedelta(seconds=5),
    delivered_at=AT + timedelta(seconds=6),
)
_attempt = WebhookAttempt(
    attempted_at=AT + timedelta(seconds=6),
    duration_ms=87,
    request_headers={"webhook-id": _event.event_id},
    response_status=200,
    response_body="ok",
)
_log = SimpleNamespace(all=lambda: [_attempt])  # the model's would query the database
WEBHOOK_DELIVERY = WebhookDeliveryDocument.of(
    SimpleNamespace(**vars(_delivery), event=_event, log=_log)
)
