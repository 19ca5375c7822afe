"""Turn `payment.token` into the payment method fields of a request, by allow-list."""

from __future__ import annotations

import re
from base64 import b64encode
from typing import Any

import orjson

from orders.handlers.base import ChargeRequest

STORED_ID = "storedPaymentMethodId"
STORED_ID_FORMAT = re.compile(r"\w{1,64}", re.ASCII)
# Some cards, such as Bancontact and Maestro, have no security code.
REQUIRED_CARD_FIELDS = ("encryptedCardNumber", "encryptedExpiryMonth", "encryptedExpiryYear")
CARD_FIELDS = (
    *REQUIRED_CARD_FIELDS,
    "encryptedSecurityCode",
    "holderName",
    "brand",
    "checkoutAttemptId",
    STORED_ID,
)
# Adyen's type and token field for each wallet.
WALLETS = {
    "google_pay": ("googlepay", "googlePayToken"),
    "apple_pay": ("applepay", "applePayToken"),
}
# Numeric ids of stored payment methods begin with 8 or 9.
CARD_NUMBER = re.compile(r"[2-6](?:[ -]?[0-9]){11,18}")
TEST_CARD = (
    '{"type":"scheme","encryptedCardNumber":"test_4111111111111111",'
    '"encryptedExpiryMonth":"test_03","encryptedExpiryYear":"test_2030",'
    '"encryptedSecurityCode":"test_737"}'
)


class UnusableToken(ValueError):
    """The token must not be sent. The message never quotes it."""


def payment_fields(request: ChargeRequest) -> dict[str, Any]:
    """Return `paymentMethod` and, for a stored card, the shopper. Raises `UnusableToken`."""
    if request.is_saved_method:
        card = {"type": "scheme", STORED_ID: request.token}
        return {"paymentMethod": card, **_consent_fields(request, "ContAuth")}
    if not request.saves_method:
        return _token_fields(request)
    if request.method != "card" or not is_encrypted_card(request.token):
        raise UnusableToken("Only a newly entered card can be saved.")
    saving = {"storePaymentMethod": True, **_consent_fields(request, "Ecommerce")}
    return _token_fields(request) | saving


def _consent_fields(request: ChargeRequest, interaction: str) -> dict[str, str]:
    is_approved = request.is_saved_method and request.browser
    return {
        "shopperReference": request.customer,
        "shopperInteraction": interaction,
        "recurringProcessingModel": "CardOnFile" if is_approved else "UnscheduledCardOnFile",
    }


def _token_fields(request: ChargeRequest) -> dict[str, Any]:
    details = _details(request.token)
    if _is_raw_card(request.token, details):
        raise UnusableToken("Raw card details are not accepted. Use Adyen's encrypted fields.")
    for method, (wallet, field) in WALLETS.items():
        if request.method == method or field in details:
            token = details.get(field) or _wallet_token(request, details)
            return {"paymentMethod": {"type": wallet, field: str(token)}}
    card = {name: details[name] for name in CARD_FIELDS if isinstance(details.get(name), str)}
    if not details and STORED_ID_FORMAT.fullmatch(request.token):
        card = {STORED_ID: request.token}
    fields = {"paymentMethod": {"type": "scheme", **card}}
    if STORED_ID in card:
        if not request.customer:
            raise UnusableToken("A stored card needs the checkout's provider_customers.adyen.")
        return fields | {
            "shopperReference": request.customer,
            "shopperInteraction": "ContAuth",
            "recurringProcessingModel": "CardOnFile",
        }
    if "encryptedCardNumber" not in card:
        raise UnusableToken("The token is neither an encrypted card nor a stored card's id.")
    return fields


def is_encrypted_card(token: str) -> bool:
    """Whether `payment_fields` would send a whole encrypted card, and no stored card or wallet."""
    details = _details(token)
    other_methods = {STORED_ID, *(field for _, field in WALLETS.values())}
    if details.keys() & other_methods or _is_raw_card(token, details):
        return False
    return all(isinstance(text, str) and text for text in map(details.get, REQUIRED_CARD_FIELDS))


def risk_data(token: str) -> dict[str, Any]:
    """Return a component's unvalidated `state.data` in the shape of `Browser.risk`."""
    return _document(token) | {"sdkData": _details(token).get("sdkData")}


def _is_raw_card(token: str, details: dict[str, Any]) -> bool:
    number = details.get("encryptedCardNumber", token)
    return bool(details.keys() & {"number", "cvc"} or CARD_NUMBER.fullmatch(str(number)))


def _document(token: str) -> dict[str, Any]:
    try:
        document = orjson.loads(token)
    except orjson.JSONDecodeError:
        return {}
    return document if isinstance(document, dict) else {}


def _details(token: str) -> dict[str, Any]:
    """Return a JSON token's object, unwrapping a component's whole `state.data`."""
    document = _document(token)
    # Apple's own token also has a `paymentMethod`, which only describes the card.
    inner = None if "paymentData" in document else document.get("paymentMethod")
    return inner if isinstance(inner, dict) else document


def _wallet_token(request: ChargeRequest, details: dict[str, Any]) -> str:
    if request.method == "apple_pay" and details:
        return b64encode(orjson.dumps(details.get("paymentData", details))).decode()
    return request.token
