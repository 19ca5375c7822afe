"""Capture, void and refund. Each sends one request, under the key that it is given.

A refusal that speaks of how things stand ("captured already", "refunded already") may be about our
own request, repeated, or about somebody else's. So the object is read before the refusal is told;
reading moves nothing, and so knows no deadline.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any

import stripe

from orders.base.keywords import renamed
from orders.handlers.base import ModificationRequest, Outcome, Result
from orders.handlers.connections import begun_within
from orders.handlers.stripe.charges import charge  # noqa: F401 (a released import path)
from orders.handlers.stripe.documents import (
    ANSWERED_ANOTHER,
    authorization_gone,
    capture_outcome,
    id_of,
    is_made_by,
    member,
    of_another,
    operation_of,
    refund_outcome,
    sent_with,
    void_outcome,
)
from orders.handlers.stripe.errors import (
    Attempt,
    body_of,
    query,
    sending,
)
from orders.handlers.stripe.look_ups import read_intent, refunds_of
from orders.handlers.stripe.rejections import misconfigured

# Statuses of a payment intent that nothing follows, so that even an old answer tells them rightly.
ENDED = frozenset({"succeeded", "canceled"})
# Refusals which only say that the payment is not in the state that the request needs.
OF_STATE = frozenset(
    {"payment_intent_unexpected_state", "charge_already_captured", "capture_unauthorized_payment"}
)
EXPIRED = frozenset({"charge_expired_for_capture", "capture_charge_authorization_expired"})


@renamed(order="request")
def capture(client: stripe.StripeClient, request: ModificationRequest) -> Outcome:
    """Capture part or all of a PaymentIntent; Stripe releases the rest.

    No metadata goes with it: Stripe would put it over the intent's own, by which the charge that
    made the intent is found.
    """
    read = partial(capture_outcome, amount=request.amount)
    with begun_within(request.begin_within), sending() as attempt:
        response = client.v1.payment_intents.capture(
            request.payment,
            params={"amount_to_capture": request.amount},
            options={"idempotency_key": request.handler_key},
        )
        attempt.outcome = _read(request, response.to_dict(), read)
    return _by_its_state(client, request, attempt, read)


@renamed(order="request")
def void(client: stripe.StripeClient, request: ModificationRequest) -> Outcome:
    """Cancel a PaymentIntent, which releases what it holds."""
    with begun_within(request.begin_within), sending() as attempt:
        response = client.v1.payment_intents.cancel(
            request.payment, options={"idempotency_key": request.handler_key}
        )
        attempt.outcome = _read(request, response.to_dict(), void_outcome)
    return _by_its_state(client, request, attempt, void_outcome)


@renamed(order="request")
def refund(client: stripe.StripeClient, request: ModificationRequest) -> Outcome:
    """Refund a PaymentIntent in part or in whole."""
    params: stripe.params.RefundCreateParams = {
        "payment_intent": request.payment,
        "amount": request.amount,
        "metadata": request.metadata,
    }
    if request.reason:
        params["reason"] = request.reason
    with begun_within(request.begin_within), sending() as attempt:
        options: stripe.RequestOptions = {"idempotency_key": request.handler_key}
        response = client.v1.refunds.create(params=params, options=options).to_dict()
        is_of_payment = id_of(response.get("payment_intent")) == request.payment
        is_answer = operation_of(response) == request.metadata.get("sarvex_operation", "")
        is_ours = is_of_payment and is_answer
        attempt.outcome = refund_outcome(response) if is_ours else of_another(ANSWERED_ANOTHER)
    return _unless_made(client, request, attempt.outcome) if attempt.refusal else attempt.outcome


def _read(
    request: ModificationRequest, intent: dict[str, Any], read: Callable[[dict[str, Any]], Outcome]
) -> Outcome:
    """Return what an answer says, if it is about the payment that was asked about."""
    return read(intent) if id_of(intent) == request.payment else of_another(ANSWERED_ANOTHER)


def _unless_made(
    client: stripe.StripeClient, request: ModificationRequest, refusal: Outcome
) -> Outcome:
    """Tell a refusal, unless this very refund exists: then it is what its first try came to.

    Where the database has lost that try, the refund has another operation's name, and the digits of
    the same request.
    """
    operation = request.metadata.get("sarvex_operation", "")
    digits = request.metadata.get("sarvex_request", "")

    def ask() -> Outcome:
        refunds = refunds_of(client, request.payment)
        matches = [refund for refund in refunds if is_made_by(refund, operation)]
        matches += [
            refund for refund in refunds if digits and sent_with(refund, "request") == digits
        ]
        return refund_outcome(matches[0]) if matches else refusal

    return _unknown_payment(request) if refusal.code == "resource_missing" else query(ask)


def _unknown_payment(request: ModificationRequest) -> Outcome:
    """Return that nothing was done, as Stripe knows no payment that it has made before.

    That says nothing of the payment: the merchant's key opens another account than it was made at.
    """
    return misconfigured(
        f"Stripe cannot find {request.payment}: the merchant's key belongs to another account."
    )


def _by_its_state(
    client: stripe.StripeClient,
    request: ModificationRequest,
    attempt: Attempt,
    read: Callable[[dict[str, Any]], Outcome],
) -> Outcome:
    """Return the outcome; where Stripe refused it for the payment's state, by what that is now."""
    error = attempt.refusal
    if error is None:
        return attempt.outcome
    error_body = body_of(error)
    code = str(error_body.get("code") or "")
    if code == "resource_missing":
        return _unknown_payment(request)
    intent = member(error_body, "payment_intent")
    if intent.get("status") in ENDED and id_of(intent) == request.payment:
        return read(intent)

    def ask() -> Outcome:
        current_intent, _ = read_intent(client, request.payment)
        if current_intent.get("status") in ENDED:
            return read(current_intent)
        if code in EXPIRED:
            # Stripe has not yet cancelled the intent of a hold that is over.
            return authorization_gone(current_intent, decline_code=code)
        if code in OF_STATE:
            return Outcome(
                result=Result.UNKNOWN,
                reference=request.payment,
                code=f"intent_{current_intent.get('status')}",
                message="Stripe reported a state conflict, but the payment has changed since.",
            )
        return attempt.outcome

    return query(ask)
