"""Messages for failed and pending operations, and display names for payment methods."""

from __future__ import annotations

from typing import Any

from django.utils.translation import gettext as _

from orders.base.bank_methods import BANK_METHODS
from orders.base.decline_codes import CONFIDENTIAL_CODES, GENERIC_MESSAGE
from orders.handlers.base import (
    ADDRESS_INVALID,
    AMOUNT_NOT_ALLOWED,
    BANK_UNANSWERED,
    NOT_CONFIRMED,
    PAYMENT_METHOD_UNKNOWN,
    PAYMENT_METHOD_UNUSABLE,
    SETTLED_MANUALLY,
)
from orders.models import Operation

MAY_COMPLETE_LATE = "The payment provider has not finished the request, and may still complete it."
RELEASED_UNCONFIRMED = "It was marked as failed, but the payment provider may still complete it."
NOT_CHARGED = "A manual check found no charge at the payment provider."
MISCONFIGURED = "The shop's payment setup is not working."
# Failures that are not declines by the buyer's bank.
CAUSES = {
    PAYMENT_METHOD_UNKNOWN: "The payment provider does not know this payment method.",
    PAYMENT_METHOD_UNUSABLE: "The payment method cannot be used for this purchase.",
    AMOUNT_NOT_ALLOWED: "The payment provider does not accept this amount.",
    ADDRESS_INVALID: (
        "The payment provider rejected the shipping address. Correct the address, or ask the shop"
        " to correct it."
    ),
    BANK_UNANSWERED: RELEASED_UNCONFIRMED,
    NOT_CONFIRMED: "The payment provider never attempted the payment.",
    "authentication_canceled": "The payment was cancelled before the bank confirmed it.",
    "authentication_expired": "The buyer did not authenticate the payment in time.",
}
LOCAL_ERRORS = ("authentication_canceled", "authentication_expired", SETTLED_MANUALLY)
# Brands whose display name is not just the capitalised code.
BRANDS = {
    "amex": "American Express",
    "diners": "Diners Club",
    "jcb": "JCB",
    "paypal": "PayPal",
    "unionpay": "UnionPay",
    **{kind: method.name for kind, method in BANK_METHODS.items()},
}


def failure_cause(operation: Operation) -> str:
    """Return a buyer-safe sentence for a failure that is not a decline; otherwise ""."""
    if operation.error_code == SETTLED_MANUALLY:
        if operation.may_complete_late:
            return RELEASED_UNCONFIRMED
        is_charge = operation.type == Operation.Type.CHARGE and operation.mismatch_amount is None
        return NOT_CHARGED if is_charge else operation.error_message
    return MISCONFIGURED if operation.misconfigured else CAUSES.get(operation.error_code, "")


def public_error(operation: Operation) -> str:
    """Return why an operation failed, in a sentence that can be read out to the buyer."""
    if operation.decline_code in CONFIDENTIAL_CODES:
        return GENERIC_MESSAGE
    return failure_cause(operation) or operation.error_message


def private_error(operation: Operation) -> str:
    """Return the details that `public_error` omits. For merchants and staff only."""
    if operation.decline_code in CONFIDENTIAL_CODES:
        return f"Decline code: {operation.decline_code}. Do not share it with the buyer."
    is_local_error = operation.error_code in LOCAL_ERRORS
    return operation.error_message if failure_cause(operation) and not is_local_error else ""


def is_released_unconfirmed(operation: Operation) -> bool:
    """Whether the operation was ended while its provider or a bank could still complete it."""
    is_manual = operation.may_complete_late and operation.error_code == SETTLED_MANUALLY
    return is_manual or operation.error_code == BANK_UNANSWERED


def pending_message(waiting_for: str) -> str:
    """Return who must act on a pending charge, capture or void, as part of a sentence."""
    if waiting_for == Operation.WaitingFor.BUYER:
        return "waiting for the buyer to authenticate"
    return "waiting for the payment provider"


def payment_method_name(method: dict[str, Any]) -> str:
    """Return a name such as "Visa •••• 4242, Apple Pay" or "Link"; "" if none is known."""
    name = _brand_name(method)
    card = f"{name} •••• {method['last4']}" if method.get("last4") else name
    return _with_wallet(card, method)


def method_type_name(method: dict[str, Any]) -> str:
    """Return a name without a card's digits, such as "Visa, Apple Pay" or "iDEAL"."""
    return _with_wallet(_brand_name(method), method)


def local_method_name(method: dict[str, Any]) -> str:
    """Return a name such as "Visa ending in 4242" in the active language; "" if none is known."""
    name = _brand_name(method)
    if name in ("Card", "Unknown"):
        name = _("Card")
    if method.get("last4"):
        name = _("%(brand)s ending in %(digits)s") % {"brand": name, "digits": method["last4"]}
    return _with_wallet(name, method)


def saved_method_name(method: dict[str, Any]) -> str:
    """Return what a buyer reads for a saved method, such as "Visa ending in 4242" or "PayPal"."""
    return local_method_name(method) or _("Saved payment method")


def _brand_name(method: dict[str, Any]) -> str:
    brand = method.get("brand") or method.get("type") or ""
    return BRANDS.get(brand, brand.replace("_", " ").capitalize())


def _with_wallet(name: str, method: dict[str, Any]) -> str:
    wallet = (method.get("wallet") or "").replace("_", " ").title()
    return f"{name}, {wallet}" if wallet and wallet != _brand_name(method) else name
