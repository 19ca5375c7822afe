"""A transaction's optional buyer, address and risk data.

One invalid value makes Braintree reject the whole charge, so doubtful values are omitted. The
result depends on the request alone, because a retry with `apiRequestKey` must be identical.
"""

from __future__ import annotations

import ipaddress
import re
from collections.abc import Mapping
from typing import Any

import orjson

from orders.base.geography.countries import COUNTRIES
from orders.base.text import single_line
from orders.handlers.base import ChargeRequest
from orders.handlers.payment_forms import Browser

MAX_LENGTH, MAX_DEVICE_DATA = 255, 2048
EMAIL = re.compile(r"[A-Za-z0-9_.+'-]+@([A-Za-z0-9-]+\.)+[A-Za-z]{2,}")
PHONE = re.compile(r"\+?[0-9 ().-]+")
POSTAL_CODE = re.compile(r"([A-Za-z0-9][ -]?){1,9}")
# The lowest limit among Braintree's processors.
ORDER_NUMBER = re.compile(r"[ -~]{1,12}")


def optional_fields(request: ChargeRequest) -> dict[str, Any]:
    """Return the fields to add to `TransactionInput`."""
    if request.order is None:
        return {}
    is_anonymous = request.browser is not None and not (
        request.saves_method or request.is_saved_method
    )
    return _present(
        purchaseOrderNumber=_matching(ORDER_NUMBER, request.order.reference),
        **_contact(request.order.buyer, is_anonymous=is_anonymous),
        shipping=_present(shippingAddress=_address(request.shipping or {})),
        riskData=request.browser and _risk(request.browser),
    )


def _contact(buyer: Mapping[str, str], *, is_anonymous: bool) -> dict[str, Any]:
    """Braintree forbids `customerDetails` with a customer, whose card any API caller may send."""
    email, phone = _matching(EMAIL, buyer.get("email")), _matching(PHONE, buyer.get("phone"))
    if is_anonymous:
        return {"customerDetails": _present(email=email, phoneNumber=phone)}
    return {"processingOverrides": _present(customerEmail=email)}


def _address(address: Mapping[str, str]) -> dict[str, Any]:
    return _present(
        **_names(address.get("name")),
        company=_text(address.get("company")),
        streetAddress=_text(address.get("line1")),
        extendedAddress=_text(address.get("line2")),
        locality=_text(address.get("city")),
        region=_text(address.get("state")),
        postalCode=_matching(POSTAL_CODE, address.get("postal_code")),
        # In the SDK's API version, `countryCode` takes three-letter codes.
        countryCodeAlpha2=address["country"] if address.get("country") in COUNTRIES else None,
    )


def _risk(browser: Browser) -> dict[str, Any]:
    return _present(
        deviceData=_device_data(browser.risk.get("deviceData")),
        customerIp=valid_ip(browser.ip_address),
        customerBrowser=_text(browser.user_agent),
    )


def _device_data(value: object) -> str:
    if not isinstance(value, str) or len(value) > MAX_DEVICE_DATA:
        return ""
    try:
        return value if isinstance(orjson.loads(value), dict) else ""
    except orjson.JSONDecodeError:
        return ""


def valid_ip(value: str) -> str:
    try:
        return str(ipaddress.ip_address(value))
    except ValueError:
        return ""


def _names(name: str | None) -> dict[str, str]:
    first, _, last = _text(name).rpartition(" ")
    return {"firstName": first, "lastName": last}


def _text(value: str | None) -> str:
    return single_line(value)[:MAX_LENGTH]


def _matching(pattern: re.Pattern[str], value: str | None) -> str:
    text = single_line(value)
    return text if len(text) <= MAX_LENGTH and pattern.fullmatch(text) else ""


def _present(**fields: Any) -> dict[str, Any]:
    return {name: value for name, value in fields.items() if value}
