"""Capture, void and refund. Each sends one request under the given idempotency key.

A state conflict, such as "already captured", can result from an earlier attempt or from an external
change. So Sarvex checks the payment before reporting a decline. That check moves no money, so the
submission deadline does not apply to it.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any

import stripe

from orders.handlers.base import ModificationRequest, Outcome, Result, misconfigured
from orders.handlers.connections import send_deadline
from orders.handlers.stripe.documents import (
    WRONG_PAYMENT,
    authorization_gone,
    capture_outcome,
    id_of,
    is_made_by,
    metadata_value,
    nested,
    operation_of,
    refund_outcome,
    void_outcome,
    wrong_object,
)
from orders.handlers.stripe.errors import (
    Attempt,
    body_of,
    query,
    sending,
)
from orders.handlers.stripe.look_ups import read_intent, refunds_of

# Terminal PaymentIntent statuses, which are reliable even in a replayed response.
FINAL_STATUSES = frozenset({"succeeded", "canceled"})
# Error codes for a state conflict.
STATE_CONFLICT_CODES = frozenset(
    {"payment_intent_unexpected_state", "charge_already_captured", "capture_unauthorized_payment"}
)
EXPIRED = frozenset({"charge_expired_for_capture", "capture_charge_authorization_expired"})


def capture(client: stripe.StripeClient, request: ModificationRequest) -> Outcome:
    """Capture part or all of a PaymentIntent; Stripe releases the rest.

    No metadata is sent, because it would overwrite the metadata that charge look-ups rely on.
    """
    to_outcome = partial(capture_outcome, amount=request.amount)
    with send_deadline(request.begin_within), sending() as attempt:
        response = client.v1.payment_intents.capture(
            request.payment,
            params={"amount_to_capture": request.amount},
            options={"idempotency_key": request.handler_key},
        )
        attempt.outcome = _intent_outcome(request, response.to_dict(), to_outcome)
    return _check_rejection(client, request, attempt, to_outcome)


def void(client: stripe.StripeClient, request: ModificationRequest) -> Outcome:
    """Cancel a PaymentIntent, releasing its authorisation."""
    with send_deadline(request.begin_within), sending() as attempt:
        response = client.v1.payment_intents.cancel(
            request.payment, options={"idempotency_key": request.handler_key}
        )
        attempt.outcome = _intent_outcome(request, response.to_dict(), void_outcome)
    return _check_rejection(client, request, attempt, void_outcome)


def refund(client: stripe.StripeClient, request: ModificationRequest) -> Outcome:
    """Refund part or all of a PaymentIntent."""
    params: stripe.params.RefundCreateParams = {
        "payment_intent": request.payment,
        "amount": request.amount,
        "metadata": request.metadata,
    }
    if request.reason:
        params["reason"] = request.reason
    with send_deadline(request.begin_within), sending() as attempt:
        options: stripe.RequestOptions = {"idempotency_key": request.handler_key}
        response = client.v1.refunds.create(params=params, options=options).to_dict()
        is_same_payment = id_of(response.get("payment_intent")) == request.payment
        is_same_operation = operation_of(response) == request.metadata.get("sarvex_operation", "")
        is_ours = is_same_payment and is_same_operation
        attempt.outcome = refund_outcome(response) if is_ours else wrong_object(WRONG_PAYMENT)
    return _check_refund(client, request, attempt.outcome) if attempt.error else attempt.outcome


def _intent_outcome(
    request: ModificationRequest,
    intent: dict[str, Any],
    to_outcome: Callable[[dict[str, Any]], Outcome],
) -> Outcome:
    """Map the intent to an outcome, after checking that it is the requested payment."""
    return to_outcome(intent) if id_of(intent) == request.payment else wrong_object(WRONG_PAYMENT)


def _check_refund(
    client: stripe.StripeClient, request: ModificationRequest, decline: Outcome
) -> Outcome:
    """Return the outcome of an earlier attempt's refund if one exists, or else the decline.

    If a database restore lost that attempt, its refund has a different operation id but the same
    request digits.
    """
    operation = request.metadata.get("sarvex_operation", "")
    digits = request.metadata.get("sarvex_request", "")

    def fetch_outcome() -> Outcome:
        refunds = refunds_of(client, request.payment)
        matches = [refund for refund in refunds if is_made_by(refund, operation)]
        matches += [
            refund for refund in refunds if digits and metadata_value(refund, "request") == digits
        ]
        return refund_outcome(matches[0]) if matches else decline

    return _unknown_payment(request) if decline.code == "resource_missing" else query(fetch_outcome)


def _unknown_payment(request: ModificationRequest) -> Outcome:
    """Report a missing payment as a misconfiguration, not a decline.

    Stripe created the payment, so the merchant's key must now belong to a different account.
    """
    return misconfigured(
        f"Stripe cannot find {request.payment}: the merchant's key belongs to another account."
    )


def _check_rejection(
    client: stripe.StripeClient,
    request: ModificationRequest,
    attempt: Attempt,
    to_outcome: Callable[[dict[str, Any]], Outcome],
) -> Outcome:
    """Return the attempt's outcome, checking a rejection against the payment's current state."""
    error = attempt.error
    if error is None:
        return attempt.outcome
    error_body = body_of(error)
    code = str(error_body.get("code") or "")
    if code == "resource_missing":
        return _unknown_payment(request)
    intent = nested(error_body, "payment_intent")
    if intent.get("status") in FINAL_STATUSES and id_of(intent) == request.payment:
        return to_outcome(intent)

    def fetch_outcome() -> Outcome:
        current_intent, _ = read_intent(client, request.payment)
        if current_intent.get("status") in FINAL_STATUSES:
            return to_outcome(current_intent)
        if code in EXPIRED:
            # The authorisation has expired, but Stripe has not cancelled the intent yet.
            return authorization_gone(current_intent, decline_code=code)
        if code in STATE_CONFLICT_CODES:
            return Outcome(
                result=Result.UNKNOWN,
                reference=request.payment,
                code=f"intent_{current_intent.get('status')}",
                message="Stripe reported a state conflict, but the payment has changed since.",
            )
        return attempt.outcome

    return query(fetch_outcome)
