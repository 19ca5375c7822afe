"""Parse `payment.token`: a Shop Pay session that the buyer has confirmed, as JSON text."""

from __future__ import annotations

import json
import re
from dataclasses import dataclass
from typing import Any

from orders.handlers.shop_pay.records import AMOUNTS

# The fields of `ShopPayPaymentRequestInput` and its nested types. The browser's object has more,
# such as the shipping address, and Shopify rejects a request that includes them.
INPUT_FIELDS = frozenset(
    {
        "alt", "amount", "code", "currencyCode", "deliveryExpectationLabel", "deliveryMethods",
        "detail", "discountCodes", "discounts", "finalItemPrice", "finalLinePrice", "finalTotal",
        "image", "itemDiscounts", "label", "lineDiscounts", "lineItems", "locale",
        "maxDeliveryDate", "minDeliveryDate", "originalItemPrice", "originalLinePrice",
        "originalTotal", "paymentMethod", "presentmentCurrency", "quantity", "requiresShipping",
        "selectedDeliveryMethodType", "shippingLines", "sku", "subtotal", "total",
        "totalShippingPrice", "totalTax", "url",
    }
)  # fmt: skip
SESSION_TOKEN = re.compile(r"[!-~]{1,255}")
SOURCE_IDENTIFIER = re.compile(r"[ -~]{1,255}")


class InvalidToken(ValueError):
    """The message is safe to show: it quotes nothing from the token."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Session:
    """Untrusted: the agent supplies every value."""

    token: str
    source_identifier: str
    payment_request: dict[str, Any]

    def is_for(self, amount: int, currency: str) -> bool:
        """Whether the payment request's total is exactly this amount."""
        try:
            total = self.payment_request["total"]
            codes = (total["currencyCode"], self.payment_request["presentmentCurrency"])
            is_same_currency = codes == (currency.upper(), currency.upper())
            return is_same_currency and AMOUNTS.from_text(total["amount"], currency) == amount
        except LookupError, TypeError, ValueError:
            return False


def parse(text: str) -> Session:
    """Return the session in a token. Raises `InvalidToken`."""
    try:
        document = json.loads(text, parse_float=str, parse_constant=str)
        token, source = document["token"], document["sourceIdentifier"]
        payment_request = _input(document["paymentRequest"])
        is_valid = SESSION_TOKEN.fullmatch(token) and SOURCE_IDENTIFIER.fullmatch(source)
        is_confirmed = bool(payment_request.get("paymentMethod"))
    except LookupError, TypeError, ValueError, AttributeError, RecursionError:
        is_valid = None
    if not is_valid:
        raise InvalidToken(
            "A Shop Pay token must be JSON text with the session's token, sourceIdentifier and"
            " paymentRequest."
        )
    if not is_confirmed:
        raise InvalidToken("The payment request has no paymentMethod: the buyer must confirm it.")
    return Session(token=token, source_identifier=source, payment_request=payment_request)


def identity(text: str) -> str:
    """Return the part of a token that identifies its payment, however the JSON is written."""
    try:
        return parse(text).token.lower()
    except InvalidToken:
        return text


def _input(value: Any) -> Any:
    """Keep the fields that the API accepts, with amounts as decimal text."""
    if isinstance(value, list):
        return [_input(item) for item in value]
    if not isinstance(value, dict):
        return value
    return {
        name: str(item) if name == "amount" and type(item) is int else _input(item)
        for name, item in value.items()
        if name in INPUT_FIELDS and item is not None
    }
