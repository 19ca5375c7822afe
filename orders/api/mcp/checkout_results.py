"""Render a checkout as a tool result, with its payment handlers and next step."""

from __future__ import annotations

from datetime import datetime
from typing import Any

from orders.api.mcp import advice
from orders.api.mcp.arguments import Caller
from orders.api.mcp.budgets import BY_REASON, PAY, PAY_AGAIN, budget_for
from orders.api.mcp.order_status import status_fields
from orders.api.mcp.prices import order_prices, with_prices
from orders.api.protocols.checkouts import has_late_payment, unless_lost
from orders.api.protocols.shops import Shop, shop_of
from orders.api.public_url import optional_public_url
from orders.base.actor_names import connection_id_of, is_guest
from orders.checkouts.repeats import AGENT, Purchaser, Repeat, find_repeat
from orders.checkouts.saved_payment import REPEAT_LIMIT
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
    base_url, completes = (
        optional_public_url(caller.request),
        can_complete(shop, caller.guest or principal.actor),
    )
    checkout = with_buyer_url(checkout, actor=principal.actor, base_url=base_url)
    result, status = {"checkout_id": checkout["id"], **checkout}, checkout["status"]
    if status == Status.OPEN:
        result["payment_handlers"] = payment_handlers(shop)
    if next_action := (checkout["operation"] or {}).get("next_action"):
        next_step = advice.NEEDS_BUYER if completes else advice.NEEDS_BUYER_ON_PAGE
        return result | {"action_url": next_action["url"], "next_step": next_step}
    has_failed = (checkout["operation"] or {}).get("status") == Operation.Status.FAILED
    if has_failed and has_late_payment(caller.call(), checkout["id"]):
        next_step = advice.NEEDS_REVIEW if completes else advice.NEEDS_REVIEW_ON_PAGE
        return result | {"payment_unconfirmed": True, "next_step": next_step}
    if status == Status.OPEN:
        return result | payment_advice(caller, checkout)
    if status == Status.COMPLETED and checkout["order_id"]:
        order = access.order(principal, checkout["order_id"])
        return result | status_fields(caller, order) | order_prices(order)
    if status == Status.COMPLETING:
        return result | {"next_step": advice.PENDING if completes else advice.PENDING_ON_PAGE}
    next_step = advice.PAID_BY_OTHER if status == Status.COMPLETED else advice.CLOSED
    return result | {"next_step": next_step}


def payment_advice(caller: Caller, checkout: dict[str, Any]) -> dict[str, Any]:
    """Return the `payment_handlers` and `next_step` of an open checkout with its `buyer_url`."""
    actor, shop = caller.guest or caller.principal.actor, shop_of(caller.principal.merchant_id)
    completes, handlers = can_complete(shop, actor), payment_handlers(shop)
    errors = [message for message in checkout.get("messages", ()) if message["type"] == "error"]
    is_free = not (errors or checkout["amount_total"])
    page_can_fix = all(error["field"].startswith(("shipping_", "buyer.")) for error in errors)
    has_page = page_can_fix and checkout["buyer_url"] and (is_free or shop.accepts_buyer_payments)
    if errors:
        steps = [advice.NOT_READY, advice.NO_TOKEN_ADVICE if has_page else ""]
    elif not completes:
        steps = [advice.GIVE_LINK if has_page else advice.CANNOT_PAY]
    elif is_free:
        steps = [advice.FREE]
    else:
        steps = [advice.READY, advice.NO_TOKEN_ADVICE if has_page else ""]
    purchaser = AGENT
    if connection_id_of(actor) and completes and not is_free:
        budget = budget_for(caller, checkout)
        purchaser = budget.purchaser
        handlers = [budget.handler, *handlers] if budget.handler else handlers
        if budget.handler and not errors:
            steps = [budget.next_step]
        elif has_page and not budget.handler:
            steps = [advice.NOT_READY if errors else "", budget.next_step]
    repeat = None if caller.guest else _repeat(caller, checkout, purchaser)
    needs_buyer = bool(repeat and repeat.is_over_limit and purchaser.limits_repeats)
    if repeat and steps == [PAY]:
        steps = [f"{REPEAT_LIMIT} {BY_REASON[REPEAT_LIMIT]}" if needs_buyer else PAY_AGAIN]
    steps = [_unless_code_failed(step, checkout) for step in steps]
    if "fees" in checkout:
        includes_tax = checkout.get("prices", {}).get("includes_tax")
        steps.insert(0, advice.FEES_WITH_TAX if includes_tax else advice.FEES)
    result: dict[str, Any] = {"payment_handlers": handlers}
    if repeat:
        result["repeat_of"], can_name = repeat.reference, completes and not needs_buyer
        warning = advice.repeat_warning(repeat.reference, must_be_named=can_name)
        steps = [repeat.description, warning, *steps]
    return result | {"next_step": " ".join(filter(None, steps))}


def _unless_code_failed(step: str, checkout: dict[str, Any]) -> str:
    """Replace the advice to pay if the buyer expects a discount that the total lacks."""
    codes = {message["code"] for message in checkout.get("messages", ())}
    is_in_doubt = "discount_code_invalid" in codes and step in (PAY, PAY_AGAIN, advice.READY)
    return advice.INVALID_CODE if is_in_doubt else step


def _repeat(caller: Caller, document: dict[str, Any], purchaser: Purchaser) -> Repeat | None:
    actor = caller.principal.actor
    if document.get("version") == 1 or connection_id_of(actor):  # no typed email matters
        names = "id", "merchant_id", "line_items", "buyer", "shipping_address", "metadata"
        checkout = CheckoutSession(pricing={}, **{name: document[name] for name in names})
        checkout.created_at = datetime.fromisoformat(document["created_at"])
    else:
        checkout = access.checkout(caller.principal, document["id"])
    return find_repeat(checkout, purchaser, actor=actor, now=caller.now)
