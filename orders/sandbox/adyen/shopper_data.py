"""Reject a payment whose optional fields break the limits in Adyen's API reference."""

from __future__ import annotations

from typing import Any

from orders.sandbox.adyen import wire

ADDRESS = ("city", "country", "houseNumberOrName", "postalCode", "street")
REQUIRED = {
    "billingAddress": ADDRESS,
    "deliveryAddress": ADDRESS,
    "shopperName": ("firstName", "lastName"),
    "riskData": (),
    "browserInfo": (
        "acceptHeader", "colorDepth", "javaEnabled", "language", "screenHeight", "screenWidth",
        "timeZoneOffset", "userAgent",
    ),
}  # fmt: skip
MAX_LENGTHS = {
    "clientData": 5000, "firstName": 80, "lastName": 80, "merchantOrderReference": 1000,
    "postalCode": 10, "shopperEmail": 256, "shopperIP": 50, "stateOrProvince": 3,
    "telephoneNumber": 64,
}  # fmt: skip


def validate(body: dict[str, Any]) -> None:
    _check(body, ())
    for name, required in REQUIRED.items():
        if name in body:
            _check(body[name], required)


def _check(fields: object, required: tuple[str, ...]) -> None:
    if not isinstance(fields, dict):
        raise wire.invalid("702", "Unexpected input")
    if fields.get("country") in ("US", "CA"):
        required += ("stateOrProvince",)
    limits = MAX_LENGTHS | ({"postalCode": 5} if fields.get("country") == "US" else {})
    invalid = [name for name in required if fields.get(name) in (None, "")]
    invalid += [name for name, limit in limits.items() if len(str(fields.get(name, ""))) > limit]
    if invalid:
        raise wire.invalid("702", f"Field '{invalid[0]}' is missing or not valid.")
