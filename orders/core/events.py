"""Builders for outbox events.

Payloads are built when the event is written, so they never show an intermediate state.
"""

from __future__ import annotations

from collections.abc import Callable
from datetime import timedelta
from typing import Any

from django.conf import settings
from django.db.models import Max

from idempotency.models import OutboxEvent, new_event_id
from idempotency.rows import Rows, deferred, write_time
from orders.accounting.shipping_holds import shipping_holds
from orders.core.api_objects.operation_documents import operation_document
from orders.core.api_objects.order_documents import holds_document, order_document
from orders.core.api_objects.provider_documents import ExternalMovementWithOrderDocument
from orders.core.audit_entries import Origin
from orders.core.purchase_status.flags import StatusFlag
from orders.models import Beneficiary, Card, ExternalMovement, Mandate, Operation, Order, Payout

# Providers report time in whole seconds. Without this margin, a look-up could run before the
# provider's clock shows that the deadline has passed.
WHOLE_SECONDS = timedelta(seconds=2)

ORDER_INTENT = "serving.checkout.order_intent"
ORDER_CREATED = "sync.order.created"
ORDER_UPDATED = "sync.order.updated"
REFUND_UPDATED = "sync.refund.updated"
OPERATION_INDETERMINATE = "sync.operation.indeterminate"
OPERATION_UPDATED = "sync.operation.updated"
MANDATE_UPDATED = "sync.mandate.updated"
CARD_UPDATED = "sync.card.updated"
BENEFICIARY_UPDATED = "sync.beneficiary.updated"
PAYOUT_UPDATED = "sync.payout.updated"
ORDER_REQUEST_UPDATED = "sync.order_request.updated"
# The topics published to merchants, in webhooks and in their event stream.
FOR_MERCHANTS = (
    ORDER_CREATED,
    ORDER_UPDATED,
    REFUND_UPDATED,
    OPERATION_INDETERMINATE,
    OPERATION_UPDATED,
    MANDATE_UPDATED,
    CARD_UPDATED,
    BENEFICIARY_UPDATED,
    PAYOUT_UPDATED,
    ORDER_REQUEST_UPDATED,
)


def _event(
    topic: str,
    *,
    merchant: str,
    subject: str,
    sequence: int,
    payload: Callable[[], dict[str, Any]],
    due_in: timedelta = timedelta(0),
    traceparent: str,
) -> OutboxEvent:
    return OutboxEvent(
        event_id=new_event_id(),
        topic=topic,
        merchant=merchant,
        subject=subject,
        sequence=sequence,
        payload=deferred(lambda: {**payload(), "sequence": sequence}),
        due_at=write_time(due_in),
        traceparent=traceparent,
    )


def _sequenced_event(
    topic: str,
    subject: Order | Mandate | Card | Beneficiary | Payout,
    payload: Callable[[], dict[str, Any]],
    traceparent: str,
) -> OutboxEvent:
    return _event(
        topic,
        merchant=subject.merchant_id,
        subject=subject.id,
        sequence=subject.event_sequence,
        payload=payload,
        traceparent=traceparent,
    )


def order_intent(operation: Operation) -> OutboxEvent:
    """Return the event that makes the recovery subscriber finish an operation.

    For a queued operation, the event is due immediately and the subscriber submits it. For one that
    is being submitted now, the event is due once the operation would count as stalled.
    """
    is_queued = operation.status == Operation.Status.ACCEPTED
    stale_after: timedelta = settings.SARVEX_STALE_AFTER
    return _recovery_event(
        operation, due_in=timedelta(0) if is_queued else stale_after + WHOLE_SECONDS
    )


def _recovery_event(operation: Operation, *, due_in: timedelta, sequence: int = 0) -> OutboxEvent:
    return _event(
        ORDER_INTENT,
        merchant=operation.merchant_id,
        subject=operation.id,
        sequence=sequence,
        payload=lambda: {
            "operation_id": operation.id,
            "checkout_session_id": operation.checkout_id,
        },
        due_in=due_in,
        traceparent=operation.traceparent,
    )


def payment_check(operation: Operation, *, due_in: timedelta = timedelta(0)) -> OutboxEvent:
    """Return an event that makes the recovery subscriber sync the payment from the provider.

    Use it when money may have moved outside Sarvex unnoticed: for example, after a charge was found
    late, a refund was declined or a provider event was skipped.
    """
    return _recovery_event(operation, due_in=due_in, sequence=_next_sequence(operation))


def _next_sequence(operation: Operation) -> int:
    """Return the next event number of a locked operation, counting events not yet written."""
    events = OutboxEvent.objects.filter(subject=operation.id)
    stored: int = events.aggregate(last=Max("sequence"))["last"] or 0
    issued: int = vars(operation).get("_event_sequence", 0)
    sequence = vars(operation)["_event_sequence"] = max(stored, issued) + 1
    return sequence


def _order_payload(order: Order, rendered: dict[str, Any] | None = None) -> dict[str, Any]:
    """Return the order with the warnings that are only for its merchant."""
    holds = holds_document(shipping_holds(order))
    document = (rendered or order_document(order, holds=[])) | {"shipping_holds": holds}
    if order.fraud_warning:
        document["fraud_warning"] = order.fraud_warning
    if order.charged_twice:
        document["status_detail"] = StatusFlag.CHARGED_TWICE
    return document


def order_event(
    topic: str, order: Order, *, document: dict[str, Any] | None = None, traceparent: str
) -> OutboxEvent:
    """Return the event for a new or changed order. Increment `order.event_sequence` first.

    Pass its `order_document` if that is already rendered, and the order will not change again.
    """
    return _sequenced_event(topic, order, lambda: _order_payload(order, document), traceparent)


def order_updated(order: Order, *, origin: Origin) -> Rows:
    """Return a changed, locked order and its event."""
    order.updated_at = origin.now
    return [order, update_event(order, traceparent=origin.traceparent)]


def update_event(order: Order, *, traceparent: str) -> OutboxEvent:
    """Return the event for a locked order's unsaved changes: the same one until it is written."""
    event: OutboxEvent | None = vars(order).get("_update_event")
    if event is None or not event._state.adding:
        order.event_sequence += 1
        event = order_event(ORDER_UPDATED, order, traceparent=traceparent)
        vars(order)["_update_event"] = event
    return event


def refund_event(operation: Operation, order: Order) -> OutboxEvent:
    """Return the event for a settled or reversed refund, numbered in its order's sequence."""
    return _sequenced_event(
        REFUND_UPDATED,
        order,
        lambda: operation_document(operation, for_merchant=True, order=_order_payload(order)),
        operation.traceparent,
    )


def external_event(movement: ExternalMovement, order: Order, *, traceparent: str) -> OutboxEvent:
    """Return the event for an external refund or dispute, numbered in its order's sequence."""
    return _sequenced_event(
        REFUND_UPDATED,
        order,
        lambda: ExternalMovementWithOrderDocument.of(movement, order=_order_payload(order)),
        traceparent,
    )


def request_event(order: Order, document: dict[str, Any], *, traceparent: str) -> OutboxEvent:
    """Return the event for a buyer's request. Write the locked order with it, for its sequence."""
    order.event_sequence += 1
    return _sequenced_event(ORDER_REQUEST_UPDATED, order, lambda: document, traceparent)


def resource_event(
    topic: str,
    resource: Mandate | Card | Beneficiary | Payout,
    document: Callable[[], dict[str, Any]],
    *,
    traceparent: str = "",
) -> OutboxEvent:
    """Return the event for a new or locked resource.

    This increments the resource's `event_sequence`, so write the resource with the event.
    """
    resource.event_sequence += 1
    return _sequenced_event(topic, resource, document, traceparent)


def operation_indeterminate(operation: Operation) -> OutboxEvent:
    """Return the event for an operation whose outcome is unknown and is being looked up."""
    return _operation_event(OPERATION_INDETERMINATE, operation)


def operation_updated(operation: Operation) -> OutboxEvent:
    """Return the event for an operation that became pending or ended.

    Use it for outcomes that no order or refund event reports.
    """
    return _operation_event(OPERATION_UPDATED, operation)


def _operation_event(topic: str, operation: Operation) -> OutboxEvent:
    return _event(
        topic,
        merchant=operation.merchant_id,
        subject=operation.id,
        sequence=_next_sequence(operation),
        payload=lambda: operation_document(operation, for_merchant=True),
        traceparent=operation.traceparent,
    )
