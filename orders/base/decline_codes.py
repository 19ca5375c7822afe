"""Decline codes: which are confidential or final, and the buyer's message for each.

Handlers map their providers' codes to Stripe's: https://docs.stripe.com/declines/codes.
"""

from __future__ import annotations

from django.utils.translation import gettext_noop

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
CODES_BY_BUYER_MESSAGE: dict[str, tuple[str, ...]] = {
    gettext_noop("Your card has insufficient funds."): ("insufficient_funds",),
    gettext_noop("Your card has expired."): ("expired_card",),
    gettext_noop("Your card's security code is incorrect."): ("incorrect_cvc", "invalid_cvc"),
    gettext_noop("Your card number is incorrect."): ("incorrect_number", "invalid_number"),
    gettext_noop("Your card's expiry date is incorrect."): (
        "invalid_expiry_date",
        "invalid_expiry_month",
        "invalid_expiry_year",
    ),
    gettext_noop("The billing address does not match your card."): (
        "incorrect_address",
        "incorrect_zip",
    ),
    gettext_noop("Your payment method has reached a limit. Pay another way."): (
        "card_velocity_exceeded",
        "withdrawal_count_limit_exceeded",
    ),
    gettext_noop("Your card cannot be used for this purchase. Try another card."): (
        UNSUPPORTED_CARD,
        "currency_not_supported",
    ),
    gettext_noop("Your card was declined. Contact your bank, or pay another way."): (
        "call_issuer",
        "do_not_honor",
        "invalid_amount",
        "transaction_not_allowed",
    ),
    gettext_noop("The bank could not process the payment."): (
        "issuer_not_available",
        "processing_error",
        "reenter_transaction",
        "try_again_later",
    ),
    gettext_noop("Your bank or payment provider needs you to confirm the payment."): (
        "authentication_required",
    ),
    gettext_noop("Your bank could not confirm that it was you."): (
        "authentication_failed",
        "payment_intent_authentication_failure",
    ),
}


def visible_code(code: str, *, for_merchant: bool) -> str:
    """Return a decline code as its reader may see it."""
    return GENERIC_CODE if code in CONFIDENTIAL_CODES and not for_merchant else code
