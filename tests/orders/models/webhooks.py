"""Factories for merchant events and webhooks, and violations of their constraints."""

from __future__ import annotations

from datetime import timedelta
from functools import partial
from typing import Any

from django.utils import timezone

from idempotency.models import new_event_id
from orders.models import (
    MerchantEvent,
    MerchantEventStream,
    WebhookAttempt,
    WebhookDelivery,
    WebhookEndpoint,
)
from orders.models.secrets import encrypt
from orders.models.webhooks import PLATFORM_ORDERS, new_webhook_secret
from tests.audit.rules import Violation, sql
from tests.orders.models.rows import a_merchant

NOW = timezone.now()
NO_GAP, IMMUTABLE = "merchant_events_have_no_gap", "merchant_events_stand"


def a_stream(**fields: Any) -> MerchantEventStream:
    fields.setdefault("merchant", a_merchant())
    stream = MerchantEventStream(**fields)
    stream.save(force_insert=True)
    return stream


def a_merchant_event(**fields: Any) -> MerchantEvent:
    """Insert a merchant's first event."""
    if "merchant" not in fields:
        fields["merchant"] = a_stream().merchant
    event = MerchantEvent(
        **{
            "sequence": 1,
            "event_id": new_event_id(),
            "type": "sync.order.created",
            "body": "{}",
            **fields,
        }
    )
    event.save(force_insert=True)
    return event


def an_endpoint(**fields: Any) -> WebhookEndpoint:
    """Insert an endpoint that subscribes to all events."""
    fields.setdefault("merchant", a_merchant())
    endpoint = WebhookEndpoint(
        **{
            "url": "https://shop.invalid/webhooks",
            "secret_sealed": encrypt(new_webhook_secret()),
            **fields,
        }
    )
    endpoint.save(force_insert=True)
    return endpoint


def a_delivery(**fields: Any) -> WebhookDelivery:
    """Insert a delivery that is due."""
    event = fields.get("event") or a_merchant_event()
    endpoint = fields.get("endpoint") or an_endpoint(merchant=event.merchant)
    delivery = WebhookDelivery(
        **{**fields, "merchant": event.merchant, "event": event, "endpoint": endpoint}
    )
    delivery.save(force_insert=True)
    return delivery


def an_attempt(**fields: Any) -> WebhookAttempt:
    """Insert an attempt with a 200 response."""
    if "delivery" not in fields:
        fields["delivery"] = a_delivery()
    attempt = WebhookAttempt(
        **{"attempted_at": NOW, "duration_ms": 20, "response_status": 200, **fields}
    )
    attempt.save(force_insert=True)
    return attempt


def duplicate_sequence() -> None:
    first = a_merchant_event()
    a_merchant_event(merchant=first.merchant)


def duplicate_event() -> None:
    first = a_merchant_event()
    a_merchant_event(merchant=first.merchant, sequence=2, event_id=first.event_id)


def duplicate_delivery() -> None:
    first = a_delivery()
    a_delivery(event=first.event, endpoint=first.endpoint)


def duplicate_platform() -> None:
    fields = {"platform": "ACP", "secret_sealed": "", "event_types": [PLATFORM_ORDERS]}
    an_endpoint(merchant=an_endpoint(**fields).merchant, **fields)


def change_body() -> None:
    sql("UPDATE orders_merchantevent SET body = '' WHERE id = %s", a_merchant_event().id)


def delete_after(days: int) -> None:
    event = a_merchant_event(created_at=timezone.now() - timedelta(days=days))
    sql("DELETE FROM orders_merchantevent WHERE id = %s", event.id)


VIOLATIONS = [
    Violation(NO_GAP, "a skipped sequence number", partial(a_merchant_event, sequence=2)),
    Violation(NO_GAP, "a duplicate sequence number", duplicate_sequence),
    Violation(
        NO_GAP, "a merchant without a stream", lambda: a_merchant_event(merchant=a_merchant())
    ),
    Violation("one_merchant_event_per_event", "a duplicate", duplicate_event),
    Violation(
        "only_test_events_have_no_sequence",
        "an order event without a sequence number",
        partial(a_merchant_event, sequence=None),
    ),
    Violation(IMMUTABLE, "another body", change_body),
    Violation(IMMUTABLE, "a deletion within 30 days", partial(delete_after, 29)),
    Violation(
        "merchant_events_are_never_truncated",
        "a truncation",
        lambda: sql("TRUNCATE orders_merchantevent CASCADE"),
        reported_rule=IMMUTABLE,
    ),
    Violation("disabled_endpoints_say_why", "no reason", partial(an_endpoint, disabled_at=NOW)),
    Violation(
        "disabled_endpoints_say_why", "no timestamp", partial(an_endpoint, disabled_reason="gone")
    ),
    Violation(
        "previous_webhook_secrets_end",
        "a previous secret without an expiry",
        partial(an_endpoint, previous_secret_sealed="sealed"),
    ),
    Violation(
        "only_failing_endpoints_rest",
        "backoff without a failure",
        partial(an_endpoint, rests_until=NOW),
    ),
    Violation(
        "platforms_get_no_merchant_events", "all events", partial(an_endpoint, platform="ACP")
    ),
    Violation("one_endpoint_per_agent_and_platform", "a duplicate", duplicate_platform),
    Violation("one_delivery_per_event_and_endpoint", "a duplicate", duplicate_delivery),
    Violation(
        "delivered_webhooks_say_when", "no timestamp", partial(a_delivery, status="delivered")
    ),
    Violation(
        "delivered_webhooks_say_when",
        "pending with delivered_at",
        partial(a_delivery, delivered_at=NOW),
    ),
    Violation(
        "only_pending_webhooks_are_leased",
        "a lease on a dead-lettered delivery",
        partial(a_delivery, status="parked", attempts=1, lease_until=NOW),
    ),
    Violation(
        "only_pending_webhooks_are_leased",
        "a lease without an attempt",
        partial(a_delivery, lease_until=NOW),
    ),
    Violation(
        "webhook_attempts_have_an_outcome",
        "neither response nor error",
        partial(an_attempt, response_status=None),
    ),
]
