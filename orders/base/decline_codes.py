"""Confidential and final decline reasons: https://docs.stripe.com/declines/codes."""

from __future__ import annotations

GENERIC_CODE = "generic_decline"
GENERIC_MESSAGE = "Your card was declined."
UNSUPPORTED_CARD = "card_not_supported"
# Each would tell a thief that the card is known to be compromised.
CONFIDENTIAL_CODES = frozenset(
    {
        "stolen_card",
        "lost_card",
        "fraudulent",
        "merchant_blacklist",
        "pickup_card",
        "restricted_card",
    }
)
# A saved method is not tried again after one of these.
FINAL_CODES = CONFIDENTIAL_CODES | {
    "do_not_try_again",
    "expired_card",
    "incorrect_number",
    "invalid_account",
    "invalid_number",
    "new_account_information_available",
    "payment_method_removed",
    "revocation_of_all_authorizations",
    "revocation_of_authorization",
    "stop_payment_order",
    "transaction_not_allowed",
}
# Merchant advice codes: do not try again, and the cardholder has stopped these payments.
FINAL_ADVICE = ("03", "21")


def visible_code(code: str, *, for_merchant: bool) -> str:
    """Return a decline code as its reader may see it."""
    return GENERIC_CODE if code in CONFIDENTIAL_CODES and not for_merchant else code
