"""Look up an operation's outcome at Stripe, with requests that change nothing."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from datetime import datetime, timedelta
from functools import partial
from typing import Any

import stripe

from orders.handlers.base import NO_SUCH_ID, Outcome, ProviderUnreadable, Result
from orders.handlers.look_up_request import CLOCK_SLACK, MAX_TRANSIT_TIME, LookUpRequest, Span
from orders.handlers.stripe.challenges import is_provisional
from orders.handlers.stripe.documents import (
    CHARGE_IDS,
    REFUND_IDS,
    UNCONFIRMED,
    absent,
    capture_outcome,
    charge_outcome,
    hand_off_outcome,
    id_of,
    is_made_by,
    is_made_for,
    never_confirmed,
    operation_of,
    other_operation_outcome,
    refund_outcome,
    void_outcome,
    wrong_object,
)
from orders.handlers.stripe.errors import body_of, query
from orders.handlers.stripe.lists import Listing
from orders.handlers.transport import response_date

# After this long, Stripe is no longer processing a request.
MAX_PROCESSING_TIME = timedelta(minutes=10)


def look_up_charge(client: stripe.StripeClient, request: LookUpRequest) -> Outcome:
    """Retrieve the intent by its id when it is known, else find it in the list by time."""

    def fetch_outcome() -> Outcome:
        if request.reference.startswith(CHARGE_IDS):
            intent, now = read_intent(client, request.reference, expand=["latest_charge"])
            if operation_of(intent) not in ("", request.operation_id):
                return wrong_object(f"{request.reference} belongs to another payment.")
            return _intent_outcome(intent, request, now=now)
        listed_intent, began_at = find_intent(client, request)
        if listed_intent is None:
            return absent("the charge", at=began_at)
        if not is_made_by(listed_intent, request.operation_id):
            return other_operation_outcome("a payment")
        return _intent_outcome(listed_intent, request, now=began_at)

    return _map_missing_id(query(fetch_outcome), request)


def look_up_capture(client: stripe.StripeClient, request: LookUpRequest) -> Outcome:
    """Retrieve the intent. If it is still authorised, the capture had no effect."""
    return _look_up_modification(
        client, request, partial(capture_outcome, amount=request.amount), "the capture"
    )


def look_up_void(client: stripe.StripeClient, request: LookUpRequest) -> Outcome:
    """Retrieve the intent. If it is still authorised, the void had no effect."""
    return _look_up_modification(client, request, void_outcome, "the void")


def look_up_refund(client: stripe.StripeClient, request: LookUpRequest) -> Outcome:
    """Retrieve the refund by its id when it is known, else find it among the payment's refunds."""

    def fetch_outcome() -> Outcome:
        if request.reference.startswith(REFUND_IDS):
            refund = client.v1.refunds.retrieve(request.reference).to_dict()
            ids = (id_of(refund), id_of(refund.get("payment_intent")))
            is_ours = operation_of(refund) in ("", request.operation_id)
            if ids != (request.reference, request.payment) or not is_ours:
                return wrong_object(f"{request.reference} belongs to another payment.")
            return refund_outcome(refund)
        # Read the payment first: another account's key would also get an empty refund list.
        _, now = read_intent(client, request.payment)
        listed_refund = find_refund(client, request)
        if listed_refund is None:
            return absent("the refund", at=now)
        is_own = is_made_by(listed_refund, request.operation_id)
        return refund_outcome(listed_refund) if is_own else other_operation_outcome("a refund")

    return _map_missing_id(query(fetch_outcome), request)


def is_key_unused(client: stripe.StripeClient, key: str) -> bool:
    """Ask whether any request has used a key. Raises `ProviderUnreadable`.

    A request without parameters fails validation, so Stripe neither executes nor stores it. Under
    a used key it gets `idempotency_error`: https://docs.stripe.com/api/idempotent_requests
    """
    try:
        client.raw_request("post", "/v1/payment_intents", idempotency_key=key)
    except stripe.StripeError as error:
        headers = error.headers or {}
        if body_of(error).get("type") == "idempotency_error":
            return False
        # The rejection counts only if Stripe names this request as the key's first.
        original = headers.get("Original-Request")
        if error.code == "parameter_missing" and original and original == headers.get("Request-Id"):
            return True
    raise ProviderUnreadable("Stripe did not say whether it knows the idempotency key.")


def read_intent(
    client: stripe.StripeClient, reference: str, *, expand: list[str] | None = None
) -> tuple[dict[str, Any], datetime | None]:
    """Return a PaymentIntent and the time of the response by Stripe's clock.

    Raises:
        ValueError: Stripe returned a different intent.
    """
    response: Any = client.v1.payment_intents.retrieve(reference, params={"expand": expand or []})
    intent: dict[str, Any] = response.to_dict()
    if id_of(intent) != reference:
        raise ValueError("Stripe returned a different payment.")
    return intent, response_date(response.last_response.headers)


def find_intent(
    client: stripe.StripeClient, request: LookUpRequest
) -> tuple[dict[str, Any] | None, datetime | None]:
    """Return a charge's PaymentIntent, and the start of the search by Stripe's clock.

    If the operation has several intents, prefer an authorised or captured one: an unpaid intent may
    be left over from a failed attempt. If it has none, return another operation's intent for the
    same request. The intent is None only after a complete search.
    """
    own_intent, other_intent, began_at = None, None, None
    for span in request.spans or _spans_by_age(client, request):
        created = {"gte": int(span.begin.timestamp())}
        if span.end is not None:
            created["lte"] = int(span.end.timestamp()) + 1
        listing = Listing(
            client, "/v1/payment_intents", created=created, expand=["data.latest_charge"]
        )
        for intent in listing:
            if is_made_by(intent, request.operation_id):
                if own_intent is None or _is_pending(intent):
                    own_intent = intent
                if charge_outcome(intent).result is Result.SUCCEEDED:
                    return intent, began_at or listing.began_at
            elif is_made_for(intent, request.request_digits):
                other_intent = intent
        began_at = began_at or listing.began_at
    return own_intent or other_intent, began_at


def _spans_by_age(client: stripe.StripeClient, request: LookUpRequest) -> tuple[Span, ...]:
    """Return the period to search for a caller that gives only the attempts' ages."""
    if request.sent_ago is None or request.first_sent_ago is None:
        raise ValueError("The look-up has no period to search.")
    response: Any = client.v1.payment_intents.list({"limit": 1}).last_response
    now = response_date(response.headers)
    if now is None:
        raise ValueError("Stripe's response has no date.")
    begin = now - request.at.ago() - request.first_sent_ago - CLOCK_SLACK
    return (Span(begin=begin, end=now - request.sent_ago + MAX_TRANSIT_TIME),)


def _is_pending(intent: dict[str, Any]) -> bool:
    return intent.get("status") in ("processing", "requires_action") or is_provisional(intent)


def refunds_of(client: stripe.StripeClient, payment: str) -> list[dict[str, Any]]:
    """Return all of a payment's refunds, including external ones, newest first."""
    return list(Listing(client, "/v1/refunds", payment_intent=payment))


def find_refund(client: stripe.StripeClient, request: LookUpRequest) -> dict[str, Any] | None:
    """Return an operation's refund, or else another operation's for the same request."""
    refunds = refunds_of(client, request.payment)
    matches = [refund for refund in refunds if is_made_by(refund, request.operation_id)]
    matches += [refund for refund in refunds if is_made_for(refund, request.request_digits)]
    return matches[0] if matches else None


def _map_missing_id(outcome: Outcome, request: LookUpRequest) -> Outcome:
    """Map Stripe's `resource_missing` error to `NO_SUCH_ID`."""
    object_id = request.reference or request.payment
    if not object_id or outcome.code != "resource_missing":
        return outcome
    message = f"Stripe cannot find {object_id} with the merchant's current key."
    return replace(outcome, code=NO_SUCH_ID, message=message)


def _look_up_modification(
    client: stripe.StripeClient,
    request: LookUpRequest,
    to_outcome: Callable[[dict[str, Any]], Outcome],
    description: str,
) -> Outcome:
    def fetch_outcome() -> Outcome:
        intent, now = read_intent(client, request.payment)
        is_authorized = intent.get("status") == "requires_capture"
        return absent(description, at=now) if is_authorized else to_outcome(intent)

    return query(fetch_outcome)


def _intent_outcome(
    intent: dict[str, Any], request: LookUpRequest, *, now: datetime | None
) -> Outcome:
    """Return a charge's outcome, treating a stale unconfirmed intent as declined."""
    if request.hands_off:
        return hand_off_outcome(intent)
    outcome = charge_outcome(intent)
    if intent.get("status") == "requires_action":
        # No hand-off was allowed, so no expiry will end this wait.
        return replace(outcome, needs_cancel=_is_stale(intent, request, now))
    is_unconfirmed = outcome.result is Result.UNKNOWN and intent.get("status") in UNCONFIRMED
    return (
        never_confirmed(intent) if is_unconfirmed and _is_stale(intent, request, now) else outcome
    )


def _is_stale(intent: dict[str, Any], request: LookUpRequest, now: datetime | None) -> bool:
    """Whether Stripe has finished processing both the intent and the last attempt."""
    if now is None:
        return False
    sent_at = request.sent_at or now - (request.sent_ago or timedelta(0))
    begun_at = max(sent_at.timestamp(), float(intent["created"]))
    return now.timestamp() - begun_at > MAX_PROCESSING_TIME.total_seconds()
