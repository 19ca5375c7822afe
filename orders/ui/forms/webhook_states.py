"""Display labels for webhook event types, statuses and errors."""

from __future__ import annotations

from django.utils.html import format_html
from django.utils.safestring import SafeString

from orders.core.events import (
    BENEFICIARY_UPDATED,
    CARD_UPDATED,
    MANDATE_UPDATED,
    OPERATION_INDETERMINATE,
    OPERATION_UPDATED,
    ORDER_CREATED,
    ORDER_REQUEST_UPDATED,
    ORDER_UPDATED,
    PAYOUT_UPDATED,
    REFUND_UPDATED,
)
from orders.models import WebhookAttempt, WebhookDelivery, WebhookEndpoint
from orders.ui.states import State
from orders.ui.times import Clock

Reason, Status = WebhookEndpoint.DisabledReason, WebhookDelivery.Status

EVENT_TYPES = {
    ORDER_CREATED: "A new order",
    ORDER_UPDATED: "An order update, such as confirmed, shipped or refunded",
    REFUND_UPDATED: "A refund that succeeded or failed",
    OPERATION_INDETERMINATE: "A payment or refund whose outcome is not known yet",
    OPERATION_UPDATED: "A failed payment, capture or void, or a pending payment or refund",
    MANDATE_UPDATED: "A mandate that was created, changed, suspended, resumed or revoked",
    CARD_UPDATED: "A new card, or a change of its status",
    BENEFICIARY_UPDATED: "A new beneficiary, or a change of its status",
    PAYOUT_UPDATED: "A new payout, a change of its status, or returned money",
    ORDER_REQUEST_UPDATED: "A buyer's request to cancel or return, or its result",
}
DISABLED_REASONS = {
    Reason.GONE: "It returned 410 Gone.",
    Reason.FAILING: "Every delivery has failed for days, after ten attempts.",
    Reason.MERCHANT: "A member of the merchant's team disabled it.",
    Reason.STAFF: "Sarvex staff disabled it. Ask them why before you enable it.",
}
DISABLED_ADVICE = {
    Reason.GONE: (
        "If the URL is correct, make it return a 2xx status, then select Enable. If it"
        " has moved, create an endpoint for the new URL and delete this one."
    ),
    Reason.FAILING: "Check its responses below, correct the cause, then select Enable.",
    Reason.MERCHANT: "Select Enable to resume deliveries.",
    Reason.STAFF: "Select Enable once that is resolved.",
}

ENABLED = State("Enabled", "good", "check")
FAILING = State("Failing", "warn", "half")
DISABLED = State("Disabled", "bad", "cross")
DELETED = State("Deleted", "idle", "cross")
DELIVERY = {
    Status.DELIVERED: State("Delivered", "good", "check"),
    Status.PARKED: State("Failed", "bad", "cross"),
}
NOT_SENT = State("Not sent", "idle", "cross")
SKIPPED = State("No change", "idle", "check")
SENDING = State("Sending", "busy", "ring")
RETRYING = State("Retrying", "warn", "half")
HELD = State("Pending", "idle", "ring")


def endpoint_state(endpoint: WebhookEndpoint) -> State:
    """Return an endpoint's status badge."""
    if endpoint.deleted_at is not None:
        return DELETED
    if endpoint.disabled_at is not None:
        return DISABLED
    return FAILING if endpoint.failing_since is not None else ENABLED


def audience_of(endpoint: WebhookEndpoint) -> str:
    """Describe the platform that owns an endpoint. Empty for the merchant's own."""
    return f"{endpoint.actor} via {endpoint.platform}" if endpoint.platform else ""


def delivery_state(delivery: WebhookDelivery) -> State:
    """Return a delivery's status badge."""
    if delivery.was_skipped:
        return SKIPPED
    if delivery.status != Status.PENDING:
        return DELIVERY[Status(delivery.status)]
    if delivery.endpoint.deleted_at is not None:
        return NOT_SENT
    if is_being_sent(delivery):
        return SENDING
    is_tried = delivery.attempts and delivery.endpoint.disabled_at is None
    return RETRYING if is_tried else HELD


def is_being_sent(delivery: WebhookDelivery) -> bool:
    """Whether a response is expected within seconds.

    A failing endpoint receives one event at a time, and a disabled one receives none.
    """
    endpoint = delivery.endpoint
    is_next = not delivery.attempts and endpoint.failing_since is None
    is_sent = is_next or delivery.lease_until is not None
    return endpoint.is_open and is_sent and delivery.status == Status.PENDING


def response_of(attempt: WebhookAttempt) -> str:
    """Return the endpoint's response, or the reason that there was none."""
    return str(attempt.response_status) if attempt.response_status else attempt.error


def next_attempt_text(delivery: WebhookDelivery, clock: Clock) -> SafeString | str:
    """Return the time of the next attempt or its precondition. Empty for a finished delivery."""
    endpoint = delivery.endpoint
    is_finished = delivery.status != Status.PENDING or endpoint.deleted_at is not None
    if is_finished or is_being_sent(delivery):
        return ""
    if endpoint.disabled_at is not None:
        return "when the endpoint is enabled"
    if not delivery.attempts:
        return "when the endpoint works"
    return clock.brief(max(delivery.due_at, endpoint.rests_until or delivery.due_at))


def time_taken(attempt: WebhookAttempt) -> SafeString:
    """Return an attempt's response time."""
    return format_html('<span class="number">{} ms</span>', f"{attempt.duration_ms:,}")
