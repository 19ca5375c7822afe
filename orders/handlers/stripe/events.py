"""Verify and parse Stripe webhook events."""

from __future__ import annotations

import json
from datetime import datetime
from hashlib import sha256
from typing import Any

import stripe

from orders.handlers.base import ForgedEvent, ProviderEventData
from orders.handlers.stripe.documents import (
    charge_outcome,
    id_of,
    metadata_value,
    nested,
    operation_of,
    outcome_fields,
)

# Type prefixes of refund and dispute events.
REVERSALS = ("refund.", "charge.refund", "charge.dispute.")
REFUND_STATUSES = {
    "pending": "pending",
    "requires_action": "pending",
    "succeeded": "succeeded",
    "failed": "failed",
    "canceled": "failed",
}
DISPUTE_STATUSES = {
    "warning_needs_response": "inquiry",
    "warning_under_review": "inquiry",
    # An inquiry that closes without a chargeback withdraws no funds.
    "warning_closed": "won",
    "needs_response": "open",
    "under_review": "open",
    "appeal_needs_response": "open",
    "appeal_under_review": "open",
    "won": "won",
    "lost": "lost",
}
FRAUD_SIGNALS = {
    "review.opened": "review",
    "review.closed": "review_closed",
    "radar.early_fraud_warning.created": "early_fraud_warning",
    "radar.early_fraud_warning.updated": "early_fraud_warning",
}
# The `resource` of events that are not about a payment, by the start of their type.
RESOURCES = {
    "issuing_card.": "card",
    "issuing_authorization.created": "card_authorization",
    "issuing_authorization.updated": "card_authorization",
    "issuing_transaction.": "card_transaction",
    "transfer.": "payout",
    "account.updated": "beneficiary",
}
THIN_EVENT = (
    "This is a thin event, and Sarvex needs snapshot events."
    " Create a Stripe event destination with the payload style Snapshot."
)
TOLERANCE = 300  # maximum signature age or clock skew in seconds; Stripe's default


def read_event(raw: bytes, signature: str, secret: str, *, now: datetime) -> ProviderEventData:
    """Verify an event and read it. Raises `ForgedEvent`."""
    return _event_data(verified(raw, signature, secret, now=now), raw)


def verified(raw: bytes, signature: str, secret: str, *, now: datetime) -> dict[str, Any]:
    """Verify the signature over the raw body, and return the parsed event.

    Raises:
        ForgedEvent: the signature does not match, or its timestamp is outside `TOLERANCE`.
    """
    if not signature:
        raise ForgedEvent("The event is not signed.", reason="no_signature")
    if not signature.isascii():  # the SDK can only compare ASCII
        raise ForgedEvent("The signature is malformed.", reason="wrong_signature")
    try:
        if not _is_signed(raw, signature, secret):
            raise ForgedEvent("The signature does not match the body.", reason="wrong_signature")
        event: dict[str, Any] = json.loads(raw)
        is_thin = event.get("object") == "v2.core.event"
    except (ValueError, AttributeError) as error:  # not a JSON object
        raise ForgedEvent("The event cannot be read.", reason="unreadable") from error
    _check_timestamp(signature, now=now)
    if is_thin:
        raise ForgedEvent(THIN_EVENT, reason="unreadable")
    return event


def _is_signed(raw: bytes, signature: str, secret: str) -> bool:
    """Drop the SDK's error, which can quote part of the secret, so that nothing chains to it."""
    try:
        # Skip the SDK's tolerance check, which uses its own clock and accepts future timestamps.
        stripe.WebhookSignature.verify_header(raw, signature, secret)
    except stripe.SignatureVerificationError:
        return False
    return True


def _check_timestamp(signature: str, *, now: datetime) -> None:
    signed_at = next(
        int(part.split("=")[1]) for part in signature.split(",") if part.startswith("t=")
    )
    if signed_at < now.timestamp() - TOLERANCE:
        raise ForgedEvent("The signature is too old.", reason="too_old")
    if signed_at > now.timestamp() + TOLERANCE:
        raise ForgedEvent("The signature's timestamp is in the future.", reason="from_the_future")


def _event_data(event: dict[str, Any], raw: bytes) -> ProviderEventData:
    stripe_object = nested(event.get("data"), "object")
    metadata = nested(stripe_object, "metadata")
    is_charge = str(event.get("type", "")).startswith("payment_intent.")
    return ProviderEventData(
        # Fall back to the body's hash, so that events without an id stay distinct.
        event_id=str(event.get("id") or sha256(raw).hexdigest()),
        type=str(event.get("type") or ""),
        reference=str(stripe_object.get("id") or ""),
        payment=payment_of(stripe_object),
        reverses=str(event.get("type", "")).startswith(REVERSALS),
        operation_id=operation_of(stripe_object),
        outcome=charge_outcome(stripe_object) if is_charge else None,
        evidence={
            "created": event.get("created"),
            "object": outcome_fields(stripe_object)["response"],
            "metadata": {
                name: value for name, value in metadata.items() if name.startswith("sarvex_")
            },
        },
        body_sha256=sha256(raw).hexdigest(),
        merchant_id=metadata_value(stripe_object, "merchant"),
        fraud_signal=FRAUD_SIGNALS.get(str(event.get("type")), ""),
        resource=_resource(str(event.get("type"))),
        reversal_status=_reversal_status(stripe_object),
    )


def _reversal_status(stripe_object: dict[str, Any]) -> str:
    kind, status = stripe_object.get("object"), str(stripe_object.get("status"))
    if kind == "dispute":
        return DISPUTE_STATUSES.get(status, "inquiry")
    return REFUND_STATUSES.get(status, "pending") if kind == "refund" else ""


def _resource(event_type: str) -> str:
    return next((name for start, name in RESOURCES.items() if event_type.startswith(start)), "")


def payment_of(stripe_object: dict[str, Any]) -> str:
    """Return the PaymentIntent id for an event's object, or "" if it has none."""
    if stripe_object.get("object") == "payment_intent":
        return id_of(stripe_object)
    return id_of(stripe_object.get("payment_intent"))
