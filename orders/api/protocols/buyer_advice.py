"""Tell an agent that could not pay whether the buyer can pay on the buyer's page instead."""

from __future__ import annotations

from collections.abc import Iterable
from typing import NamedTuple

from django.db import InterfaceError, OperationalError
from django.http import HttpRequest
from django.utils import timezone

from orders.api.protocols.sessions import Session, Status
from orders.api.protocols.shops import Shop, shop_of
from orders.api.public_url import optional_public_url
from orders.base.actor_names import connection_id_of
from orders.checkouts.repeats import RepeatedPurchase
from orders.core import access
from orders.core.access import Principal
from orders.core.buyers.buyer_links import buyer_url, short_buyer_url
from orders.core.rules.checkout_rules import CartNotOwned, require_own_cart
from orders.errors import Invalid, NotFound

# A cause is an error code of the REST API, or this.
NO_TOKEN = "no_token"  # noqa: S105
DECLINES = (
    "payment_declined",
    "payment_requires_action",
    "payment_method_unknown",
    "payment_method_unusable",
    "buyer_required",
)
# Excludes a suspension, revocation or rejection: those mean that a user has stopped the agent.
MANDATE_LIMITS = (
    "mandate_required",
    "mandate_expired",
    "mandate_not_started",
    "mandate_scope_mismatch",
    "mandate_limit_exceeded",
)
# No punctuation follows the URL, because it could be copied as part of the link.
PAY_ON_PAGE = (
    "pay at {url} with their own payment method. Give them that link, then read the checkout to"
    " get the order."
)
WITHOUT_TOKEN = f"If you have no payment token, the buyer can {PAY_ON_PAGE}"
ALTERNATIVE = f"The buyer can also {PAY_ON_PAGE}"
BUY_AGAIN = f"Tell the buyer. Only if they want a second order, they can {PAY_ON_PAGE}"
ONE_TAP = "Signed in there, they can approve this order, with one tap if their saved card is shown."
MESSAGES = {NO_TOKEN: WITHOUT_TOKEN, RepeatedPurchase.code: BUY_AGAIN}
NO_FORM = "The buyer's page cannot take payments for this merchant, so you need a payment token."


class BuyerAdvice(NamedTuple):
    url: str
    message: str
    can_pay: bool = True


def cause_of(code: str, invalid_fields: Iterable[str]) -> str:
    """Return the cause of one of the REST API's errors."""
    lacks_token = code == Invalid.code and {"payment", "payment.token"} & set(invalid_fields)
    return NO_TOKEN if lacks_token else code


def buyer_advice(
    request: HttpRequest, principal: Principal, checkout_id: str, *, cause: str, short: bool = False
) -> BuyerAdvice | None:
    """Return the advice for a failed completion, if any. It never hides that failure by raising."""
    if cause not in (*MESSAGES, *DECLINES, *MANDATE_LIMITS):
        return None
    try:
        shop = shop_of(principal.merchant_id)
        # Without a verified entry, the page would pay under the same mandate.
        is_limited = cause in MANDATE_LIMITS and not connection_id_of(principal.actor)
        can_pay = shop.verifies_buyer_entry if is_limited else shop.accepts_buyer_payments
        if not can_pay and cause != NO_TOKEN:
            return None
        checkout = access.checkout(principal, checkout_id)
        require_own_cart(checkout, actor=principal.actor)
    except NotFound, CartNotOwned, OperationalError, InterfaceError:
        return None
    base_url = optional_public_url(request)
    is_needed = checkout.amount_total or cause == RepeatedPurchase.code
    if not (base_url and is_needed and checkout.status_at(timezone.now()) == Status.OPEN):
        return None
    make_url = short_buyer_url if short else buyer_url
    url = make_url(
        checkout.id, actor=principal.actor, base_url=base_url, version=checkout.link_version
    )
    if not can_pay:
        return BuyerAdvice(url, NO_FORM, can_pay=False)
    return BuyerAdvice(url, MESSAGES.get(cause, ALTERNATIVE).format(url=url))


def decline_message(session: Session, shop: Shop | None) -> str:
    """Return the session's payment error, followed by the link if the buyer can pay there."""
    if shop and shop.accepts_buyer_payments and session.status == Status.OPEN:
        return f"{session.payment_error} {ALTERNATIVE.format(url=session.buyer_url)}"
    return session.payment_error
