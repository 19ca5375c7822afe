"""UCP's payment handlers: what a merchant advertises, and the native payment for an instrument."""

from __future__ import annotations

from typing import Any

import orjson

from orders.api.protocols.shops import Shop
from orders.api.ucp import stripe_handler
from orders.api.ucp.fields import Field
from orders.api.validation.checkout_inputs import MAX_TOKEN_LENGTH
from orders.errors import ServiceError
from orders.platforms.payment_settings import PaymentSettings

GOOGLE_PAY_ID, GOOGLE_PAY_VERSION = "gpay", "2026-01-23"
GOOGLE_PAY_URL = f"https://pay.google.com/gp/p/ucp/{GOOGLE_PAY_VERSION}/"
# Adyen is last: in test mode it needs no setting, so the merchant has not chosen it.
GOOGLE_PAY_GATEWAYS = ("stripe", "braintree", "adyen")
TOKEN_HANDLER, TOKEN_HANDLER_VERSION = "dev.sarvex.provider_token", "2026-08-25"
CARD_FIELDS = ("number", "cvc", "cryptogram")
MAX_INSTRUMENTS = 50


class UnknownHandler(ServiceError):
    """The instrument's handler is not one that the merchant advertises."""

    code = "payment_method_unusable"

    def __init__(self, detail: str, *, handler_id: str) -> None:
        super().__init__(detail)
        self.handler = "stripe" if handler_id == stripe_handler.ID else handler_id


def payment_handlers(shop: Shop) -> dict[str, list[dict[str, Any]]]:
    """Return the registry for the merchant's profile and checkouts."""
    handlers = {}
    if gateway := _google_pay_gateway(shop):
        handlers["com.google.pay"] = [_google_pay(shop, *gateway)]
    if stripe := stripe_handler.declaration(shop):
        handlers[stripe_handler.NAME] = [stripe]
    if shop.handlers:
        handlers[TOKEN_HANDLER] = [_token_handler(*handler) for handler in shop.handlers.items()]
    return handlers


def read_payment(body: Any, shop: Shop) -> dict[str, Any]:
    """Return the native fields of a completion. A free checkout needs no instrument.

    Raises:
        ProtocolError, UnknownHandler
    """
    field = Field(body)["payment"]["instruments"]
    instruments = field.items(MAX_INSTRUMENTS)
    if not instruments:
        return {}
    selected = [item for item in instruments if item["selected"].value is True] or [
        item for item in instruments if item["selected"].value is None
    ]
    if len(selected) != 1:
        raise field.error("Exactly one instrument must be selected.")
    credential = selected[0]["credential"]
    if any(credential[name].value for name in CARD_FIELDS):
        raise credential.error("Must be a payment token. Raw card data is not accepted.")
    handler_id, token = selected[0]["handler_id"].text(200, required=True), _token(credential)
    if handler_id in (*shop.handlers, *shop.withheld):
        return {"payment": {"handler": handler_id, "token": token}}
    if handler_id == stripe_handler.ID and stripe_handler.declaration(shop):
        return {"payment": stripe_handler.native_payment(selected[0], token)}
    if handler_id == GOOGLE_PAY_ID and (gateway := _google_pay_gateway(shop)):
        token = _braintree_nonce(token) if gateway[0] == "braintree" else token
        return {"payment": {"handler": gateway[0], "token": token, "method": "google_pay"}}
    ids = [handler["id"] for group in payment_handlers(shop).values() for handler in group]
    advice = f"Use one of: {', '.join(ids)}." if ids else "The merchant has none."
    message = f"The instrument's handler_id is not a payment handler here. {advice}"
    raise UnknownHandler(message, handler_id=handler_id)


def _token(credential: Field) -> str:
    token = credential["token"]
    if isinstance(token.value, dict):  # a wallet's token that the platform has parsed
        return orjson.dumps(token.value).decode()
    return token.text(MAX_TOKEN_LENGTH, required=True)


def _braintree_nonce(token: str) -> str:
    """Return the nonce in Google Pay's token for Braintree, or any other token as it is."""
    try:
        return str(orjson.loads(token)["androidPayCards"][0]["nonce"])
    except ValueError, LookupError, TypeError:
        return token


def _google_pay_gateway(shop: Shop) -> tuple[str, dict[str, str]] | None:
    """Return the first provider with the settings that Google Pay needs, and its parameters."""
    for name in (name for name in GOOGLE_PAY_GATEWAYS if name in shop.handlers):
        provider = shop.handlers[name]
        parameters = _gateway_parameters(name, provider)
        is_registered = provider.google_pay_merchant_id or not provider.is_live
        if all(parameters.values()) and is_registered:
            return name, {"gateway": name, **parameters}
    return None


def _gateway_parameters(name: str, provider: PaymentSettings) -> dict[str, str]:
    if name == "stripe":
        return {
            "stripe:version": "2024-06-20",
            "stripe:publishableKey": provider.publishable_key,
        }
    if name == "adyen":
        return {"gatewayMerchantId": provider.gateway_merchant_id}
    return {
        "braintree:apiVersion": "v1",
        "braintree:sdkVersion": "3.97.0",
        "braintree:merchantId": provider.gateway_merchant_id,
        "braintree:clientKey": provider.publishable_key,
    }


def _google_pay(shop: Shop, name: str, parameters: dict[str, str]) -> dict[str, Any]:
    provider, merchant_info = shop.handlers[name], {"merchant_name": shop.name}
    if provider.google_pay_merchant_id:
        merchant_info["merchant_id"] = provider.google_pay_merchant_id
    card = {
        "type": "CARD",
        "parameters": {
            "allowed_auth_methods": ["PAN_ONLY"],
            "allowed_card_networks": ["AMEX", "DISCOVER", "MASTERCARD", "VISA"],
        },
        "tokenization_specification": {"type": "PAYMENT_GATEWAY", "parameters": parameters},
    }
    return {
        "id": GOOGLE_PAY_ID,
        "version": GOOGLE_PAY_VERSION,
        "spec": GOOGLE_PAY_URL,
        "schema": f"{GOOGLE_PAY_URL}schemas/config.json",
        "available_instruments": [{"type": "card"}],
        "config": {
            "api_version": 2,
            "api_version_minor": 0,
            "environment": "PRODUCTION" if provider.is_live else "TEST",
            "merchant_info": merchant_info,
            "allowed_payment_methods": [card],
        },
    }


def _token_handler(name: str, provider: PaymentSettings) -> dict[str, Any]:
    config = {
        "provider": name,
        "environment": "production" if provider.is_live else "test",
        "account_id": provider.account_id or provider.gateway_merchant_id or provider.shop_id,
        "network_id": provider.network_id,
        "publishable_key": provider.publishable_key,
    }
    return {
        "id": name,
        "version": TOKEN_HANDLER_VERSION,
        "available_instruments": [{"type": "card"}],
        "config": {setting: value for setting, value in config.items() if value},
    }
