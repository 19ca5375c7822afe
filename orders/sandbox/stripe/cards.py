"""Test payment methods: Stripe's (https://docs.stripe.com/testing) and the sandbox's own.

Stripe's simulate issuer decisions. The `pm_sandbox_…` methods simulate lost and malformed
responses, and need no access to the control API.
"""

from __future__ import annotations

import re
from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Decline:
    """A decline reason, with codes from https://docs.stripe.com/declines/codes."""

    code: str
    decline_code: str
    message: str
    param: str | None = None
    advice: str | None = "try_again_later"


@dataclass(frozen=True, slots=True)
class Card:
    """A test payment method's behaviour and card details."""

    name: str
    decline: Decline | None = None
    refund: str = "succeeded"  # a refund's initial status
    refund_ends: str = "succeeded"  # a refund's final status
    dispute: str | None = None  # the reason; "inquiry" for an inquiry
    brand: str = "visa"
    last4: str = "4242"
    wallet: str | None = None
    needs_authentication: bool = False  # 3-D Secure; `decline` applies after it
    # The 3-D Secure flow: `challenge`, `frictionless` (a redirect without a prompt), or None if
    # the bank only acknowledges the attempt.
    authentication_flow: str | None = "challenge"
    is_exempt_once_set_up: bool = False  # from authentication, in off-session payments
    off_session_decline: Decline | None = None
    opens_review: bool = False
    gets_fraud_warning: bool = False

    @property
    def supports_three_d_secure(self) -> bool:
        return self.brand != "link" and not self.name.endswith("threeDSecureNotSupported")


_DECLINED = "Your card was declined."
_GENERIC = Decline("card_declined", "generic_decline", _DECLINED)
_FRAUDULENT = Decline("card_declined", "fraudulent", _DECLINED, advice=None)
_DECLINES = {
    "chargeDeclined": _GENERIC,
    "chargeDeclinedInsufficientFunds": Decline(
        "card_declined", "insufficient_funds", "Your card has insufficient funds."
    ),
    "chargeDeclinedLostCard": Decline(
        "card_declined", "lost_card", _DECLINED, advice="do_not_try_again"
    ),
    "chargeDeclinedStolenCard": Decline(
        "card_declined", "stolen_card", _DECLINED, advice="do_not_try_again"
    ),
    "chargeDeclinedExpiredCard": Decline(
        "expired_card", "expired_card", "Your card has expired.", "exp_month", "confirm_card_data"
    ),
    "chargeDeclinedIncorrectCvc": Decline(
        "incorrect_cvc", "incorrect_cvc", "The card's security code is wrong.", "cvc",
        "confirm_card_data",
    ),
    "chargeDeclinedProcessingError": Decline(
        "processing_error", "processing_error", "The card could not be processed."
    ),
    "chargeDeclinedFraudulent": _FRAUDULENT,
    "chargeDeclinedVelocityLimitExceeded": Decline(
        "card_declined", "card_velocity_exceeded", _DECLINED
    ),
    "chargeCustomerFail": _GENERIC,
    "radarBlock": _FRAUDULENT,
}  # fmt: skip
# With `error_on_requires_action`, Stripe fails the payment before contacting the issuer.
AUTHENTICATION_REQUIRED = Decline(
    "authentication_required",
    "authentication_not_handled",
    "The card must be authenticated by its holder.",
    advice=None,
)
OFF_SESSION_DECLINE = Decline(
    "authentication_required",
    "authentication_required",
    "Your card was declined because the payment requires authentication.",
    advice=None,
)
_NEEDS_3DS = ("authenticationRequired", "threeDSecureRequired", "threeDSecure2Required")
# Brand and last four digits, as on https://docs.stripe.com/testing.
_ORDINARY = {
    "amex_threeDSecureNotSupported": ("amex", "0005"),
    "visa": ("visa", "4242"), "visa_debit": ("visa", "5556"),
    "mastercard": ("mastercard", "4444"), "mastercard_debit": ("mastercard", "3222"),
    "mastercard_prepaid": ("mastercard", "5100"), "amex": ("amex", "0005"),
    "discover": ("discover", "1117"), "diners": ("diners", "0004"), "jcb": ("jcb", "0505"),
    "unionpay": ("unionpay", "0005"), "bypassPending": ("visa", "0077"),
    "threeDSecureOptional": ("visa", "3055"),
}  # fmt: skip
_LAST4_OF_DECLINES = {
    "chargeDeclined": "0002", "chargeDeclinedInsufficientFunds": "9995",
    "chargeDeclinedLostCard": "9987", "chargeDeclinedStolenCard": "9979",
    "chargeDeclinedExpiredCard": "0069", "chargeDeclinedIncorrectCvc": "0127",
    "chargeDeclinedProcessingError": "0119", "chargeDeclinedFraudulent": "0019",
    "chargeDeclinedVelocityLimitExceeded": "6975", "chargeCustomerFail": "0341",
    "radarBlock": "0019",
}  # fmt: skip

# The sandbox's own payment methods, and the fault that each triggers.
FAULT_CARDS: dict[str, dict[str, object]] = {
    "pm_sandbox_timeout": {"action": "hang", "when": "after"},
    "pm_sandbox_drop_before": {"action": "drop_before"},
    "pm_sandbox_drop_after": {"action": "drop_after"},
    "pm_sandbox_error_before": {"action": "error_before"},
    "pm_sandbox_error_after": {"action": "error_after"},
    "pm_sandbox_in_use": {"action": "in_use"},
    "pm_sandbox_rate_limited": {"action": "rate_limited"},
    "pm_sandbox_empty": {"action": "empty"},
    "pm_sandbox_html_502": {"action": "error_after", "status": 502, "html": True},
    "pm_sandbox_wrong_amount": {"action": "wrong_amount"},
}
_SLOW = re.compile(r"pm_sandbox_slow_([0-9]{1,7})(ms|s)\Z")

_CARDS = [
    *(
        Card(f"pm_card_{name}", brand=brand, last4=last4)
        for name, (brand, last4) in _ORDINARY.items()
    ),
    *(
        Card(f"pm_sandbox_{wallet}", wallet=wallet)
        for wallet in ("apple_pay", "google_pay", "link")
    ),
    Card("pm_sandbox_link_bank", brand="link", last4="0000", wallet="link"),
    *(Card(f"pm_card_{name}", last4="3184", needs_authentication=True) for name in _NEEDS_3DS),
    *(
        Card(f"pm_card_{prefix}{name}", decline, last4=_LAST4_OF_DECLINES[name])
        for name, decline in _DECLINES.items()
        for prefix in ("", "visa_")
    ),
    Card(
        "pm_card_threeDSecureRequiredChargeDeclined",
        _GENERIC,
        last4="1629",
        needs_authentication=True,
    ),
    Card(
        "pm_card_authenticationRequiredChargeDeclinedInsufficientFunds",
        _DECLINES["chargeDeclinedInsufficientFunds"],
        last4="3178",
        needs_authentication=True,
    ),
    Card(
        "pm_card_authenticationRequiredOnSetup",
        last4="3155",
        needs_authentication=True,
        is_exempt_once_set_up=True,
    ),
    Card(
        "pm_sandbox_decline_later",
        last4="0341",
        off_session_decline=_DECLINES["chargeDeclinedExpiredCard"],
    ),
    Card(
        "pm_sandbox_frictionless",
        last4="0000",
        needs_authentication=True,
        authentication_flow="frictionless",
    ),
    Card("pm_card_threeDSecureOptionalProcessingError", last4="1280", authentication_flow=None),
    Card("pm_sandbox_attempted", authentication_flow=None),
    Card("pm_card_riskLevelElevated", last4="9235", opens_review=True),
    Card("pm_card_createIssuerFraudRecord", last4="5423", gets_fraud_warning=True),
    Card("pm_card_pendingRefund", refund="pending", last4="7726"),
    Card("pm_card_refundFail", refund_ends="failed", last4="5126"),
    Card("pm_card_createDispute", dispute="fraudulent", last4="0259"),
    Card("pm_card_createDisputeProductNotReceived", dispute="product_not_received", last4="2685"),
    Card("pm_card_createDisputeInquiry", dispute="inquiry", last4="1976"),
    *(Card(name) for name in FAULT_CARDS),
]
_BY_NAME = {card.name: card for card in _CARDS}


def card_named(name: str) -> Card | None:
    return _BY_NAME.get(name) or (Card(name) if _SLOW.match(name) else None)


def stored_card(name: str) -> Card:
    """Return a record's card; an ordinary card if an older journal names one that is gone."""
    return _BY_NAME.get(name) or Card(name)


def card_fault(name: str) -> dict[str, object] | None:
    """Return the fault that this payment method triggers, or None."""
    delay = _SLOW.match(name)
    if delay:
        ms = int(delay[1]) * (1000 if delay[2] == "s" else 1)
        return {"action": "delay", "when": "before", "ms": ms}
    return FAULT_CARDS.get(name)
