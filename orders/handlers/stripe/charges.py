"""Create a charge, and cancel one that was handed off to the buyer."""

from __future__ import annotations

from dataclasses import replace
from hashlib import sha256
from typing import Any
from uuid import uuid4

import stripe

from orders.base.bank_methods import BANK_METHODS
from orders.handlers.base import KEY_SPENT, ChargeRequest, Outcome, Result
from orders.handlers.connections import send_deadline
from orders.handlers.look_up_request import LookUpRequest
from orders.handlers.stripe.challenges import is_provisional
from orders.handlers.stripe.charge_params import CARD_TOKEN, intent_params, token_id
from orders.handlers.stripe.documents import (
    PAYABLE,
    WRONG_PAYMENT,
    charge_outcome,
    hand_off_outcome,
    id_of,
    nested,
    operation_of,
    wrong_object,
)
from orders.handlers.stripe.errors import body_of, query, sending
from orders.handlers.stripe.look_ups import read_intent
from orders.handlers.stripe.rejections import (
    bank_rejection,
    charge_rejection,
    saved_charge_rejection,
    unusable,
)

MAX_TOKEN_KEYS = 5


def create_payment(client: stripe.StripeClient, request: ChargeRequest) -> Outcome:
    """Create and confirm a PaymentIntent, after exchanging a card token for a payment method."""
    token = token_id(request.token)
    if not token:
        return unusable("The wallet token is not a Stripe gateway token: it has no `tok_` id.")
    operation = request.metadata.get("sarvex_operation", "")
    read = hand_off_outcome if request.return_url else charge_outcome
    classify = saved_charge_rejection if request.is_saved_method else charge_rejection
    if request.method in BANK_METHODS:
        classify = bank_rejection
    with send_deadline(request.begin_within):
        if token.startswith(CARD_TOKEN):
            exchange = _create_payment_method(client, request, token)
            if exchange.result is not Result.SUCCEEDED:
                return exchange
            token = exchange.reference
        params = intent_params(request, token)
        with sending(classify) as attempt:
            # A raw request: building the SDK's objects would cost more than the rest of the call.
            intent: Any = client.raw_request("post", "/v1/payment_intents", **params).data
            is_ours = operation_of(intent) == operation
            attempt.outcome = read(intent) if is_ours else wrong_object(WRONG_PAYMENT)
    rejected_intent = nested(body_of(attempt.error), "payment_intent") if attempt.error else {}
    if rejected_intent and operation_of(rejected_intent) != operation:
        return wrong_object(WRONG_PAYMENT)
    if request.needs_challenge and attempt.outcome.needs_cancel:  # the buyer is waiting on the page
        ended = query(lambda: _cancel(client, attempt.outcome.reference, operation))
        if ended.result is Result.DECLINED:
            return ended
    return attempt.outcome


def _create_payment_method(
    client: stripe.StripeClient, request: ChargeRequest, token: str
) -> Outcome:
    """Exchange a card token; a success has the payment method's id as its `reference`.

    Every retry must get the same payment method, so the keys are a fixed sequence in which only
    a key with a stored server error is skipped. A handler key has a colon or is all hexadecimal,
    and these keys are neither.
    """
    digest = sha256(f"{request.handler_key} {token}".encode()).hexdigest()
    for number in range(MAX_TOKEN_KEYS):
        with sending(charge_rejection) as attempt:
            response = client.raw_request(
                "post",
                "/v1/payment_methods",
                idempotency_key=f"sarvex-payment-method-{digest}-{number}",
                type="card",
                card={"token": token},
            )
            if (reference := id_of(response.data)).startswith("pm_"):
                return Outcome(result=Result.SUCCEEDED, reference=reference)
        if attempt.outcome.code != KEY_SPENT:
            break
    if attempt.outcome.result is not Result.UNKNOWN:
        return attempt.outcome
    return Outcome(
        result=Result.NOT_SENT,
        code="token_exchange_failed",
        message="Stripe returned no payment method for the token, so the charge was not sent.",
        response=attempt.outcome.response,
    )


def cancel_charge(client: stripe.StripeClient, request: LookUpRequest) -> Outcome:
    """Cancel an unpaid PaymentIntent, and return the charge's outcome."""
    return query(lambda: _cancel(client, request.reference, request.operation_id))


def _cancel(client: stripe.StripeClient, reference: str, operation_id: str) -> Outcome:
    # Read first: cancelling would also release an authorisation that the buyer has just completed,
    # and it clears the decline reason.
    before, _ = read_intent(client, reference, expand=["latest_charge"])
    if operation_of(before) not in ("", operation_id):
        return wrong_object(f"{reference} belongs to another payment.")
    if not _is_unpaid(before):
        return charge_outcome(before)
    intent: dict[str, Any] = {}
    with sending() as attempt:
        intent = client.v1.payment_intents.cancel(
            reference,
            params={"cancellation_reason": "abandoned"},
            # Cancelling twice is harmless, while a fixed key would replay a stored error.
            options={"idempotency_key": f"sarvex-cancel-{uuid4()}"},
        ).to_dict()
    if (id_of(intent), intent.get("status")) != (reference, "canceled"):
        intent, _ = read_intent(client, reference, expand=["latest_charge"])
    if _is_unpaid(intent):
        return replace(
            hand_off_outcome(intent),
            code="cancel_failed",
            message=f"The payment could not be canceled. {attempt.outcome.message}".strip(),
            waiting_for="",
            action_url="",
        )
    if is_provisional(before):
        intent["latest_charge"] = before.get("latest_charge")  # a cancellation has only its id
    error = intent.get("last_payment_error") or before.get("last_payment_error")
    return charge_outcome({**intent, "last_payment_error": error})


def _is_unpaid(intent: dict[str, Any]) -> bool:
    return intent.get("status") in PAYABLE or is_provisional(intent)
