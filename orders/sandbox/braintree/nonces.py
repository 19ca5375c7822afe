"""Single-use payment methods, their 3-D Secure results and their allowances."""

from __future__ import annotations

from decimal import Decimal
from typing import Any

from ..identifiers import new_id
from ..simulator import Account
from .records import ApiError, Record, not_found

PREFIX = "tokencc_bh"
# Braintree's test nonces can be used any number of times.
TEST_NONCES: dict[str, tuple[str | bool, ...]] = {
    "fake-valid-nonce": ("succeed", "card"),
    "fake-android-pay-visa-nonce": ("succeed", "google_pay"),
    "fake-apple-pay-visa-nonce": ("succeed", "apple_pay"),
    "fake-processor-declined-visa-nonce": ("decline", "card"),
    "fake-gateway-rejected-fraud-nonce": ("fraud", "card"),
    "fake-three-d-secure-visa-full-authentication-nonce": ("succeed", "card", True),
    "fake-three-d-secure-visa-failed-authentication-nonce": ("succeed", "card", False),
}


def create(account: Account, behaviour: str, method: str = "card", **extra: Any) -> str:
    """Store a nonce. `authenticated` is the result of 3-D Secure, or None if it was skipped."""
    nonce = new_id(PREFIX)
    record = {"behaviour": behaviour, "method": method, "created": account.clock.now()}
    account["nonces"][nonce] = record | {"is_used": False, **extra}
    return nonce


def find(account: Account, nonce: str) -> Record:
    """Return an unused nonce."""
    if nonce in TEST_NONCES:
        return dict(zip(("behaviour", "method", "authenticated"), TEST_NONCES[nonce], strict=False))
    record: Record | None = account["nonces"].get(nonce)
    if record is None or record["is_used"]:
        raise not_found()
    return record


def use(account: Account, nonce: str, amount: str, currency: str) -> Record:
    """Consume a nonce, unless it is limited to another amount or currency."""
    if nonce in TEST_NONCES:
        return find(account, nonce)
    record: Record | None = account["nonces"].get(nonce)
    if nonce == "fake-consumed-nonce" or (record and record["is_used"]):
        raise ApiError("A single-use payment method cannot be used twice.", "91564")
    if record is None:
        raise ApiError("The single-use payment method is unknown or expired.", "91565")
    if record.get("verified_for", [amount, currency]) != [amount, currency]:
        raise ApiError("The transaction does not match its 3D Secure verification.", "91570")
    max_amount, allowed_currency = record.get("allowance", [amount, currency])
    if currency != allowed_currency:
        raise ApiError("The currency does not match the allowance.", "915267")
    if Decimal(amount) > Decimal(max_amount):
        raise ApiError("The amount exceeds the allowance.", "915266")
    record["is_used"] = True
    return record
