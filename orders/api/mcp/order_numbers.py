"""Find the order that a tool's `order_id` names by its number.

Anyone can guess a number, so it is enough only for a caller that acts for one buyer. An agent's key
with orders of several buyers must add the order's email. A guest always needs the cart's secret.
"""

from __future__ import annotations

import re

from django.db.models import Q

from orders.api.mcp.arguments import ORDER_ID, Arguments, Caller
from orders.api.mcp.shared_orders import shared_with
from orders.base.actor_names import connection_id_of
from orders.base.order_numbers import serial_in, toggle_hash_prefix
from orders.core import access
from orders.core.access import Principal
from orders.core.buyers.buyer_links import ID_PREFIX, SEPARATOR
from orders.errors import Invalid, NotFound, invalid
from orders.models import Order
from orders.search.labels import without_id_label
from orders.search.references import SERIAL_WAS_SHOWN, numbered_by_store

MAX_MATCHES = 20
CHECK_NUMBER = (
    "You see only your own orders, so this does not mean that nothing was paid. Check the number,"
    " and any `email`, with the buyer."
)
ASK_FOR_EMAIL = (
    "You order for several buyers, so a number is not enough. Ask the buyer for the order's email"
    " and send it as `email`, or use the `order_id` of an earlier result."
)
USE_ID = "Ask the buyer which order they mean, and send its `order_id` from list_orders."
CHOOSE = "Each `order_id` here has had this number: {}. Check which order the buyer means."


def with_order_id(caller: Caller, arguments: Arguments, *, read_only: bool = False) -> Arguments:
    """Return the arguments without `email`, and with the order's id in place of a number."""
    return resolve_number(caller, arguments, read_only=read_only)[0]


def resolve_number(caller: Caller, given: Arguments, *, read_only: bool) -> tuple[Arguments, str]:
    """Return the result of `with_order_id`, and a warning if other orders once had the number.

    Raises:
        NotFound
        Invalid: several orders have, or have had, this number, or no email confirms it.
    """
    arguments, principal = dict(given), caller.principal
    number, email = arguments.get("order_id"), arguments.pop("email", "")
    if not isinstance(email, str):
        raise invalid("email", "Must be a string.")
    if caller.guest or not isinstance(number, str) or not _may_be_number(number):
        return arguments, ""
    names = _spellings(number.strip())
    orders = _numbered(caller, names)
    if email := email.strip().lower():
        orders = [order for order in orders if order.buyer.get("email", "").lower() == email]
    if not orders:
        raise NotFound("No such order.", next_step=CHECK_NUMBER)
    order, *rivals = [o for o in orders if read_only and o.public_number in names] or orders
    needs_email = not email and _has_other_buyers(principal, order, read_only=read_only)
    choice = CHOOSE.format(", ".join(f"{o.id} of {o.created_at:%Y-%m-%d}" for o in orders))
    if rivals:
        message = "Several orders have had this number."
        next_step = ASK_FOR_EMAIL if needs_email else choice
        raise Invalid(message, errors={"order_id": [message]}, next_step=next_step)
    if needs_email:
        if order.buyer.get("email"):
            message = "Required with an order's number."
            raise Invalid(f"email: {message}", errors={"email": [message]}, next_step=ASK_FOR_EMAIL)
        message = "This order has no email, so its number is not enough."
        raise Invalid(message, errors={"order_id": [message]}, next_step=USE_ID)
    return arguments | {"order_id": order.id}, choice if len(orders) > 1 else ""


def _may_be_number(text: str) -> bool:
    is_id = ORDER_ID.fullmatch(text) or text.startswith(ID_PREFIX) or SEPARATOR in text
    return not is_id and len(text) <= 500 and bool(re.search("[0-9]", text))


def _spellings(text: str) -> set[str]:
    numbers = {text, text.upper(), without_id_label(text) or text}
    return numbers | set(map(toggle_hash_prefix, numbers))


def _numbered(caller: Caller, names: set[str]) -> list[Order]:
    serials = set(filter(None, map(serial_in, names)))
    is_named = Q(merchant_order_id__in=names) | Q(SERIAL_WAS_SHOWN, serial__in=serials)
    is_named |= Q(id__in=list(numbered_by_store(names, [caller.principal.merchant_id])))
    visible = access.orders(caller.principal) | shared_with(caller)
    return list(visible.filter(is_named).order_by()[:MAX_MATCHES])


def _has_other_buyers(principal: Principal, order: Order, *, read_only: bool) -> bool:
    if connection_id_of(principal.actor) or not principal.is_agent:
        return False
    if email := order.buyer.get("email"):
        is_same = Q(buyer__has_key="email", buyer__email__iexact=email)
    elif address := order.shipping_address:
        is_same = Q(buyer=order.buyer, shipping_address=address)
    else:  # nothing shows that two such orders have one buyer
        is_same = Q(buyer=order.buyer) if read_only else Q(id=order.id)
    return access.orders(principal).exclude(is_same).exists()
