"""Merchants' events, endpoints and deliveries, written straight into their tables."""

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
NO_GAP, STAND = "merchant_events_have_no_gap", "merchant_events_stand"


def a_stream(**facts: Any) -> MerchantEventStream:
    """Write the stream of a merchant."""
    facts.setdefault("merchant", a_merchant())
    stream = MerchantEventStream(**facts)
    stream.save(force_insert=True)
    return stream


def a_merchant_event(**facts: Any) -> MerchantEvent:
    """Write the first event of a merchant."""
    if "merchant" not in facts:
        facts["merchant"] = a_stream().merchant
    event = MerchantEvent(
        **{
            "sequence": 1,
            "event_id": new_event_id(),
            "type": "sync.order.created",
            "body": "{}",
            **facts,
        }
    )
    event.save(force_insert=True)
    return event


def an_endpoint(**facts: Any) -> WebhookEndpoint:
    """Write an endpoint that wants everything."""
    facts.setdefault("merchant", a_merchant())
    endpoint = WebhookEndpoint(
        **{
            "url": "https://shop.invalid/webhooks",
            "secret_sealed": encrypt(new_webhook_secret()),
            **facts,
        }
    )
    endpoint.save(force_insert=True)
    return endpoint


def a_delivery(**facts: Any) -> WebhookDelivery:
    """Write a delivery that is due."""
    event = facts.get("event") or a_merchant_event()
    endpoint = facts.get("endpoint") or an_endpoint(merchant=event.merchant)
    delivery = WebhookDelivery(
        **{**facts, "merchant": event.merchant, "event": event, "endpoint": endpoint}
    )
    delivery.save(force_insert=True)
    return delivery


def an_attempt(**facts: Any) -> WebhookAttempt:
    """Write an attempt that was answered with 200."""
    if "delivery" not in facts:
        facts["delivery"] = a_delivery()
    attempt = WebhookAttempt(
        **{"attempted_at": NOW, "duration_ms": 20, "response_status": 200, **facts}
    )
    attempt.save(force_insert=True)
    return attempt


def one_number_twice() -> None:
    first = a_merchant_event()
    a_merchant_event(merchant=first.merchant)


def one_event_twice() -> None:
    first = a_merchant_event()
    a_merchant_event(merchant=first.merchant, sequence=2, event_id=first.event_id)


def one_delivery_twice() -> None:
    first = a_delivery()
    a_delivery(event=first.event, endpoint=first.endpoint)


def one_platform_twice() -> None:
    facts = {"platform": "ACP", "secret_sealed": "", "event_types": [PLATFORM_ORDERS]}
    an_endpoint(merchant=an_endpoint(**facts).merchant, **facts)


def a_changed_body() -> None:
    sql("UPDATE orders_merchantevent SET body = '' WHERE id = %s", a_merchant_event().id)


def a_deletion_after(days: int) -> None:
    event = a_merchant_event(created_at=timezone.now() - timedelta(days=days))
    sql("DELETE FROM orders_merchantevent WHERE id = %s", event.id)


VIOLATIONS = [
    Violation(NO_GAP, "a number that is left out", partial(a_merchant_event, sequence=2)),
    Violation(NO_GAP, "a number that is taken", one_number_twice),
    Violation(
        NO_GAP, "a merchant without a stream", lambda: a_merchant_event(merchant=a_merchant())
    ),
    Violation("one_merchant_event_per_event", "one event twice", one_event_twice),
    Violation(
        "only_test_events_have_no_sequence",
        "an order without a number",
        partial(a_merchant_event, sequence=None),
    ),
    Violation(STAND, "another body", a_changed_body),
    Violation(STAND, "a deletion within 30 days", partial(a_deletion_after, 29)),
    Violation(
        "merchant_events_are_never_truncated",
        "a truncation",
        lambda: sql("TRUNCATE orders_merchantevent CASCADE"),
        says=STAND,
    ),
    Violation("disabled_endpoints_say_why", "no reason", partial(an_endpoint, disabled_at=NOW)),
    Violation(
        "disabled_endpoints_say_why", "no time", partial(an_endpoint, disabled_reason="gone")
    ),
    Violation(
        "previous_webhook_secrets_end",
        "one that signs for ever",
        partial(an_endpoint, previous_secret_sealed="sealed"),
    ),
    Violation(
        "only_failing_endpoints_rest", "a rest without need", partial(an_endpoint, rests_until=NOW)
    ),
    Violation(
        "platforms_get_no_merchant_events", "all events", partial(an_endpoint, platform="ACP")
    ),
    Violation("one_endpoint_per_agent_and_platform", "a second one", one_platform_twice),
    Violation("one_delivery_per_event_and_endpoint", "a second one", one_delivery_twice),
    Violation("delivered_webhooks_say_when", "no time", partial(a_delivery, status="delivered")),
    Violation("delivered_webhooks_say_when", "no end", partial(a_delivery, delivered_at=NOW)),
    Violation(
        "only_pending_webhooks_are_leased",
        "a parked one in hand",
        partial(a_delivery, status="parked", attempts=1, lease_until=NOW),
    ),
    Violation(
        "only_pending_webhooks_are_leased",
        "a lease that does not count",
        partial(a_delivery, lease_until=NOW),
    ),
    Violation(
        "webhook_attempts_have_an_outcome",
        "neither answer nor error",
        partial(an_attempt, response_status=None),
    ),
]
