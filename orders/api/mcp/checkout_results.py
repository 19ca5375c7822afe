"""Render a checkout as a tool result, with its payment handlers and next step."""

from __future__ import annotations

from datetime import datetime
from typing import Any

from orders.api.authentication import OPERATOR
from orders.api.mcp import advice
from orders.api.mcp.arguments import Caller
from orders.api.mcp.budgets import budget_for
from orders.api.mcp.cards.cart_meta import has_page
from orders.api.mcp.next_steps import OpenCart, cart_step, payment_step
from orders.api.mcp.order_status import status_fields
from orders.api.mcp.prices import order_prices, with_prices
from orders.api.protocols.checkouts import has_late_payment, unless_lost
from orders.api.protocols.shops import Shop, shop_of
from orders.api.public_url import optional_public_url
from orders.base.actor_names import connection_id_of, is_guest
from orders.checkouts.repeats import AGENT, Purchaser, Repeat, find_repeat
from orders.checkouts.seen_totals import record_seen
from orders.core import access
from orders.core.checkouts import checkout_for_reader, with_buyer_url
from orders.models import CheckoutSession, Operation

Status = CheckoutSession.Status


def can_complete(shop: Shop, actor: str) -> bool:
    """Whether the actor is offered complete_checkout."""
    return shop.offers_completion and not is_guest(actor)


def payment_handlers(shop: Shop) -> list[dict[str, Any]]:
    return [
        {"handler": handler, "methods": list(settings.payment_methods)}
        | ({"network_id": settings.network_id} if settings.network_id else {})
        for handler, settings in shop.handlers.items()
    ]


def current_checkout(caller: Caller, checkout_id: str) -> dict[str, Any]:
    """Return the checkout as a tool's result. Raises `NotFound`, and as `lost_in_restore`."""
    with unless_lost(caller.call(), checkout_id):
        checkout = access.checkout(caller.principal, checkout_id)
        document = checkout_for_reader(caller.principal, checkout, now=caller.now)
        if not caller.from_card:
            record_seen(checkout, caller.principal, now=caller.now)
    is_canceled = checkout.status == Status.CANCELED
    return checkout_result(caller, document if is_canceled else with_prices(document, checkout))


def checkout_result(caller: Caller, checkout: dict[str, Any]) -> dict[str, Any]:
    principal, shop = caller.principal, shop_of(caller.principal.merchant_id)
    base_url = optional_public_url(caller.request)
    checkout = with_buyer_url(checkout, actor=principal.actor, base_url=base_url)
    result, status = {"checkout_id": checkout["id"], **checkout}, checkout["status"]
    if status == Status.OPEN:
        result["payment_handlers"] = payment_handlers(shop)
    if next_action := (checkout["operation"] or {}).get("next_action"):
        next_step = payment_step(is_paying=False, needs_buyer=True)
        return result | {"action_url": next_action["url"], "next_step": next_step}
    if _has_failed(checkout) and has_late_payment(caller.call(), checkout["id"]):
        next_step = payment_step(is_paying=False, needs_review=True)
        return result | {"payment_unconfirmed": True, "next_step": next_step}
    if status == Status.OPEN:
        return result | payment_advice(caller, checkout)
    if status == Status.COMPLETED and checkout["order_id"]:
        order = access.order(principal, checkout["order_id"])
        return result | status_fields(caller, order) | order_prices(order)
    if status == Status.COMPLETING:
        return result | {"next_step": payment_step(is_paying=False)}
    closed = {Status.COMPLETED: advice.PAID_BY_OTHER, Status.CANCELED: advice.CANCELLED}
    return result | {"next_step": closed.get(status, advice.CLOSED)}


def payment_advice(caller: Caller, checkout: dict[str, Any]) -> dict[str, Any]:
    """Return the `payment_handlers` and `next_step` of an open checkout with its `buyer_url`."""
    shop, purchaser = shop_of(caller.principal.merchant_id), AGENT
    cart, handlers = _open_cart(caller, checkout, shop), payment_handlers(shop)
    if connection_id_of(caller.principal.actor) and cart.can_complete and not cart.is_free:
        budget = budget_for(caller, checkout)
        purchaser = budget.purchaser
        handlers = [budget.handler, *handlers] if budget.handler else handlers
        if budget.handler or cart.has_page:
            cart = cart._replace(budget_step=budget.next_step)
    result: dict[str, Any] = {"payment_handlers": handlers}
    if not caller.guest and (repeat := _repeat(caller, checkout, purchaser)):
        result["repeat_of"] = repeat.reference
        cart = cart._replace(
            repeat_of=repeat.reference,
            repeat_description=repeat.description,
            is_over_repeat_limit=repeat.is_over_limit,
        )
    return result | {"next_step": cart_step(cart)}


def _open_cart(caller: Caller, checkout: dict[str, Any], shop: Shop) -> OpenCart:
    principal, messages = caller.principal, checkout.get("messages", ())
    # A guest's cart that has joined an account has another actor.
    can_change = principal.role != OPERATOR and caller.guest in ("", principal.actor)
    fields = [message["field"] for message in messages if message["type"] == "error"]
    is_free = not (fields or checkout["amount_total"])
    return OpenCart(
        can_change=can_change,
        can_complete=can_change and can_complete(shop, principal.actor),
        has_page=has_page(checkout),
        is_free=is_free,
        error_fields=fields,
        lacks_address="shipping_address" in fields and not checkout["shipping_address"],
        has_invalid_code=any(message["code"] == "discount_code_invalid" for message in messages),
        has_failed=_has_failed(checkout),
        notes=[advice.FEES if "fees" in checkout else "", advice.KEEP_ID if caller.guest else ""],
    )


def _has_failed(checkout: dict[str, Any]) -> bool:
    return (checkout["operation"] or {}).get("status") == Operation.Status.FAILED


def _repeat(caller: Caller, document: dict[str, Any], purchaser: Purchaser) -> Repeat | None:
    actor = caller.principal.actor
    if document.get("version") == 1 or connection_id_of(actor):  # no typed email matters
        names = "id", "merchant_id", "line_items", "buyer", "shipping_address", "metadata"
        checkout = CheckoutSession(pricing={}, **{name: document[name] for name in names})
        checkout.created_at = datetime.fromisoformat(document["created_at"])
    else:
        checkout = access.checkout(caller.principal, document["id"])
    return find_repeat(checkout, purchaser, actor=actor, now=caller.now)
