"""Find the order that a tool's `order_id` names by its number.

Anyone can guess a number, so it is enough only for a caller that acts for one buyer. An agent's key
must add the order's email. A guest always needs the cart's secret.
"""

from __future__ import annotations

import re

from django.db.models import Q

from orders.api.mcp.arguments import ORDER_ID, Arguments, Caller
from orders.api.mcp.shared_keys import pop_email, serves_many
from orders.api.mcp.shared_orders import shared_with
from orders.base.emails import is_same_email
from orders.base.order_numbers import serial_in, toggle_hash_prefix
from orders.base.typed_text import plain_digits
from orders.core import access
from orders.core.buyers.buyer_links import ID_PREFIX, SEPARATOR
from orders.errors import Invalid, NotFound
from orders.models import Order
from orders.search.labels import without_id_label
from orders.search.references import SERIAL_WAS_SHOWN, numbered_by_store

MAX_MATCHES = 20
CHECK_NUMBER = (
    "You see only your own orders, so this does not mean that nothing was paid. Check the number,"
    " and any `email`, with the buyer."
)
NO_MATCH = "None of your orders has this number and email. An order without an email needs its id."
CHOOSE = "Each `order_id` here has had this number: {}. Check which order the buyer means."


def with_order_id(caller: Caller, arguments: Arguments) -> Arguments:
    """Return the arguments without `email`, and with the order's id in place of a number."""
    return resolve_number(caller, arguments, read_only=False)[0]


def resolve_number(caller: Caller, given: Arguments, *, read_only: bool) -> tuple[Arguments, str]:
    """Return the result of `with_order_id`, and a warning if other orders once had the number.

    Raises:
        NotFound
        Invalid: several orders have, or have had, this number, or no email confirms it.
    """
    arguments, number = dict(given), given.get("order_id")
    is_number = not caller.guest and isinstance(number, str) and _may_be_number(number)
    email = pop_email(arguments, required=is_number and serves_many(caller))
    if not is_number:
        return arguments, ""
    names = _spellings(str(number).strip())
    orders = _numbered(caller, names)
    if email:
        orders = [order for order in orders if is_same_email(order.buyer.get("email"), email)]
    if not orders:
        raise NotFound(NO_MATCH if email else "No such order.", next_step=CHECK_NUMBER)
    order, *rivals = [o for o in orders if read_only and o.public_number in names] or orders
    choice = CHOOSE.format(", ".join(f"{o.id} of {o.created_at:%Y-%m-%d}" for o in orders))
    if rivals:
        message = "Several orders have had this number."
        raise Invalid(message, errors={"order_id": [message]}, next_step=choice)
    return arguments | {"order_id": order.id}, choice if len(orders) > 1 else ""


def _may_be_number(text: str) -> bool:
    is_id = ORDER_ID.fullmatch(text) or text.startswith(ID_PREFIX) or SEPARATOR in text
    return not is_id and len(text) <= 500 and bool(re.search(r"\d", text))


def _spellings(text: str) -> set[str]:
    plain = plain_digits(text).strip()
    numbers = {text, plain, plain.upper(), without_id_label(plain) or plain}
    return numbers | set(map(toggle_hash_prefix, numbers))


def _numbered(caller: Caller, names: set[str]) -> list[Order]:
    serials = set(filter(None, map(serial_in, names)))
    is_named = Q(merchant_order_id__in=names) | Q(SERIAL_WAS_SHOWN, serial__in=serials)
    is_named |= Q(id__in=list(numbered_by_store(names, [caller.principal.merchant_id])))
    visible = access.orders(caller.principal) | shared_with(caller)
    return list(visible.filter(is_named).order_by()[:MAX_MATCHES])
