"""Charge a payment intent's method: capture, authorise, challenge or decline."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace

from ..identifiers import new_id
from . import balance, disputes, payment_methods, radar
from .bank_methods import BANK_METHODS
from .calls import Call
from .cards import AUTHENTICATION_REQUIRED, OFF_SESSION_DECLINE, Card, Decline, stored_card
from .errors import ApiError, state_error
from .intent_params import Confirmation
from .records import Charge, PaymentIntent, PaymentMethod
from .rendering import render

# An authorisation's validity period (https://docs.stripe.com/payments/place-a-hold-on-a-payment-method).
AUTHORIZATION_LIFETIME = 7 * 86400
CHALLENGE_PATH = "/test/3d_secure/"
WRONG_CODE = Decline("payment_method_invalid_parameter", "code_invalid", "The BLIK code is wrong.")


def attempt(
    call: Call, intent: PaymentIntent, method: PaymentMethod, confirmation: Confirmation
) -> None:
    """Charge the method, or send the buyer to their bank. The intent is saved in every case.

    Raises: ApiError 402 for a decline.
    """
    card = _card_of(method, confirmation)
    if method.type == "blik" and "invalid_code@" in (method.email or ""):  # Stripe's test pattern
        raise refuse(call, intent, method, WRONG_CODE)
    is_challenged = _uses_three_d_secure(intent, card) and card.authentication_flow
    if not (is_challenged or method.type in BANK_METHODS):
        charge_card(call, intent, card, method)
    elif confirmation.off_session:
        raise refuse(call, intent, method, OFF_SESSION_DECLINE)
    elif confirmation.error_on_requires_action:
        raise _declined(call, intent, None, method, AUTHENTICATION_REQUIRED)
    else:
        _challenge(call, intent, method, confirmation)


def _card_of(method: PaymentMethod, confirmation: Confirmation) -> Card:
    """Return how the method's card behaves in this payment."""
    card = stored_card(method.card)
    if not confirmation.off_session:
        return card
    is_exempt = card.is_exempt_once_set_up and method.is_set_up
    return replace(
        card,
        decline=card.off_session_decline or card.decline,
        needs_authentication=card.needs_authentication and not is_exempt,
    )


def _challenge(
    call: Call, intent: PaymentIntent, method: PaymentMethod, confirmation: Confirmation
) -> None:
    intent.status, intent.last_payment_error = "requires_action", None
    intent.payment_method = intent.challenged_method = method.id
    intent.return_url = return_url = confirmation.return_url
    bank = BANK_METHODS.get(method.type)
    intent.pay_before = call.now + bank.seconds_to_pay if bank else None
    if method.type == "blik":
        intent.next_action = {"type": "blik_authorize", "blik_authorize": {}}
    elif return_url is None or (confirmation.use_stripe_sdk and not bank):
        intent.next_action = {"type": "use_stripe_sdk", "use_stripe_sdk": {}}
    else:
        page = f"{call.origin}{CHALLENGE_PATH}{intent.id}"
        url = f"{page}?payment_intent_client_secret={intent.client_secret}"
        redirect = {"return_url": return_url, "url": url}
        intent.next_action = {"type": "redirect_to_url", "redirect_to_url": redirect}
    call.save(intent)
    call.emit("payment_intent.requires_action", intent)


def authenticate(call: Call, intent: PaymentIntent, *, succeed: bool) -> None:
    """End a challenge. After a failed one the client secret can still pay, until a cancel.

    Raises: ApiError 400 for an intent that was never challenged, is paid or is canceled.
    """
    is_open = intent.status in ("requires_action", "requires_payment_method")
    if intent.challenged_method is None or not is_open:
        raise state_error(
            f"{intent.id} has no challenge to complete: its status is {intent.status}"
        )
    method = payment_methods.find(call.account, intent.challenged_method)
    if succeed:
        authenticated(call, intent, method)
    else:
        failure = ApiError(
            400,
            "The payment method failed authentication.",
            code="payment_intent_authentication_failure",
            payment_method=render(method),
        )
        _fail(call, intent, failure)


def authenticated(call: Call, intent: PaymentIntent, method: PaymentMethod) -> None:
    with suppress(ApiError):  # the decline is recorded in `last_payment_error`
        charge_card(call, intent, stored_card(method.card), method)


def refuse(call: Call, intent: PaymentIntent, method: PaymentMethod, decline: Decline) -> ApiError:
    """Record a failed charge, and return its error."""
    return _declined(call, intent, _new_charge(call, intent, method), method, decline)


def _new_charge(call: Call, intent: PaymentIntent, method: PaymentMethod) -> Charge:
    return Charge(
        id=new_id("py" if method.type in BANK_METHODS else "ch"),
        created=call.now,
        amount=intent.amount,
        currency=intent.currency,
        payment_intent=intent.id,
        card=method.card,
        metadata=dict(intent.metadata),
        customer=intent.customer,
        description=intent.description,
        payment_method=method.id,
        receipt_email=intent.receipt_email,
        shipping=intent.shipping,
        method_type=method.type,
        wallet=method.wallet,
    )


def charge_card(call: Call, intent: PaymentIntent, card: Card, method: PaymentMethod) -> None:
    """Capture or authorise, without a challenge. Raises: ApiError 402 for a decline."""
    charge = _new_charge(call, intent, method)
    charge.authenticated = _uses_three_d_secure(intent, card)
    if card.decline is not None:
        raise _declined(call, intent, charge, method, card.decline)
    if intent.setup_future_usage and intent.customer and method.type not in BANK_METHODS:
        method.is_set_up = intent.setup_future_usage == "off_session"
        payment_methods.attach_to(call, method, intent.customer)
    intent.payment_method = charge.payment_method = method.id
    intent.next_action = intent.last_payment_error = None
    intent.latest_charge = charge.id
    if intent.capture_method == "manual" or (
        intent.only_authorizes_cards and method.type == "card"
    ):
        intent.status = "requires_capture"
        intent.amount_capturable = intent.amount
        charge.capture_before = call.now + AUTHORIZATION_LIFETIME
    else:
        intent.status = "succeeded"
        intent.amount_received = intent.amount
        charge.captured = True
        charge.amount_captured = charge.amount
        balance.charged(call.account, charge)
    call.save(charge)
    call.save(intent)
    if card.opens_review:
        radar.open_review(call.account, charge)
    call.emit("charge.succeeded", charge)
    if intent.status == "succeeded":
        call.emit("payment_intent.succeeded", intent)
        if card.dispute is not None:
            disputes.open_dispute(call.account, charge, reason=card.dispute)
    else:
        call.emit("payment_intent.amount_capturable_updated", intent)
    if card.gets_fraud_warning:
        radar.warn(call.account, charge)


def _declined(
    call: Call,
    intent: PaymentIntent,
    charge: Charge | None,
    method: PaymentMethod,
    decline: Decline,
) -> ApiError:
    """Record a decline and return its error. `charge` is None if the issuer was not contacted."""
    if charge is not None:
        charge.status, charge.paid = "failed", False
        charge.failure_code, charge.failure_message = decline.code, decline.message
        charge.decline_code, charge.advice_code = decline.decline_code, decline.advice
        intent.latest_charge = charge.id
        call.save(charge)
    api_error = ApiError(
        402,
        decline.message,
        kind="card_error",
        code=decline.code,
        decline_code=decline.decline_code,
        param=decline.param,
        advice_code=decline.advice,
        charge=charge.id if charge else None,
        payment_method=render(method),
        began=True,
    )
    _fail(call, intent, api_error)
    if charge is not None:
        call.emit("charge.failed", charge)
    api_error.error["payment_intent"] = render(intent)
    return api_error


def _fail(call: Call, intent: PaymentIntent, failure: ApiError) -> None:
    intent.status, intent.last_payment_error = "requires_payment_method", dict(failure.error)
    intent.payment_method = intent.next_action = None
    call.save(intent)
    call.emit("payment_intent.payment_failed", intent)


def _uses_three_d_secure(intent: PaymentIntent, card: Card) -> bool:
    is_requested = card.needs_authentication or intent.requests_three_d_secure
    # Apple Pay authenticates on the device instead.
    return is_requested and card.supports_three_d_secure and card.wallet != "apple_pay"
