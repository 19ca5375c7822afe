"""Braintree's rules for a transaction's optional fields."""

from __future__ import annotations

import re

from .records import ApiError, Record

# The path of a field, the pattern of a valid value, and the error code.
RULES = (
    ("orderId", r".{0,255}", "91501"),
    ("purchaseOrderNumber", r".{0,17}", "91537"),
    ("purchaseOrderNumber", r"[ -~]*", "91548"),
    ("customerDetails.email", r"[!-~]+@[!-~]+", "81604"),
    ("shipping.shippingAddress.postalCode", r"[A-Za-z0-9 -]*", "81813"),
    ("shipping.shippingAddress.postalCode", r"[ -]*(\w[ -]*){0,9}", "81809"),
    # Only the commonest codes that ISO 3166-1 lacks.
    ("shipping.shippingAddress.countryCodeAlpha2", r"(?!UK|EU|X.|ZZ)[A-Z]{2}", "91814"),
)


def validate(transaction: Record) -> None:
    for path, pattern, code in RULES:
        *parents, name = path.split(".")
        fields = transaction
        for parent in parents:
            fields = fields.get(parent) or {}
        if fields.get(name) and not re.fullmatch(pattern, fields[name]):
            raise ApiError(f"The field {path} is invalid.", code)
