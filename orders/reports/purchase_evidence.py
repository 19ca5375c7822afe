"""Collect a purchase's records as dispute evidence."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Sequence
from datetime import datetime
from typing import Any
from urllib.parse import urlsplit

from django.conf import settings

from audit.evidence import export_entries
from audit.masking import MASKED, masked
from audit.models import MutationAttempt
from idempotency.models import Arrival, OutboxEvent
from orders.base.json_documents import time_text
from orders.core.api_objects.checkout_documents import checkout_document
from orders.core.api_objects.operation_documents import operation_document
from orders.core.api_objects.order_documents import order_document
from orders.core.api_objects.provider_documents import ExternalMovementDocument
from orders.core.request_log import Requests, requests_about
from orders.core.sent_keys import sender_fields
from orders.models import Operation, Order, ProviderEvent, WebhookDelivery
from orders.models.merchant_events import EVENT_RETENTION
from orders.purchases.order_records import (
    MAX_ROWS,
    outbox_events,
    provider_events,
    purchase_audit_entries,
    shown_evidence,
    webhooks_of,
)
from orders.purchases.shipping_history import describe_correction
from orders.purchases.timeline import purchase_timeline
from orders.reports.consent_evidence import consent_evidence, missing_from
from orders.webhooks.webhook_documents import WebhookDeliveryDocument

FORMAT = "sarvex-evidence-1"
SECRET_FIELDS = {"token", "return_url", "hand_off_url", "customer", "sealed_cart"}


def purchase_evidence(order: Order, *, now: datetime) -> dict[str, Any]:
    """Return an order's evidence as a JSON document. `missing` lists its known gaps.

    Provider requests and responses are redacted. Audit entries are exactly as they were sealed,
    each with its inclusion proof.
    """
    operations = list(order.checkout.operations.order_by("id"))
    requests = [
        requests_about(order.merchant_id, subject=order.checkout_id),
        requests_about(order.merchant_id, subject=order.id),
    ]
    keys = {key for group in requests for key in group.keys}
    audit_entries = purchase_audit_entries(order.checkout, [order], keys | {order.idempotency_key})
    charges = (row for row in operations if row.type == Operation.Type.CHARGE)
    consent = consent_evidence(next((row for row in charges if row.order_id == order.id), None))
    return {
        "format": FORMAT,
        "made_at": time_text(now),
        "merchant": {"id": order.merchant_id, "name": order.merchant.name},
        "order": order_document(order),
        "checkout": checkout_document(order.checkout, now=now, order_id=order.id),
        "delivery": {
            "address": order.shipping_address,
            "carrier": order.carrier,
            "tracking_number": order.tracking_number,
            "shipped_at": time_text(_shipped_at(audit_entries)),
            "corrections": [
                {
                    "at": time_text(correction.created_at),
                    "actor": correction.actor,
                    "previous": correction.previous,
                    "corrected": correction.corrected,
                    "description": describe_correction(correction),
                }
                for correction in order.shipping_corrections.order_by("id")
            ],
        },
        "consent": consent,
        "history": [
            {
                "at": time_text(entry.at),
                "title": entry.title,
                "detail": entry.detail,
                "actor": entry.actor,
                "reference": entry.reference,
                "request_id": entry.request_id,
                **sender_fields(entry),
            }
            for entry in purchase_timeline(order.checkout)
        ],
        "requests": [_request(row) for group in requests for row in group.shown],
        "provider_calls": [_call(operation, audit_entries) for operation in operations],
        "provider_events": [
            _provider_event(row) for row in provider_events(order.checkout, [order], operations)
        ],
        "movements_elsewhere": [
            ExternalMovementDocument.of(movement)
            for movement in order.external_movements.order_by("id")
        ],
        "events": _events(outbox_events([order], operations)),
        "trail": export_entries(audit_entries),
        "missing": [*_missing(order, requests, audit_entries, now=now), *missing_from(consent)],
    }


def _shipped_at(audit_entries: Iterable[MutationAttempt]) -> datetime | None:
    shipped = (
        entry.completed_at for entry in audit_entries if entry.to_status == Order.Status.SHIPPED
    )
    return next(shipped, None)


def _request(request: Arrival) -> dict[str, Any]:
    return {
        "arrived_at": time_text(request.arrived_at),
        "route": request.route,
        "subject": request.subject,
        "idempotency_key": request.key,
        "actor": request.actor,
        "request_id": request.request_id,
        "outcome": request.outcome,
        **sender_fields(request),
    }


def _call(operation: Operation, audit_entries: Iterable[MutationAttempt]) -> dict[str, Any]:
    """Return an operation with its provider request and responses, redacted."""
    request = {
        name: MASKED if name in SECRET_FIELDS else value
        for name, value in operation.handler_request.items()
    }
    responses = [
        {"at": time_text(entry.recorded_at), "answer": masked(entry.handler_response)}
        for entry in audit_entries
        if entry.operation_id == operation.id and entry.phase != MutationAttempt.Phase.ATTEMPTED
    ]
    return {
        **operation_document(operation, for_merchant=True),
        "request": masked(request),
        "answers": responses,
    }


def _provider_event(event: ProviderEvent) -> dict[str, Any]:
    return {
        "event_id": event.event_id,
        "type": event.type,
        "received_at": time_text(event.received_at),
        "effect": event.effect,
        "evidence": masked(shown_evidence(event)),
        "body_sha256": event.body_sha256,
    }


def _events(events: Sequence[OutboxEvent]) -> list[dict[str, Any]]:
    """Return the purchase's events, each with its webhook deliveries and their attempts."""
    deliveries: defaultdict[str, list[WebhookDelivery]] = defaultdict(list)
    rows = webhooks_of(events).select_related("endpoint", "event").defer("event__body")
    for delivery in rows.prefetch_related("log"):
        deliveries[delivery.event.event_id].append(delivery)
    return [
        {
            "event_id": event.event_id,
            "type": event.topic,
            "created_at": time_text(event.created_at),
            "webhooks": [_webhook(delivery) for delivery in deliveries[event.event_id]],
        }
        for event in events
    ]


def _webhook(delivery: WebhookDelivery) -> dict[str, Any]:
    """Return a delivery without its full URL, response bodies and request headers.

    The first two can contain the shop's secrets, and the headers contain Sarvex's signature.
    """
    document, url = WebhookDeliveryDocument.of(delivery), urlsplit(delivery.endpoint.url)
    for attempt in document["attempts"]:
        del attempt["response_body"], attempt["request_headers"]
    return {"shop": f"{url.scheme}://{url.hostname}", **document}


def _missing(
    order: Order, requests: list[Requests], audit_entries: list[MutationAttempt], *, now: datetime
) -> Iterable[str]:
    """Yield a note for each kind of record that may have been pruned or left out."""
    retained_since = now - settings.SARVEX_AUDIT_RETENTION
    if order.checkout.created_at < retained_since:
        yield (
            f"Requests, events and audit entries from before {retained_since:%F} were deleted after"
            " their retention period."
        )
    if order.checkout.created_at < now - EVENT_RETENTION:
        cutoff = now - EVENT_RETENTION
        yield f"Webhooks from before {cutoff:%F} were deleted after their retention period."
    if left_out := sum(group.left_out for group in requests):
        yield f"{left_out} requests are left out."
    if len(audit_entries) >= MAX_ROWS:
        yield f"There may be more audit entries than the {len(audit_entries)} shown."
