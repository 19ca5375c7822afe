"""Read a purchase's audit entries, provider events and outbox events."""

from __future__ import annotations

from collections.abc import Iterable
from datetime import datetime, timedelta
from typing import Any

from django.db.models import QuerySet

from audit.models import MutationAttempt
from audit.queries import entries_for_checkout, entries_for_keys, entries_for_order
from idempotency.models import IdempotencyRecord, OutboxEvent
from orders.models import CheckoutSession, Operation, Order, ProviderEvent, WebhookDelivery

MAX_ROWS = 500  # rows of each type
CLOCK_MARGIN = timedelta(minutes=5)


def purchase_audit_entries(
    checkout: CheckoutSession, orders: Iterable[Order], keys: set[str], planned: Iterable[str] = ()
) -> list[MutationAttempt]:
    """Return the audit entries of a checkout, its orders and their idempotency `keys`.

    `planned` are the ids of orders that its charges would have created.
    """
    order_ids = dict.fromkeys([*(order.id for order in orders), *planned])
    of_orders = [
        entry for order_id in order_ids for entry in entries_for_order(order_id, limit=MAX_ROWS)
    ]
    of_keys = entries_for_keys(checkout.merchant_id, keys - {""}, limit=MAX_ROWS)
    entries = {
        entry.id: entry
        for entry in [*of_orders, *of_keys, *_changes(checkout)]
        if entry.checkout_session_id in {"", checkout.id}
    }
    return list(entries.values())


def creation_records(checkout: CheckoutSession) -> list[IdempotencyRecord]:
    """Return the record of the request that opened a checkout, if it came with client data.

    That record has no subject, so only the audit log leads to it.
    """
    if checkout.client_data is None:
        return []
    begin, end = checkout.created_at - CLOCK_MARGIN, checkout.created_at + CLOCK_MARGIN
    entries = entries_for_checkout(checkout.merchant_id, checkout.id, begin=begin, end=end, limit=1)
    records = IdempotencyRecord.objects.filter(
        merchant=checkout.merchant_id,
        key__in=[entry.idempotency_key for entry in entries],
        subject="",
        result_id=checkout.id,
    )
    return list(records.defer("answer_body", "answer_headers"))


def _changes(checkout: CheckoutSession) -> list[MutationAttempt]:
    """Return the changes of a store-priced checkout, which need no idempotency key."""
    if checkout.pricing is None or checkout.version <= 1:
        return []
    entries = entries_for_checkout(
        checkout.merchant_id,
        checkout.id,
        begin=checkout.created_at - CLOCK_MARGIN,
        end=datetime.fromisoformat(checkout.pricing["quoted_at"]) + CLOCK_MARGIN,
        limit=MAX_ROWS,
    )
    return [entry for entry in entries if entry.mutation_type == "update_checkout"]


def provider_events(
    checkout: CheckoutSession, orders: Iterable[Order], operations: Iterable[Operation]
) -> list[ProviderEvent]:
    """Return the events of the provider about a checkout's payments and its operations."""
    payments = {order.payment_reference for order in orders} - {""}
    references = (payments | {row.reference for row in operations}) - {""}
    events = ProviderEvent.objects.filter(merchant_id=checkout.merchant_id)
    matches = [
        *events.filter(reference__in=sorted(references))[:MAX_ROWS],
        *events.filter(payment__in=sorted(payments))[:MAX_ROWS],
        *events.filter(operation_id__in=[row.id for row in operations])[:MAX_ROWS],
    ]
    return list({event.id: event for event in matches}.values())


def shown_evidence(event: ProviderEvent) -> dict[str, Any]:
    """Return an event's evidence without the customer id of a saved payment method."""
    return {name: value for name, value in event.evidence.items() if not name.endswith("customer")}


def webhooks_of(events: Iterable[OutboxEvent]) -> QuerySet[WebhookDelivery]:
    """Return the deliveries of events to the merchant's endpoints."""
    ids = [event.event_id for event in events]
    return WebhookDelivery.objects.filter(event__event_id__in=ids, order_id="")


def outbox_events(orders: Iterable[Order], operations: Iterable[Operation]) -> list[OutboxEvent]:
    """Return the outbox events about these orders and operations, without their payloads."""
    subjects = [row.id for rows in (orders, operations) for row in rows]
    events = OutboxEvent.objects.filter(subject__in=subjects).defer("payload")
    return list(events.order_by("id")[:MAX_ROWS])
