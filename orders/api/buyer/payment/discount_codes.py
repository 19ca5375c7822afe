"""Let the buyer apply and remove discount codes on the payment page."""

from __future__ import annotations

from typing import Any

from django.http import HttpRequest
from django.utils import timezone
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from idempotency.responses import ActionResponse
from orders.api.buyer.cart_problems import problem_text
from orders.api.buyer.payment.delivery import change_purchase
from orders.api.buyer.payment.open_purchases import OpenPurchase
from orders.api.protocols import guest_limits
from orders.api.validation.cart_inputs import MAX_CODES
from orders.base.cart_texts import cart_text
from orders.base.discount_codes import distinct_codes, fold_code
from orders.core.responses import success_response
from orders.models import CheckoutSession
from orders.stores.quotes import Message, discount_code_invalid, load_messages

CODE_NOT_CHECKED = gettext_noop("Your code is not applied. Apply it again, or pay without it.")


class CodeRejected(Exception):
    """The checkout is unchanged. The message is for the buyer."""


def code_context(purchase: OpenPurchase) -> dict[str, Any]:
    """Return the context of `buyer/discount_codes.html`. Only a store knows if it has codes."""
    if not purchase.is_changeable:
        return {}
    checkout, merchant = purchase.checkout, purchase.checkout.merchant
    current = merchant.discount_codes.exclude(expires_at__lte=timezone.now())
    return {
        "codes": [(code, not _rejection(checkout, code)) for code in _codes(checkout)],
        "takes_code": bool(checkout.amount_total and (merchant.store_id or current.exists())),
    }


def apply_code(request: HttpRequest, purchase: OpenPurchase, typed: str) -> None:
    """Add a code, unless the store rejects it or would drop a better one for it.

    Raises:
        CodeRejected, RateLimited, and the errors of `change_purchase`.
    """
    code, codes = typed.strip(), list(distinct_codes([*_codes(purchase.checkout), typed]))
    if not fold_code(code):
        raise CodeRejected(_("Enter a discount code."))
    if len(codes) > MAX_CODES:
        raise CodeRejected(_("Remove a code before you add another."))
    # A guest could avoid the page's own limit by opening more checkouts.
    guest_limits.count_request(request, purchase.principal)

    def accept(priced: CheckoutSession) -> ActionResponse:
        if message := _rejection(priced, code) or _worse_swap(purchase.checkout, priced, code):
            raise CodeRejected(problem_text(message))  # rolls back
        return success_response({})

    change_purchase(request, purchase, {"discount_codes": codes}, respond=accept)


def remove_code(request: HttpRequest, purchase: OpenPurchase, code: str) -> None:
    """Raises as `change_purchase` does."""
    others = [other for other in _codes(purchase.checkout) if other != code]
    change_purchase(request, purchase, {"discount_codes": others})


def _codes(checkout: CheckoutSession) -> list[str]:
    return checkout.pricing["discount_codes"] if checkout.pricing else []


def _worse_swap(before: CheckoutSession, after: CheckoutSession, code: str) -> Message | None:
    """WooCommerce lets an exclusive coupon replace the others, even if they save more."""
    if after.amount_total > before.amount_total:
        for other in _codes(before):
            if _rejection(after, other) and not _rejection(before, other):
                return discount_code_invalid(code, cart_text("code_conflict", code=other))
    return None


def _rejection(checkout: CheckoutSession, code: str) -> Message | None:
    """An error counts for any code: the store spells that one differently."""
    rejection = discount_code_invalid(code, "")
    for message in load_messages(checkout.pricing):
        is_same_message = message.message.casefold().startswith(rejection.message.casefold())
        if message.code == rejection.code and (is_same_message or message.type == "error"):
            return message
    return None
