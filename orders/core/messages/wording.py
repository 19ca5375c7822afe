"""Display text for stored codes and states."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any

from idempotency.models import OutboxEvent
from orders.base.geography import addresses
from orders.base.geography.addresses import POSTAL_FIELDS
from orders.base.operation_types import ACTION_LABELS
from orders.core.events import FOR_MERCHANTS
from orders.currencies import format_amount
from orders.handlers.registry import label_of
from orders.models import Operation, WebhookDelivery

OUTCOMES = {
    "fresh": "The first request with its key.",
    "sent_again": "The earlier attempt had no effect, so it was sent once more.",
    "taken_up": "The provider had completed the earlier attempt; nothing was sent again.",
    "replayed": "A retry that got the same response. Nothing was done again.",
    "waited": "A concurrent retry that waited for the first request's response.",
    "mismatch": "Rejected: a different request had used its key.",
    "in_progress": "The first request was still in progress, so it was told to retry later.",
    "indeterminate": "The outcome of the first one was not known yet; nothing was sent again.",
}
ROUTES = {
    **{f"{name}_order": labels.request for name, labels in ACTION_LABELS.items()},
    "create_checkout": "Opening the checkout",
    "cancel_checkout": "Cancelling the checkout",
    "complete_checkout": ACTION_LABELS["charge"].request,
    "cancel_operation": "Cancelling an operation",
    "end_authentication": "Cancelling a payment",
    "resolve_operation": "Resolving an operation manually",
    "create_request": "Asking to cancel, return or change the address",
    "approve_return": "Approving a return",
    "decline_request": "Declining the buyer's request",
    "send_receipt": "Sending a receipt",
}
OPERATION_NAMES = {
    "onboarding": "beneficiary account creation",
    "card_issue": "card creation",
    "activate": "card activation",
    "freeze": "card freeze",
    "unfreeze": "card unfreeze",
    "close": "card closure",
    "card_spend": "card payment",
}
# Stored statuses that do not read as English once their underscores are replaced.
STATUS_LABELS = {
    "indeterminate": "outcome unknown",
    "submitting": "being sent",
    "completing": "being paid",
    "contradicted": "unexpected transaction",
    "contradiction_ended": "unexpected transaction returned",
    "contradicted_again": "unexpected transaction not returned",
    "parked": "failed",
    "answered": "responded",
    "refused": "rejected",
}


def provider_name(handler: str) -> str:
    return label_of(handler)


def status_label(status: str) -> str:
    """Return a stored status in lower case, as pages show it."""
    return STATUS_LABELS.get(status, status.replace("_", " "))


def operation_name(operation: Operation) -> str:
    """Return a name such as "payout of 5.00 USD" or "card freeze"."""
    name = OPERATION_NAMES.get(operation.type, operation.type)
    amount = format_amount(operation.amount, operation.currency)
    return f"{name} of {amount}" if operation.amount else name


def address_lines(address: Mapping[str, Any] | None) -> list[str]:
    """Return an address in its country's layout, followed by its phone number."""
    others = [value for name, value in (address or {}).items() if name not in POSTAL_FIELDS]
    return [*addresses.address_lines(address), *filter(None, others)]


def outcome(code: str) -> str:
    """Describe the outcome of a logged request."""
    if code.startswith("refused:"):
        return f"Rejected ({code.removeprefix('refused:')}): nothing was started."
    return OUTCOMES.get(code, code)


def outcomes(code: str) -> str:
    """Describe an outcome that several requests share."""
    sentence = outcome(code)
    return f"Each of them: {sentence[0].lower()}{sentence[1:]}"


def route(name: str) -> str:
    """Return the label for a request's route."""
    return ROUTES.get(name, name.replace("_", " ").capitalize())


def delivery(event: OutboxEvent) -> str:
    """Describe an outbox event's delivery status."""
    if event.delivered_at is not None:
        is_public = event.topic in FOR_MERCHANTS
        return "Added to the merchant's events." if is_public else "Delivered."
    if event.parked_at is not None:
        return f"Failed after {event.attempts} attempts: {event.last_error}"
    if event.attempts:
        return f"Tried {event.attempts} times, and will be tried again."
    return "Queued for delivery."


def webhooks(statuses: Sequence[str]) -> str:
    """Describe how many of a merchant's endpoints have received an event."""
    delivered = statuses.count(WebhookDelivery.Status.DELIVERED)
    return f"Delivered to {delivered} of {len(statuses)} webhook endpoints."
