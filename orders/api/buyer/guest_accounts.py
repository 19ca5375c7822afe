"""A signed-in buyer on a link that is not their assistant's, such as a guest's."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from django.http import HttpRequest
from django.utils import timezone
from django.utils.translation import gettext as _

from orders.api.buyer.account import sessions
from orders.api.buyer.account.languages import remember_language
from orders.api.buyer.budget_box import SIGN_IN_AGAIN, BudgetInvalid, is_signed_in
from orders.api.buyer.open_purchases import OpenPurchase, read_open_purchase
from orders.api.buyer.tickets import Ticket
from orders.api.protocols.sign_ins import takes_sign_ins
from orders.base.actor_names import is_guest
from orders.checkouts.guest_carts import join_account
from orders.core.buyer_links import BuyerLink


def with_session(request: HttpRequest, purchase: OpenPurchase) -> OpenPurchase:
    """Add the signed-in buyer. On a guest's cart, offer a budget for their newest assistant."""
    buyer = sessions.signed_in_buyer(request, purchase.checkout.merchant_id)
    if buyer and request.method == "POST":
        remember_language(buyer)
    if not (buyer and is_guest(purchase.principal.actor)):
        return replace(purchase, buyer=buyer)
    connections = buyer.connections.filter(revoked_at=None)
    return replace(purchase, buyer=buyer, offered=connections.order_by("created_at").last())


def account_context(purchase: OpenPurchase, ticket: Ticket) -> dict[str, Any]:
    """Show who is signed in, or invite a guest to sign in, where the budget box does neither."""
    merchant_id = purchase.checkout.merchant_id
    if purchase.connection:
        return {}
    if purchase.buyer:
        return {"account_email": purchase.buyer.email}
    if is_guest(purchase.principal.actor) and takes_sign_ins(merchant_id):
        return {"guest_sign_in_url": sessions.sign_in_url(merchant_id, next_path=ticket.path)}
    return {}


def join_before_paying(
    request: HttpRequest, purchase: OpenPurchase, ticket: Ticket, attempt: dict[str, Any]
) -> tuple[OpenPurchase, Ticket]:
    """Give the cart to the assistant if it gets a budget, or connected after the cart was made.

    Any other may be a second assistant, which must not see the order. Raises `BudgetInvalid`.
    """
    assistant, checkout, now = purchase.offered, purchase.checkout, timezone.now()
    if assistant is None or not is_signed_in(purchase, attempt):
        return purchase, ticket
    if "budget" not in attempt and assistant.created_at < checkout.created_at:
        return purchase, ticket
    claim = purchase.claim(request, "update_checkout")
    join_account(replace(claim, actor=assistant.actor), now=now)
    link = BuyerLink.of(checkout.id, assistant.actor)
    if (joined := read_open_purchase(link, now=now)) is None:
        raise BudgetInvalid(_(SIGN_IN_AGAIN))
    return replace(joined, buyer=purchase.buyer), replace(ticket, link=link)
