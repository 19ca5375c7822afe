"""Map Stripe objects to outcomes. Pure functions."""

from __future__ import annotations

import re
from dataclasses import replace
from datetime import datetime
from typing import Any

from audit.masking import MASKED, mask
from orders.handlers.base import (
    ALREADY_CAPTURED,
    BUYER,
    CHALLENGE_MISSING,
    INSUFFICIENT_FUNDS,
    KEY_TAKEN,
    NOT_CONFIRMED,
    OTHER_PAYMENT,
    PROVIDER,
    Outcome,
    Result,
)
from orders.handlers.stripe.challenges import (
    is_provisional,
    lacks_challenge,
    was_canceled_unchallenged,
    was_challenged,
)

CHARGE_IDS, REFUND_IDS = ("pi_",), ("re_", "pyr_")
WRONG_PAYMENT = "Stripe's response is about a different payment."
NOT_CHALLENGED = (
    "The bank reported no confirmation, so the payment was cancelled. The assistant's spending"
    " rules need it for this purchase. Try another card, or pay another way."
)
UNCONFIRMED = frozenset({"requires_payment_method", "requires_confirmation"})
# Statuses in which anyone with the intent's client secret can still pay it.
PAYABLE = UNCONFIRMED | {"requires_action"}
PRIVATE_ID = re.compile(r"\b(cus_|acct_|spt_)\w+")
MAX_TIMESTAMP = 2**33  # the year 2242
# Expandable fields, which hold either an id or an object.
EXPANDABLE_FIELDS = frozenset({"payment_intent", "latest_charge"})
SARVEX_ID = re.compile(r"[0-9A-Za-z_-]{1,64}")
# The fields that Sarvex stores. They exclude card data, cardholder data and free text.
STORED_FIELDS = (
    "id",
    "object",
    "status",
    "amount",
    "amount_received",
    "amount_capturable",
    "currency",
    "payment_intent",
    "latest_charge",
    "reason",
    "failure_reason",
    "cancellation_reason",
)


def nested(value: Any, name: str) -> dict[str, Any]:
    """Return a nested object, or {} if it is missing or has another type."""
    inner = value.get(name) if isinstance(value, dict) else None
    return inner if isinstance(inner, dict) else {}


def optional_text(value: Any) -> str | None:
    """Return an optional string field, or None if it has another type."""
    return value if isinstance(value, str) else None


def optional_timestamp(value: Any) -> int | None:
    """Return an optional Unix time, or None if it is not a plausible one."""
    return value if type(value) is int and 0 < value < MAX_TIMESTAMP else None


def error_message(error: dict[str, Any]) -> str:
    """Return an error's message without secrets or customer ids: agents see it."""
    return PRIVATE_ID.sub(
        rf"\1{MASKED}", mask(str(error.get("message") or "Stripe rejected the request."))
    )


def id_of(value: Any) -> str:
    """Return the id in an expandable field, whether or not it is expanded."""
    return str((value.get("id") if isinstance(value, dict) else value) or "")


def operation_of(document: dict[str, Any]) -> str:
    """Return the operation id in an object's metadata, or "" if it has none."""
    metadata = document.get("metadata")
    return str(metadata.get("sarvex_operation") or "") if isinstance(metadata, dict) else ""


def metadata_value(document: dict[str, Any], name: str) -> str:
    """Return the metadata value `sarvex_<name>`, or "" if it is not a well-formed Sarvex id."""
    value = str(nested(document, "metadata").get(f"sarvex_{name}") or "")
    return value if SARVEX_ID.fullmatch(value) else ""


def request_digest_of(document: dict[str, Any]) -> str:
    """Return the request digits in an object's metadata.

    Older charges lack `sarvex_request`, but their order id ends with the same digits.
    """
    return metadata_value(document, "request") or metadata_value(document, "order")[-16:]


def is_made_by(document: dict[str, Any], operation_id: str) -> bool:
    return bool(operation_id) and operation_of(document) == operation_id


def is_made_for(document: dict[str, Any], request_digest: str) -> bool:
    """Whether any Sarvex operation created the object for this request."""
    is_known = bool(request_digest and operation_of(document))
    return is_known and request_digest_of(document) == request_digest


def wrong_object(message: str) -> Outcome:
    """Return an unknown outcome for a response about the wrong object.

    The object's id is omitted, so that a later look-up searches by operation id.
    """
    return Outcome(result=Result.UNKNOWN, code=OTHER_PAYMENT, message=message)


def payment_method_of(details: dict[str, Any]) -> dict[str, Any]:
    """Return the payment method fields that Sarvex stores, or {} if the type is missing.

    `details` is a PaymentMethod or a charge's `payment_method_details`, which have the same shape.
    """
    kind = details.get("type")
    if not isinstance(kind, str):
        return {}
    card = nested(details, kind)
    capture_before = optional_timestamp(card.get("capture_before"))
    return {
        "type": kind,
        "brand": optional_text(card.get("brand")),
        # Link presents a bank account as a card of its own brand, with made-up digits.
        "last4": None if card.get("brand") == "link" else optional_text(card.get("last4")),
        "wallet": optional_text(nested(card, "wallet").get("type")),
        # The authorisation's expiry, in Unix time.
        **({"capture_before": capture_before} if capture_before else {}),
    }


def charged_method_of(intent: dict[str, Any]) -> dict[str, Any]:
    """Return the payment method of an intent's expanded `latest_charge`."""
    return payment_method_of(nested(nested(intent, "latest_charge"), "payment_method_details"))


def charge_outcome(intent: dict[str, Any]) -> Outcome:
    """Map a PaymentIntent to the outcome of its charge.

    The payment method is included only if `latest_charge` is expanded.
    """
    status = intent.get("status")
    facts = {**outcome_fields(intent), "payment_method": charged_method_of(intent)}
    if isinstance(intent.get("livemode"), bool):
        facts["livemode"] = intent["livemode"]
    facts["was_challenged"] = was_challenged(intent)
    facts["under_review"] = bool(intent.get("review"))
    if status == "succeeded":
        captured = int(intent.get("amount_received") or 0)
        return Outcome(result=Result.SUCCEEDED, captured_amount=captured, **facts)
    if is_provisional(intent):
        is_proven = not lacks_challenge(intent)
        facts |= {"needs_capture": is_proven, "needs_cancel": not is_proven}
        return Outcome(
            result=Result.UNKNOWN, code=f"intent_{status}", waiting_for=PROVIDER, **facts
        )
    if was_canceled_unchallenged(intent):
        return declined({"code": CHALLENGE_MISSING, "message": NOT_CHALLENGED}, facts)
    if status == "requires_capture":
        return Outcome(result=Result.SUCCEEDED, captured_amount=0, **facts)
    error = nested(intent, "last_payment_error")
    if error and status in {"canceled", "requires_payment_method"}:
        return declined(error, facts)
    if status == "canceled":
        return _canceled(intent)
    # The intent may still move money: it is `processing`, `requires_action` or unconfirmed, or has
    # an unrecognised status.
    return _undecided(intent)


def hand_off_outcome(intent: dict[str, Any]) -> Outcome:
    """Return the outcome of a charge that was sent with a return URL.

    There is no URL if an app asks the buyer: the bank's for BLIK, or the agent's for a shared
    payment token.
    """
    outcome = charge_outcome(intent)
    if intent.get("status") in UNCONFIRMED:
        return replace(outcome, result=Result.UNKNOWN, needs_cancel=True)
    if intent.get("status") != "requires_action":
        return outcome
    url = optional_text(nested(intent.get("next_action"), "redirect_to_url").get("url")) or ""
    return replace(
        outcome,
        waiting_for=BUYER,
        message="The buyer must authenticate the payment.",
        action_url=url if url.startswith(("https://", "http://")) else "",
    )


def capture_outcome(intent: dict[str, Any], amount: int | None = None) -> Outcome:
    """Return the outcome of capturing `amount` of a payment intent, by default all of it."""
    status = intent.get("status")
    captured = int(intent.get("amount_received") or 0)
    if status == "succeeded" and captured == (amount or intent.get("amount")):
        facts = {**outcome_fields(intent), "amount": captured}
        return Outcome(result=Result.SUCCEEDED, captured_amount=captured, **facts)
    if status == "succeeded":
        return _already_captured(intent, "A different amount has already been captured.")
    if status == "canceled":
        return authorization_gone(intent)
    return _undecided(intent)


def void_outcome(intent: dict[str, Any]) -> Outcome:
    status = intent.get("status")
    if status == "canceled":
        return Outcome(result=Result.SUCCEEDED, captured_amount=0, **outcome_fields(intent))
    if status == "succeeded":
        return _already_captured(
            intent, "The payment has already been captured. Refund it instead."
        )
    # If the intent is processing, that is a charge or a capture and not this void.
    return replace(_undecided(intent), waiting_for="")


def _already_captured(intent: dict[str, Any], message: str) -> Outcome:
    return Outcome(
        result=Result.DECLINED,
        code=ALREADY_CAPTURED,
        decline_code=ALREADY_CAPTURED,
        captured_amount=int(intent.get("amount_received") or 0),
        message=message,
        **outcome_fields(intent),
    )


def trace_reference_of(refund: dict[str, Any]) -> str:
    """Return the refund's reference at the buyer's bank. Stripe can take a week to provide it."""
    details = nested(refund, "destination_details")
    return optional_text(nested(details, str(details.get("type", "card"))).get("reference")) or ""


def refund_outcome(refund: dict[str, Any]) -> Outcome:
    status = refund.get("status")
    if status == "succeeded":
        return Outcome(
            result=Result.SUCCEEDED,
            captured_amount=0,
            trace_reference=trace_reference_of(refund),
            **outcome_fields(refund),
        )
    if status in {"failed", "canceled"}:
        reason = str(refund.get("failure_reason") or f"refund_{status}")
        return Outcome(
            result=Result.DECLINED,
            code=reason,
            decline_code=reason,
            message=f"The refund {'failed' if status == 'failed' else 'was canceled'} at Stripe.",
            **outcome_fields(refund),
        )
    if status in {"pending", "requires_action"}:
        pending_reason = optional_text(refund.get("pending_reason")) or ""
        return Outcome(
            result=Result.UNKNOWN,
            code="refund_pending",
            waiting_for=PROVIDER,
            pending_reason=pending_reason,
            message="The refund is pending until the Stripe balance covers it."
            if pending_reason == INSUFFICIENT_FUNDS
            else "The refund is pending until the bank confirms it.",
            **outcome_fields(refund),
        )
    return Outcome(result=Result.UNKNOWN, code=f"refund_{status}", **outcome_fields(refund))


def authorization_gone(intent: dict[str, Any], *, decline_code: str = "") -> Outcome:
    """Return a decline for an authorisation that was released before capture."""
    reason = decline_code or str(intent.get("cancellation_reason") or "payment_intent_canceled")
    return Outcome(
        result=Result.DECLINED,
        code="authorization_gone",
        decline_code=reason,
        message="The authorisation expired or was released, so it cannot be captured.",
        **outcome_fields(intent),
    )


def _canceled(intent: dict[str, Any]) -> Outcome:
    """Return a decline for an intent that was abandoned or voided without a card error."""
    return Outcome(
        result=Result.DECLINED,
        code="payment_canceled",
        decline_code=str(intent.get("cancellation_reason") or "payment_canceled"),
        message="The payment was canceled before it was captured.",
        **outcome_fields(intent),
    )


def never_confirmed(intent: dict[str, Any]) -> Outcome:
    """Return a decline for an intent that Stripe created but failed to confirm."""
    return Outcome(
        result=Result.DECLINED,
        code=NOT_CONFIRMED,
        decline_code=NOT_CONFIRMED,
        message="Stripe created the payment but failed before attempting it. Nothing was charged.",
        **outcome_fields(intent),
    )


def absent(movement: str, *, at: datetime | None = None) -> Outcome:
    """Return the outcome of a look-up that found nothing. `at` is by Stripe's clock."""
    message = f"Stripe has no record of {movement}."
    return Outcome(result=Result.NOT_SENT, code="absent", message=message, absent_at=at)


def other_operation_outcome(movement: str) -> Outcome:
    """Return an unknown outcome for a request already sent under another operation id."""
    message = f"Stripe has {movement} for the same request under a different operation id."
    return Outcome(result=Result.UNKNOWN, code=KEY_TAKEN, message=message)


def declined(error: dict[str, Any], facts: dict[str, Any]) -> Outcome:
    """Build a decline from a Stripe error object."""
    code = str(error.get("code") or error.get("type") or "card_declined")
    payment_method = payment_method_of(nested(error, "payment_method"))
    return Outcome(
        result=Result.DECLINED,
        code=code,
        decline_code=str(error.get("decline_code") or code),
        message=error_message(error),
        requires_action=code == "authentication_required",
        forbids_retry=error.get("advice_code") == "do_not_try_again",
        **{**facts, "payment_method": payment_method or facts.get("payment_method", {})},
    )


def _undecided(intent: dict[str, Any]) -> Outcome:
    code = f"intent_{intent.get('status')}"
    waiting_for = PROVIDER if intent.get("status") == "processing" else ""
    return Outcome(
        result=Result.UNKNOWN, code=code, waiting_for=waiting_for, **outcome_fields(intent)
    )


def outcome_fields(document: dict[str, Any]) -> dict[str, Any]:
    """Return an object's `Outcome` fields. `response` contains only allow-listed fields."""
    response = {name: document[name] for name in STORED_FIELDS if document.get(name) is not None}
    for name in EXPANDABLE_FIELDS & response.keys():
        if isinstance(response[name], dict):
            response[name] = str(response[name].get("id") or "")
    return {
        "reference": str(document.get("id") or ""),
        "amount": document.get("amount"),
        "currency": str(document.get("currency") or ""),
        "response": response,
    }
