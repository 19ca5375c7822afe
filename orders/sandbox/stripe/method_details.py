"""How a card, a Link account or a bank appears in payment methods, charges and shared tokens."""

from __future__ import annotations

from functools import lru_cache
from hashlib import sha256
from typing import Any

from .bank_methods import BANK_METHODS
from .cards import stored_card
from .fields import nulls
from .records import Charge

ADDRESS_FIELDS = ("city", "country", "line1", "line2", "postal_code", "state")
BILLING_DETAILS = {
    "address": dict.fromkeys(ADDRESS_FIELDS),
    **dict.fromkeys(("email", "name", "phone", "tax_id")),
}
_AUTHENTICATED = {
    "electronic_commerce_indicator": "05",
    "exemption_indicator": None,
    "result": "authenticated",
    "result_reason": None,
    "transaction_id": None,
    "version": "2.2.0",
}


@lru_cache(maxsize=256)
def _common_fields(card_name: str, wallet: str | None) -> dict[str, Any]:
    card = stored_card(card_name)
    wallet = wallet or card.wallet
    suffix = card_name.rpartition("_")[2]
    return {
        "brand": card.brand,
        "last4": card.last4,
        "wallet": {"type": wallet, wallet: {}, "dynamic_last4": None} if wallet else None,
        "checks": dict.fromkeys(("address_line1_check", "address_postal_code_check", "cvc_check")),
        "country": "US",
        "exp_month": 12,
        "exp_year": 2034,
        "fingerprint": sha256(card_name.encode()).hexdigest()[:16],
        "funding": suffix if suffix in ("debit", "prepaid") else "credit",
    }


def of_method(method_type: str, card_name: str, wallet: str | None) -> dict[str, Any]:
    """Return the fields that a payment method and a shared token have in common."""
    details: dict[str, Any] = {}
    if method_type == "link":
        details = {"email": "buyer@example.com"}
    elif bank := BANK_METHODS.get(method_type):
        details = nulls(bank.method_fields)
    elif method_type == "card":
        card = _common_fields(card_name, wallet)
        networks = {"available": [card["brand"]], "preferred": None}
        details = {**card, "display_brand": card["brand"], "networks": networks}
    return {"billing_details": BILLING_DETAILS, "type": method_type, method_type: details}


def of_charge(charge: Charge) -> dict[str, Any]:
    if charge.method_type == "link":
        return {"type": "link", "link": {"country": "US"}}
    if bank := BANK_METHODS.get(charge.method_type):
        return {"type": charge.method_type, charge.method_type: nulls(bank.charge_fields)}
    common = _common_fields(charge.card, charge.wallet)
    card = {
        **common,
        "amount_authorized": charge.amount if charge.paid else None,
        "authorization_code": None,
        "electronic_commerce_indicator": None,
        "installments": None,
        "mandate": None,
        "network": common["brand"],
        "network_transaction_id": None,
        "regulated_status": "unregulated",
        "three_d_secure": _three_d_secure(charge) if charge.authenticated else None,
        "transaction_link_id": None,
    }
    if charge.capture_before is not None:
        card["capture_before"] = charge.capture_before
    return {"type": "card", "card": card}


def _three_d_secure(charge: Charge) -> dict[str, Any]:
    flow = stored_card(charge.card).authentication_flow
    attempt = {"result": "attempt_acknowledged", "electronic_commerce_indicator": "06"}
    return {"authentication_flow": flow, **_AUTHENTICATED, **({} if flow else attempt)}
