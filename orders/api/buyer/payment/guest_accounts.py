"""Decide whether a purchase on the payment page belongs to the buyer who is signed in."""

from __future__ import annotations

from dataclasses import replace
from secrets import token_hex
from typing import Any

from django.http import HttpRequest
from django.utils import timezone
from django.utils.translation import gettext as _
from django.utils.translation import gettext_noop

from orders.api.buyer.account import sessions
from orders.api.buyer.account.languages import remember_language
from orders.api.buyer.budgets.budget_box import SIGN_IN_AGAIN, BudgetInvalid, is_signed_in
from orders.api.buyer.payment.open_purchases import OpenPurchase, read_open_purchase
from orders.api.buyer.payment.tickets import Ticket
from orders.api.protocols.sign_ins import is_sign_in_enabled
from orders.base.actor_names import connection_id_of, is_guest
from orders.checkouts.guest_carts import is_own_cart, join_account
from orders.core.buyers.buyer_links import BuyerLink
from orders.core.charge_details import SAVED
from orders.models import Connection

NOT_OWN_EMAIL = gettext_noop(
    "This browser is signed in as %(email)s. If that is not you, untick the budget. Otherwise, use"
    " that email for this order. Your payment was not sent."
)


def with_session(request: HttpRequest, purchase: OpenPurchase) -> OpenPurchase:
    """Add the signed-in buyer and, on a guest's cart, their only assistant or the chosen one."""
    if is_own_cart(purchase.principal.actor):  # the browser may still be the first person's
        return purchase
    buyer = sessions.signed_in_buyer(request, purchase.checkout.merchant_id)
    purchase = replace(purchase, signed_in=buyer, buyer=buyer)
    if not connection_id_of(purchase.principal.actor):  # there, the page may offer a tap first
        purchase = paid_by(purchase)
    assistants = _assistants(purchase)
    if len(assistants) > 1:
        assistants = [each for each in assistants if each.id == request.GET.get("assistant")]
    return replace(purchase, offered=next(iter(assistants), None))


def paid_by(purchase: OpenPurchase, email: str = "", *, handler: str = "") -> OpenPurchase:
    """Leave the session out of an order with another email, since the device may be shared.

    A tap can be a gift: it uses the account's own method, whose owner gets an email.
    """
    is_tap = handler == SAVED and purchase.saved_method
    if purchase.account_id and purchase.has_other_email(email) and not is_tap:
        return replace(purchase, buyer=None, offered=None)
    return purchase


def account_context(purchase: OpenPurchase, ticket: Ticket) -> dict[str, Any]:
    """Show who is signed in, or invite a guest to sign in, where the budget box does neither."""
    merchant_id, assistants = purchase.checkout.merchant_id, _assistants(purchase)
    context: dict[str, Any] = {"other_account": purchase.other_account}
    if len(assistants) > 1:
        context = {"assistants": assistants, "chosen": purchase.offered}
    context |= _readers(purchase)
    if purchase.connection or is_own_cart(purchase.principal.actor):
        return context
    if purchase.buyer:
        return context | {"account_email": purchase.buyer.email}
    if is_guest(purchase.principal.actor) and is_sign_in_enabled(merchant_id):
        context["guest_sign_in_url"] = sessions.sign_in_url(merchant_id, next_path=ticket.path)
    return context


def identify_payer(
    request: HttpRequest, purchase: OpenPurchase, ticket: Ticket, attempt: dict[str, Any]
) -> tuple[OpenPurchase, Ticket]:
    """Apply the attempt's email, and give a guest's cart to the assistant that gets a budget.

    Raises `BudgetInvalid`.
    """
    checkout, now = purchase.checkout, timezone.now()
    purchase = paid_by(purchase, attempt["email"], handler=attempt.get("handler", ""))
    if "budget" in attempt and purchase.other_account:
        raise BudgetInvalid(_(NOT_OWN_EMAIL) % {"email": purchase.other_account.email})
    if purchase.buyer and purchase.account_id:
        remember_language(purchase.buyer)
    assistant = purchase.offered
    if not ("budget" in attempt and assistant and is_signed_in(purchase, attempt)):
        return purchase, ticket
    claim = replace(purchase.claim(request, "update_checkout"), actor=assistant.actor)
    join_account(claim, only_for=assistant.buyer.email, now=now)
    link = BuyerLink.of(checkout.id, assistant.actor)
    if (joined := read_open_purchase(link, now=now)) is None:
        raise BudgetInvalid(_(SIGN_IN_AGAIN))
    joined = replace(joined, opened_carts=purchase.opened_carts)
    return with_session(request, joined), replace(ticket, link=link)


def _readers(purchase: OpenPurchase) -> dict[str, Any]:
    """Say who else will see the order, if the payer may not be the assistant's buyer."""
    connection = None if purchase.offered else purchase.connection
    is_stranger = connection is not None and connection.buyer != purchase.signed_in
    if not (is_stranger or (purchase.other_account and purchase.principal.is_agent)):
        return {}
    return {
        "readers_place": "top" if is_stranger else "payer",
        "reader": connection.label if connection else "",
        "own_cart_token": token_hex(16) if purchase.offers_own_cart else "",
    }


def _assistants(purchase: OpenPurchase) -> list[Connection]:
    if not (purchase.buyer and is_guest(purchase.principal.actor)):
        return []
    return list(purchase.buyer.connections.filter(revoked_at=None).order_by("-created_at"))
