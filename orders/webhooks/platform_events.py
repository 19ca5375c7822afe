"""Select the events that a platform receives: those about the orders that it placed."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from django.db.models import Exists, OuterRef, QuerySet, Subquery

from idempotency.models import IdempotencyRecord, OutboxEvent
from orders.core.events import ORDER_CREATED, ORDER_UPDATED, REFUND_UPDATED
from orders.models import MerchantEvent, Order, WebhookDelivery, WebhookEndpoint

ORDER_EVENTS = (ORDER_CREATED, ORDER_UPDATED, REFUND_UPDATED)


def platform_deliveries(
    events: Sequence[tuple[MerchantEvent, str]], endpoints: Sequence[WebhookEndpoint]
) -> list[WebhookDelivery]:
    """Return the deliveries of events, each given with its subject, to platforms' endpoints.

    A delivery carries the whole order, so one is enough for an order's events in one batch.
    """
    by_audience = {(row.merchant_id, row.actor, row.platform): row for row in endpoints}
    merchant_ids = {endpoint.merchant_id for endpoint in endpoints}
    first_events: dict[tuple[str, bool], MerchantEvent] = {}
    for event, subject in events:
        if event.type in ORDER_EVENTS and event.merchant_id in merchant_ids:
            first_events.setdefault((subject, event.type == ORDER_CREATED), event)
    if not first_events:
        return []
    orders = _with_platform().filter(id__in={order_id for order_id, _ in first_events})
    audiences = {
        order_id: tuple(audience)
        for order_id, *audience in orders.values_list("id", "merchant_id", "actor", "platform")
    }
    return [
        WebhookDelivery(
            merchant_id=event.merchant_id, endpoint=endpoint, event=event, order_id=order_id
        )
        for (order_id, _), event in first_events.items()
        if (endpoint := by_audience.get(audiences.get(order_id, ())))
    ]


def events_for_platform(
    events: QuerySet[MerchantEvent], endpoint: WebhookEndpoint
) -> QuerySet[MerchantEvent]:
    """Narrow events to those for a platform's endpoint, and give each its `order_id`."""
    subject = OutboxEvent.objects.filter(event_id=OuterRef("event_id")).values("subject")
    own_order = _with_platform().filter(
        id=OuterRef("order_id"), actor=endpoint.actor, platform=endpoint.platform
    )
    about_orders = events.filter(type__in=ORDER_EVENTS).annotate(order_id=Subquery(subject))
    return about_orders.filter(Exists(own_order))


def _with_platform() -> QuerySet[Any]:
    """Return orders with the platform label of the request that completed their checkout."""
    completion = IdempotencyRecord.objects.filter(
        merchant=OuterRef("merchant_id"),
        key=OuterRef("idempotency_key"),
        generation=OuterRef("generation"),
    )
    return Order.objects.annotate(platform=Subquery(completion.values("platform")))
