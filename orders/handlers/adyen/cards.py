"""Adyen's card descriptions and refusal reasons, in Sarvex's terms."""

from __future__ import annotations

import re
from dataclasses import replace
from typing import Any

from orders.base.decline_codes import FINAL_ADVICE, GENERIC_CODE, GENERIC_MESSAGE
from orders.handlers.base import Outcome, Result

AUTHENTICATION_REQUIRED = "authentication_required"
BRANDS = {"mc": "mastercard", "cup": "unionpay"}
WALLETS = {"googlepay": "google_pay", "paywithgoogle": "google_pay", "applepay": "apple_pay"}
# By text, because webhooks carry no code: https://docs.adyen.com/development-resources/refusal-reasons
DECLINE_CODES = {
    "3d not authenticated": AUTHENTICATION_REQUIRED,
    "authentication required": AUTHENTICATION_REQUIRED,
    "acquirer error": "processing_error",
    "acquirer fraud": "fraudulent",
    "fraud": "fraudulent",
    "fraud-cancelled": "fraudulent",
    "issuer suspected fraud": "fraudulent",
    "blocked card": "restricted_card",
    "restricted card": "restricted_card",
    "cvc declined": "incorrect_cvc",
    "expired card": "expired_card",
    "invalid amount": "invalid_amount",
    "invalid card number": "incorrect_number",
    "issuer unavailable": "issuer_not_available",
    "not enough balance": "insufficient_funds",
    "not supported": "card_not_supported",
    "referral": "call_issuer",
    "transaction not permitted": "transaction_not_allowed",
    "withdrawal amount exceeded": "card_velocity_exceeded",
    "withdrawal count exceeded": "withdrawal_count_limit_exceeded",
}


def decline_outcome(reason: object, *, reference: str, advice: str = "") -> Outcome:
    """Return a refused authorisation's outcome."""
    decline_code = DECLINE_CODES.get(str(reason).lower(), GENERIC_CODE)
    requires_action = decline_code == AUTHENTICATION_REQUIRED
    return Outcome(
        result=Result.DECLINED,
        reference=reference,
        code=AUTHENTICATION_REQUIRED if requires_action else "card_declined",
        decline_code=decline_code,
        message="The card requires authentication." if requires_action else GENERIC_MESSAGE,
        requires_action=requires_action,
        forbids_retry=advice in FINAL_ADVICE or str(reason).lower() == "revocation of auth",
    )


def advice_code(message: dict[str, Any]) -> str:
    """Return the code of a response's merchant advice, such as `03 : Do not try again`."""
    extra = message.get("additionalData")
    return str(extra.get("merchantAdviceCode", ""))[:2] if isinstance(extra, dict) else ""


def after_challenge(outcome: Outcome) -> Outcome:
    """Report a refusal for lack of authentication as a failed challenge."""
    if not outcome.requires_action:
        return outcome
    return replace(
        outcome,
        code="card_declined",
        decline_code="authentication_failed",
        message="The card's bank could not authenticate the buyer.",
        requires_action=False,
    )


def describe(method: str, last4: object) -> dict[str, Any]:
    """Return `Outcome.payment_method` for a method such as `mc` or `visa_applepay`."""
    if not method:
        return {}
    parts = method.split("_")
    brand = next((part for part in parts if part not in ("", "scheme", *WALLETS)), "")
    return {
        "type": "card",
        "brand": BRANDS.get(brand, brand),
        "last4": last4 if re.fullmatch(r"[0-9]{4}", str(last4)) else "",
        "wallet": next((WALLETS[part] for part in parts if part in WALLETS), None),
    }
