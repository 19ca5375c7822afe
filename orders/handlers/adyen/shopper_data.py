"""The optional fields of `/payments`. A value that Adyen could reject is omitted."""

from __future__ import annotations

import re
from base64 import b64decode
from ipaddress import ip_address
from typing import Any

import orjson

from orders.handlers.adyen import addresses, tokens
from orders.handlers.base import ChargeRequest

# Narrower than RFC 5322: no quoted names, address literals or letters outside ASCII.
EMAIL = r"[\w%+'=-]+(?:\.[\w%+'=-]+)*@(?:[A-Za-z0-9]+(?:-+[A-Za-z0-9]+)*\.)+[A-Za-z]{2,}"
PHONE = r"\+[1-9][0-9]{6,14}"
COLOR_DEPTHS = (1, 4, 8, 15, 16, 24, 30, 32, 48)
BROWSER_TEXTS = {"acceptHeader": 2048, "language": 35, "userAgent": 2048}
BROWSER_NUMBERS = {
    "colorDepth": range(1, 129),
    "screenHeight": range(1_000_000),
    "screenWidth": range(1_000_000),
    "timeZoneOffset": range(-1440, 1441),
}


def with_shopper_data(body: dict[str, Any], request: ChargeRequest) -> dict[str, Any]:
    """Return the body with the buyer, addresses, order reference and risk data."""
    if request.order is None:
        return body
    buyer, browser, shipping = request.order.buyer, request.browser, request.shipping or {}
    risk = browser.risk if browser else tokens.risk_data(request.token)
    delivery = addresses.from_shipping(shipping)
    fields = {
        "merchantOrderReference": _text(request.order.reference, 1000),
        "shopperEmail": _text(buyer.get("email"), 256, EMAIL),
        "shopperName": _name(buyer.get("name", "")),
        "telephoneNumber": _text(re.sub(r"\(0\)|[ ().-]", "", buyer.get("phone", "")), 64, PHONE),
        "deliveryAddress": delivery and delivery | _name(shipping.get("name", "")),
        "billingAddress": addresses.from_page(risk.get("billing"))
        or addresses.validated(risk.get("billingAddress")),
        "browserInfo": _browser_info(risk.get("browserInfo")),
        "riskData": _risk_data(risk.get("riskData")),
        "shopperIP": _ip_address(browser.ip_address) if browser else "",
    }
    if sdk_data := _encoded_object(risk.get("sdkData"), 50_000):
        fields["paymentMethod"] = body["paymentMethod"] | {"sdkData": sdk_data}
    return body | {name: value for name, value in fields.items() if value}


def _text(value: object, max_length: int, pattern: str = ".+") -> str:
    if not isinstance(value, str) or len(value) > max_length or not value.isprintable():
        return ""
    return value if re.fullmatch(pattern, value, re.ASCII) else ""


def _name(name: str) -> dict[str, str]:
    first, _, last = " ".join(name.split()).rpartition(" ")
    return {"firstName": first, "lastName": last} if _text(first, 80) and _text(last, 80) else {}


def _browser_info(info: object) -> dict[str, Any]:
    """Return all the fields that Adyen requires, or none."""
    if not isinstance(info, dict):
        return {}
    has_texts = all(_text(info.get(name), limit) for name, limit in BROWSER_TEXTS.items())
    has_numbers = all(
        type(info.get(name)) is int and info[name] in allowed
        for name, allowed in BROWSER_NUMBERS.items()
    )
    if not (has_texts and has_numbers):
        return {}
    return {name: info[name] for name in (*BROWSER_TEXTS, *BROWSER_NUMBERS)} | {
        "colorDepth": max(depth for depth in COLOR_DEPTHS if depth <= info["colorDepth"]),
        "javaEnabled": info.get("javaEnabled") is True,
    }


def _risk_data(risk: object) -> dict[str, str]:
    """Keep only the fingerprint: the other fields would let the payer lower the fraud score."""
    client_data = _encoded_object(risk.get("clientData"), 5000) if isinstance(risk, dict) else ""
    return {"clientData": client_data} if client_data else {}


def _encoded_object(value: object, max_length: int) -> str:
    """Return the value if it is a JSON object in Base64."""
    text = _text(value, max_length)
    try:
        document = orjson.loads(b64decode(text, validate=True).decode("latin-1"))
    except ValueError:
        return ""
    return text if isinstance(document, dict) else ""


def _ip_address(text: str) -> str:
    try:
        return str(ip_address(text.partition("%")[0]))
    except ValueError:
        return ""
