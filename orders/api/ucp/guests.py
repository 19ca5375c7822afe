"""Give guests their carts. As in Sarvex's MCP tools, a cart's id ends with its secret."""

from __future__ import annotations

from dataclasses import replace

from orders.api.authentication import Forbidden
from orders.api.lost import lost_in_restore
from orders.api.protocols.guest_access import cart_actors, guest
from orders.api.ucp.callers import Caller
from orders.core.buyers.buyer_links import SEPARATOR
from orders.errors import NotFound


def enter_cart(caller: Caller, cart_id: str, *, to_change: bool = False) -> tuple[Caller, str]:
    """Return a guest as the cart's owner, and the plain id. Other callers stay as they are.

    Raises:
        NotFound, Forbidden, and the errors of `lost_in_restore`.
    """
    if not caller.guest:
        return caller, cart_id
    plain_id, _, secret = cart_id.partition(SEPARATOR)
    creator, owner = cart_actors(caller.shop.id, plain_id, secret)
    if not owner:
        raise lost_in_restore(caller.shop.id, [plain_id]) or NotFound("No such cart.")
    if to_change and owner != creator:
        raise Forbidden("This cart has joined a buyer's account. Only the buyer can change it.")
    return replace(caller, principal=guest(caller.shop.id, owner), guest=creator), plain_id
