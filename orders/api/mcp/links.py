"""Read the purchase that a pasted link names. The caller's own rights then decide what it sees."""

from __future__ import annotations

import re
from urllib.parse import unquote

from orders.api.mcp import advice
from orders.api.mcp.arguments import CHECKOUT_ID, ORDER_ID, Arguments, Caller
from orders.api.mcp.guests import ID_ARGUMENTS
from orders.api.mcp.shared_orders import shared_with
from orders.core import access
from orders.core.buyers.buyer_links import ID_PREFIX, SEPARATOR
from orders.errors import Invalid, NotFound

LINK = re.compile("://|/buyer/|/account/")
# The order's page and those below it, also in short form, and the page on which the buyer pays.
BUYER_PAGE = re.compile(
    f"/buyer/(?:pay/)?(?:{ID_PREFIX})?([0-9a-f]{{32}}(?:{SEPARATOR}[0-9a-f]+)?)"
)
ACCOUNT_PAGE = re.compile(f"[?&]order=({ORDER_ID.pattern})")
NO_ORDER = (
    "This does not mean that nothing was paid. To see its state, call"
    f" {advice.call('get_checkout', checkout_id='the same value')}."
)


def has_link(arguments: Arguments) -> bool:
    return any(LINK.search(_text(arguments.get(name))) for name in ID_ARGUMENTS)


def without_link(arguments: Arguments) -> Arguments:
    """Replace a link with its id, and any secret. Raises `NotFound` for another site's link."""
    for name in ID_ARGUMENTS:
        text = _text(arguments.get(name))
        if match := BUYER_PAGE.search(text):
            return arguments | {name: ID_PREFIX + match[1]}
        if LINK.search(text):
            if match := ACCOUNT_PAGE.search(text):
                return arguments | {name: match[1]}
            raise NotFound(f"No such {name.removesuffix('_id')}.")
    return arguments


def with_matching_id(caller: Caller, arguments: Arguments) -> Arguments:
    """Replace a checkout's id with its order's where the tool takes that, and the reverse.

    Raises:
        NotFound
        Invalid: the caller's checkout has no order that the caller can read.
    """
    order_id, checkout_id = str(arguments.get("order_id")), str(arguments.get("checkout_id"))
    if ORDER_ID.fullmatch(checkout_id):
        return arguments | {"checkout_id": access.order(caller.principal, checkout_id).checkout_id}
    if "checkout_id" in arguments or not CHECKOUT_ID.fullmatch(order_id):
        return arguments
    visible = access.orders(caller.principal) | shared_with(caller)
    if order := visible.filter(checkout=order_id).order_by("-created_at", "-id").first():
        return arguments | {"order_id": order.id}
    access.checkout(caller.principal, order_id)
    message = "This is a checkout, and it has no order of yours."
    raise Invalid(message, errors={"order_id": [message]}, next_step=NO_ORDER)


def _text(value: object) -> str:
    """Undo the escapes of mail scanners' redirects and of Markdown."""
    return unquote(value).replace("\\", "") if isinstance(value, str) else ""
