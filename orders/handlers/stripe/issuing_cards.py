"""Create, change and find Issuing cards. Nothing here expands `number` or `cvc`."""

from __future__ import annotations

import re
from dataclasses import asdict, replace
from datetime import UTC, datetime
from typing import Any

import stripe

from orders.handlers.base import NO_SUCH_ID, Outcome, Result, misconfigured
from orders.handlers.connections import send_deadline
from orders.handlers.issuing import (
    CARD_CANCELED,
    CARD_REJECTED,
    CardRequest,
    CardState,
    CardUpdate,
    EphemeralKey,
    EphemeralKeyRejected,
    ProviderCard,
)
from orders.handlers.look_up_request import LookUpRequest
from orders.handlers.stripe import issuing_limits
from orders.handlers.stripe.documents import (
    absent,
    declined,
    error_message,
    is_made_by,
    wrong_object,
)
from orders.handlers.stripe.errors import body_of, is_rejection, query, sending
from orders.handlers.stripe.issuing_documents import card_of
from orders.handlers.stripe.lists import Listing, wrap_read_errors
from orders.handlers.stripe.rejections import SETUP_CODES, SETUP_MESSAGE
from orders.handlers.transport import response_date

NOT_ENABLED = re.compile(r"not (set up|enabled) (to use|for) Issuing", re.IGNORECASE)
ANOTHER_CARD = "Stripe's response is about a different card."


def create(client: stripe.StripeClient, request: CardRequest) -> Outcome:
    """Create an inactive virtual card."""
    params: Any = {
        "cardholder": request.cardholder,
        "currency": request.currency,
        "type": "virtual",
        "status": "inactive",
        "metadata": request.metadata,
    }
    if limits := issuing_limits.spending_limits(request.limits):
        params["spending_controls"] = {"spending_limits": limits}
    with send_deadline(request.begin_within), sending(_rejection) as attempt:
        options: stripe.RequestOptions = {"idempotency_key": request.handler_key}
        card = card_of(client.v1.issuing.cards.create(params, options).to_dict())
        is_ours = card.operation_id == request.metadata["sarvex_operation"]
        attempt.outcome = _succeeded(card) if is_ours else wrong_object(ANOTHER_CARD)
    return attempt.outcome


def update(client: stripe.StripeClient, request: CardUpdate) -> Outcome:
    """Set a card's status."""
    params: Any = {"status": request.state.value, "metadata": request.metadata}
    with send_deadline(request.begin_within), sending(_rejection) as attempt:
        options: stripe.RequestOptions = {"idempotency_key": request.handler_key}
        response: Any = client.v1.issuing.cards.update(request.reference, params, options)
        card = card_of(response.to_dict())
        is_ours = (card.reference, card.state) == (request.reference, request.state)
        is_replay = response.last_response.headers.get("Idempotent-Replayed") == "true"
        attempt.outcome = _succeeded(card) if is_ours else wrong_object(ANOTHER_CARD)
        if is_ours and is_replay:
            # The stored response predates any later change.
            attempt.outcome = query(lambda: _succeeded(_retrieve(client, request.reference)[0]))
    if attempt.error is None:
        return attempt.outcome
    if body_of(attempt.error).get("code") == "resource_missing":
        message = f"Stripe cannot find {request.reference} with the merchant's current key."
        return misconfigured(message)
    current = query(lambda: _if_canceled(_retrieve(client, request.reference)[0], request.state))
    return attempt.outcome if current.result is Result.UNKNOWN else current


def find(client: stripe.StripeClient, request: LookUpRequest, cardholder: str) -> Outcome:
    """Find the card that an operation created. Stripe's list has no filter for metadata."""

    def fetch_outcome() -> Outcome:
        if request.reference:
            card, _ = _retrieve(client, request.reference)
            is_ours = card.operation_id == request.operation_id
            return _succeeded(card) if is_ours else wrong_object(ANOTHER_CARD)
        listing = Listing(client, "/v1/issuing/cards", cardholder=cardholder)
        for listed in listing:
            if is_made_by(listed, request.operation_id):
                return _succeeded(card_of(listed))
        return absent("the card", at=listing.began_at)

    return _unless_missing(query(fetch_outcome), request.reference or cardholder)


def check(
    client: stripe.StripeClient, request: LookUpRequest, reference: str, state: CardState
) -> Outcome:
    """Find whether an update was applied.

    A matching status alone is no proof: the request could still arrive and undo a later one.
    """

    def fetch_outcome() -> Outcome:
        card, now = _retrieve(client, reference)
        if card.operation_id == request.operation_id:
            return _succeeded(card)
        if card.state == CardState.CANCELED:
            return _if_canceled(card, state)
        return absent("the change", at=now)

    return _unless_missing(query(fetch_outcome), reference)


def read(client: stripe.StripeClient, reference: str) -> ProviderCard:
    """Retrieve a card. Raises `ProviderUnreadable`."""
    with wrap_read_errors():
        return _retrieve(client, reference)[0]


def ephemeral_key(client: stripe.StripeClient, reference: str, nonce: str) -> EphemeralKey:
    """Exchange a nonce from Stripe.js. Raises `EphemeralKeyRejected` or `ProviderUnreadable`."""
    with wrap_read_errors():
        try:
            key = client.v1.ephemeral_keys.create({"issuing_card": reference, "nonce": nonce})
        except stripe.StripeError as error:
            if not is_rejection(error):
                raise
            message = error_message(body_of(error))
        else:
            expires_at = datetime.fromtimestamp(key.expires, UTC)
            return EphemeralKey(secret=key["secret"], expires_at=expires_at)
    raise EphemeralKeyRejected(message)


def _retrieve(client: stripe.StripeClient, reference: str) -> tuple[ProviderCard, datetime | None]:
    response: Any = client.v1.issuing.cards.retrieve(reference)
    card = card_of(response.to_dict())
    if card.reference != reference:
        raise ValueError(ANOTHER_CARD)
    return card, response_date(response.last_response.headers)


def _succeeded(card: ProviderCard) -> Outcome:
    return Outcome(
        result=Result.SUCCEEDED,
        reference=card.reference,
        response={"status": card.state},
        details={"card": asdict(card)},
    )


def _if_canceled(card: ProviderCard, state: CardState) -> Outcome:
    """Return the outcome of any update to a cancelled card, and `UNKNOWN` for other cards."""
    if card.state != CardState.CANCELED:
        return Outcome(result=Result.UNKNOWN)
    if state is CardState.CANCELED:
        return _succeeded(card)
    return replace(
        _succeeded(card),
        result=Result.DECLINED,
        code=CARD_CANCELED,
        message="The card has been closed at Stripe.",
    )


def _unless_missing(outcome: Outcome, reference: str) -> Outcome:
    if outcome.code != "resource_missing":
        return outcome
    message = f"Stripe cannot find {reference} with the merchant's current key."
    return replace(outcome, code=NO_SUCH_ID, message=message)


def _rejection(error: dict[str, Any], facts: dict[str, Any]) -> Outcome:
    message = error_message(error)
    is_setup = SETUP_MESSAGE.search(message) or NOT_ENABLED.search(message)
    if is_setup or error.get("code") in SETUP_CODES:
        return misconfigured(f"Stripe rejected the request: {message}", facts["response"])
    return declined({**error, "code": CARD_REJECTED, "decline_code": error.get("code")}, facts)
