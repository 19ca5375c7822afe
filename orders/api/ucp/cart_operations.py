"""UCP's cart operations, for any transport.

A cart is another view of a checkout, with the same id. It can therefore be paid only once, whether
the platform converts it or the buyer follows its link.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from typing import Any

from idempotency.responses import ActionResponse
from orders.api.protocols import checkouts
from orders.api.protocols.calls import Call
from orders.api.protocols.sessions import Session
from orders.api.ucp import messages, operations
from orders.api.ucp.callers import Caller
from orders.api.ucp.capabilities import CART
from orders.api.ucp.carts import read_estimate
from orders.api.ucp.checkouts import render_cart
from orders.api.ucp.fields import Field
from orders.api.ucp.guests import enter_cart
from orders.api.ucp.operations import requires
from orders.core.buyers.buyer_links import BuyerLink
from orders.core.responses import success_response
from orders.errors import ServiceError
from orders.models import CheckoutSession

CART_LIFETIME = 7 * 86_400  # seconds
EMPTIED = {
    "type": "warning",
    "code": "cart_canceled",
    "content": "The cart is empty, so it was canceled. Create a new one for further items.",
}


@requires(CART)
def create(caller: Caller, cart: Any, *, key: str, content: str) -> ActionResponse:
    request = read_estimate(cart, merchant_id=caller.shop.id, current=None)
    # Unrelated guests can choose the same key, so it must not lead to an earlier cart.
    call = _call(caller, "create_cart", "" if caller.guest else key, content)
    return operations.open_session(caller, call, request, lifetime=CART_LIFETIME)


@requires(CART)
def get(caller: Caller, cart_id: str) -> ActionResponse:
    return _show(*enter_cart(caller, cart_id))


@requires(CART)
def update(caller: Caller, cart_id: str, cart: Any, *, key: str, content: str) -> ActionResponse:
    caller, cart_id = enter_cart(caller, cart_id, to_change=True)
    call = _call(caller, "update_cart", key, content)
    operations.find_cart(call, cart_id)

    def changes(current: CheckoutSession) -> dict[str, Any]:
        request = read_estimate(cart, merchant_id=caller.shop.id, current=current)
        return operations.changes_of(caller, current, request)

    try:
        if Field(cart)["line_items"].value == []:  # a checkout cannot be empty
            return checkouts.cancel(replace(call, render=partial(_render_emptied, call)), cart_id)
        return checkouts.revise(call, cart_id, changes)
    except ServiceError as error:
        return _reject(caller, cart_id, error)


@requires(CART)
def cancel(caller: Caller, cart_id: str, *, key: str) -> ActionResponse:
    caller, cart_id = enter_cart(caller, cart_id)
    call = _call(caller, "cancel_cart", key)
    current = operations.find_cart(call, cart_id)
    try:
        return checkouts.cancel(call, current.id)
    except ServiceError as error:
        return _reject(caller, cart_id, error)


def _call(caller: Caller, operation: str = "", key: str = "", content: str = "") -> Call:
    call = operations.new_call(caller, operation, key, content)
    return replace(call, render=partial(_render, caller))


def _render(caller: Caller, session: Session) -> dict[str, Any]:
    if not caller.guest:
        return render_cart(session, shop=caller.shop, agreement=caller.agreement)
    # Once the cart has joined an account, a repeat would reveal that account's other orders.
    cart = render_cart(replace(session, repeat=None), shop=caller.shop, agreement=caller.agreement)
    return cart | {"id": BuyerLink.of(session.checkout.id, caller.guest).segment}


def _render_emptied(call: Call, session: Session) -> dict[str, Any]:
    document = call.render(session)
    return {name: document[name] for name in ("ucp", "id", "currency")} | {
        "line_items": [],
        "totals": [{"type": kind, "amount": 0} for kind in ("subtotal", "total")],
        "messages": [EMPTIED],
    }


def _show(caller: Caller, cart_id: str, errors: Sequence[dict[str, Any]] = ()) -> ActionResponse:
    call = _call(caller)
    document = call.render(call.with_repeat(operations.cart_session(call, cart_id)))
    document["messages"] += errors
    return success_response(document)


def _reject(caller: Caller, cart_id: str, error: ServiceError) -> ActionResponse:
    """Return the unchanged cart with the reason. The key is not used up."""
    if operations.is_protocol_error(error) and error.code not in operations.GONE_CODES:
        raise error
    return _show(caller, cart_id, messages.error_messages(error))
