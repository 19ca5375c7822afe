"""Explain an error to a buyer. The API's messages name fields and limits that are the agent's."""

from __future__ import annotations

import structlog
from rest_framework.exceptions import ValidationError

from orders.api.buyer.budget_box import BudgetInvalid
from orders.checkouts.delivery import EMAIL_REQUIRED, rename_fields
from orders.checkouts.guest_holds import GuestHoldExceeded
from orders.errors import Refusal
from orders.handlers.payment_forms import FormUnavailable, TokenRejected
from orders.handlers.vaults import VaultUnavailable
from orders.stores.quotes import Message, pickup_only

log = structlog.get_logger(__name__)

EXPECTED_ERRORS = (
    Refusal,
    ValidationError,
    FormUnavailable,
    TokenRejected,
    BudgetInvalid,
    VaultUnavailable,
)
UNAVAILABLE = "This payment method is not available right now. Try again, or pay another way."
NOT_ALLOWED = (
    "Your assistant's spending rules do not allow this payment method for this purchase."
    " Pay another way, or contact the shop."
)
CANNOT_SAVE = (
    "The payment method cannot be saved right now, so your payment was not sent. Try again, or"
    " untick the box to pay without saving it."
)
MAY_BE_PAID = "Another payment for this purchase may have gone through. Do not pay again."
EXPIRED = "The page had expired, so your payment was not sent. Try again."
NOT_AVAILABLE = "The shop can no longer sell this order as it is. Your payment was not sent."
FIELD_NAMES = {"line1": "street address", "line2": "flat or suite", "postal_code": "postal code"}
MESSAGES = {
    "amount_changed": "Your order has changed. Check it and its total before you pay.",
    "approval_rejected": NOT_ALLOWED,
    "approval_required": "The shop must approve this purchase first. Try again later.",
    "checkout_in_progress": MAY_BE_PAID,
    "checkout_not_ready": NOT_AVAILABLE,
    "idempotency_request_in_progress": MAY_BE_PAID,
    "merchant_order_already_paid": "This order has already been paid. Do not pay again.",
    "out_of_stock": NOT_AVAILABLE,
    "payment_method_unusable": UNAVAILABLE,
    "rate_limited": "There have been too many attempts. Try again later.",
    "repeated_purchase": "Your payment was not sent, because it repeats a recent purchase.",
    "service_unavailable": "The shop is busy. Try again in a moment.",
    "store_unavailable": "The shop could not confirm its prices. Try again in a moment.",
}


def message_for(error: Exception) -> str:
    """Return the message for one of `EXPECTED_ERRORS`."""
    if isinstance(error, TokenRejected | BudgetInvalid):
        return str(error)
    if isinstance(error, GuestHoldExceeded):
        return error.detail
    if isinstance(error, FormUnavailable):
        log.warning("payment_form_unavailable", error=str(error))
        return UNAVAILABLE
    if isinstance(error, VaultUnavailable):
        log.warning("vault_unavailable", reason=str(error))
        return CANNOT_SAVE
    if isinstance(error, Refusal):
        if error.code.startswith("mandate_"):
            return NOT_ALLOWED
        return MESSAGES.get(error.code, "The shop cannot accept this order. Contact the shop.")
    if isinstance(error, ValidationError) and "email" in error.detail:
        return "Enter a valid email address."
    return "Check your details and try again."


def problem_text(message: Message) -> str:
    """Return one of a checkout's messages without the API's field names."""
    if message.code == "shipping_option_unavailable":
        return "Choose another delivery option."
    if message.code == EMAIL_REQUIRED.code:
        return "The shop needs your email address to send the download."
    if message.code == "name_required":
        return "The shop needs your name."
    if message.code == "phone_required":
        return "The shop needs your phone number."
    if message == pickup_only():
        return "The shop does not ship to this address. Enter another one, or choose a pickup."
    return rename_fields(message.message, FIELD_NAMES, quote="")
