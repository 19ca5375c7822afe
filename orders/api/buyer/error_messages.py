"""Explain an error to a buyer. The API's messages name fields and limits that are the agent's."""

from __future__ import annotations

import structlog
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop
from rest_framework.exceptions import ValidationError

from orders.api.buyer.budgets.budget_box import BudgetInvalid
from orders.api.buyer.cart_problems import translate_message
from orders.checkouts.guest_holds import GuestHoldExceeded
from orders.errors import ServiceError
from orders.handlers.payment_forms import FormUnavailable, TokenRejected
from orders.handlers.vaults import VaultUnavailable

log = structlog.get_logger(__name__)

EXPECTED_ERRORS = (
    ServiceError,
    ValidationError,
    FormUnavailable,
    TokenRejected,
    BudgetInvalid,
    VaultUnavailable,
)
UNAVAILABLE = gettext_noop(
    "This payment method is not available right now. Try again, or pay another way."
)
NOT_ALLOWED = gettext_noop(
    "Your assistant's spending rules do not allow this payment method for this purchase."
    " Pay another way, or contact the shop."
)
CANNOT_SAVE = gettext_noop(
    "The payment method cannot be saved right now, so your payment was not sent. Try again, or"
    " untick the box to pay without saving it."
)
MAY_BE_PAID = gettext_noop(
    "Another payment for this purchase may have gone through. Do not pay again."
)
NOT_AVAILABLE = gettext_noop(
    "The shop can no longer sell this order as it is. Your payment was not sent."
)
NOT_ACCEPTED = gettext_noop("The shop cannot accept this order. Contact the shop.")
MESSAGES = {
    "amount_changed": gettext_noop(
        "Your order has changed. Check it and its total before you pay."
    ),
    "approval_rejected": NOT_ALLOWED,
    "approval_required": gettext_noop(
        "The shop must approve this purchase first. Try again later."
    ),
    "checkout_in_progress": MAY_BE_PAID,
    "checkout_not_ready": NOT_AVAILABLE,
    "idempotency_request_in_progress": MAY_BE_PAID,
    "merchant_order_already_paid": gettext_noop(
        "This order has already been paid. Do not pay again."
    ),
    "out_of_stock": NOT_AVAILABLE,
    "payment_method_unusable": UNAVAILABLE,
    "rate_limited": gettext_noop("There have been too many attempts. Try again later."),
    "repeated_purchase": gettext_noop(
        "Your payment was not sent, because it repeats a recent purchase."
    ),
    "service_unavailable": gettext_noop("The shop is busy. Try again in a moment."),
    "store_unavailable": gettext_noop(
        "The shop could not confirm its prices. Try again in a moment."
    ),
}


def message_for(error: Exception) -> str:
    """Return the message for one of `EXPECTED_ERRORS`."""
    if isinstance(error, TokenRejected | BudgetInvalid):
        return _(str(error))
    if isinstance(error, GuestHoldExceeded):
        return translate_message(error.detail)
    if isinstance(error, FormUnavailable):
        log.warning("payment_form_unavailable", error=str(error))
        return _(UNAVAILABLE)
    if isinstance(error, VaultUnavailable):
        log.warning("vault_unavailable", reason=str(error))
        return _(CANNOT_SAVE)
    if isinstance(error, ServiceError):
        if error.code.startswith("mandate_"):
            return _(NOT_ALLOWED)
        return _(MESSAGES.get(error.code, NOT_ACCEPTED))
    if isinstance(error, ValidationError) and "email" in error.detail:
        return _("Enter a valid email address.")
    return _("Check your details and try again.")
