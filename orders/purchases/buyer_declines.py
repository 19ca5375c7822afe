"""Tell a buyer, in the active language, why a charge failed.

A stored error message is in English and may address the agent, so only its code is used. No
reason says whether money was taken: the caller knows that.
"""

from __future__ import annotations

from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from orders.base.decline_codes import (
    CODES_BY_BUYER_MESSAGE,
    CONFIDENTIAL_CODES,
    GENERIC_CODE,
)
from orders.core.purchase_status.labels import NO_MONEY_TAKEN
from orders.handlers import base
from orders.models import Operation

# Failures that are not declines by a bank.
_CODES_BY_REASON = CODES_BY_BUYER_MESSAGE | {
    gettext_noop("You did not authenticate the payment in time."): ("authentication_expired",),
    gettext_noop("The payment was cancelled before the bank confirmed it."): (
        "authentication_canceled",
        "mandate_stopped",
        base.BANK_UNANSWERED,
    ),
    gettext_noop("The payment was cancelled."): (
        "abandoned",
        "payment_canceled",
        "requested_by_customer",
    ),
    gettext_noop(
        "The bank reported no confirmation, so the payment was cancelled. The assistant's spending"
        " rules need it for this purchase. Try another card, or pay another way."
    ): (base.CHALLENGE_MISSING,),
    gettext_noop("Your saved payment method is no longer available."): ("payment_method_removed",),
    gettext_noop("The shop cannot save cards. Pay without saving your card."): (
        "saving_not_enabled",
    ),
    gettext_noop("The payment provider does not know this payment method."): (
        base.PAYMENT_METHOD_UNKNOWN,
    ),
    gettext_noop("The payment method cannot be used for this purchase."): (
        base.PAYMENT_METHOD_UNUSABLE,
    ),
    gettext_noop("The payment provider does not accept this amount."): (base.AMOUNT_NOT_ALLOWED,),
    gettext_noop(
        "The payment provider rejected the shipping address. Correct the address, or ask the shop"
        " to correct it."
    ): (base.ADDRESS_INVALID,),
    gettext_noop("The payment provider never attempted the payment."): (base.NOT_CONFIRMED,),
    gettext_noop("The payment did not reach the payment provider."): (base.Result.NOT_SENT.value,),
}
REASONS = {code: reason for reason, codes in _CODES_BY_REASON.items() for code in codes}
NOT_COMPLETED = gettext_noop("Your %(method)s payment was not completed.")
_NEW_CODE = gettext_noop("Your %(method)s code is wrong or has expired. Enter a new one.")
# For a bank payment, in place of the sentences about cards.
BANK_REASONS = {
    "code_invalid": _NEW_CODE,
    "code_expired": _NEW_CODE,
    "insufficient_funds": gettext_noop("Your account has insufficient funds."),
}
NO_TAP = gettext_noop("One-tap approval is unavailable, so enter your payment details instead.")


def decline_text(code: str, *, is_card: bool = True) -> str:
    """A confidential or unknown code reads exactly as a generic decline does."""
    if code in REASONS:
        return _(REASONS[code])
    return _("Your card was declined.") if is_card else _("Your payment was declined.")


def failure_text(charge: Operation) -> str:
    """Return the buyer's version of `public_error`."""
    bank = charge.bank_method
    is_card = charge.handler != "paypal" and not bank  # PayPal may pay from a balance
    if charge.decline_code in CONFIDENTIAL_CODES:
        return decline_text(GENERIC_CODE, is_card=is_card)
    if charge.error_code == base.SETTLED_MANUALLY and charge.may_complete_late:
        return _("It was marked as failed, but the payment provider may still complete it.")
    if charge.error_code == base.SETTLED_MANUALLY and charge.mismatch_amount is None:
        return _("A manual check found no charge at the payment provider.")
    if charge.misconfigured:
        is_tap = charge.uses_saved_method and not charge.is_budget_purchase
        return _(NO_TAP) if is_tap else _("The shop's payment setup is not working.")
    code = charge.error_code if charge.error_code in REASONS else charge.decline_code
    if bank and code not in (base.AMOUNT_NOT_ALLOWED, base.BANK_UNANSWERED):
        return _(BANK_REASONS.get(code, NOT_COMPLETED)) % {"method": bank.name}
    if code in REASONS or code == GENERIC_CODE or charge.error_code == "card_declined":
        return decline_text(code, is_card=is_card)
    return _("The payment could not be completed.")


def money_text(charge: Operation | None) -> str:
    """Say that nothing was paid, if that is known."""
    if charge and charge.error_code == base.BANK_UNANSWERED:
        return _("Do not finish it at your bank. If your bank has debited it, contact the shop.")
    return _(NO_MONEY_TAKEN)
