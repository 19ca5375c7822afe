"""Extend the order tools to the orders that a buyer shares. Their checkouts stay private."""

from __future__ import annotations

from typing import Any

from django.db.models import QuerySet

from orders.api.mcp.advice import UNVERIFIED
from orders.api.mcp.arguments import Caller
from orders.api.mcp.next_steps import amended
from orders.api.public_url import optional_public_url
from orders.base.actor_names import connection_id_of
from orders.buyers.shared_orders import orders_of_email
from orders.core import access
from orders.core.buyers.buyer_links import account_path
from orders.errors import NotFound, first_or_404
from orders.models import Buyer, Connection, Order

# These belong to the client that placed the order.
PRIVATE_FIELDS = (
    "checkout_id",
    "checkout_session_id",
    "idempotency_key",
    "mandate_id",
    "metadata",
    "note",
)
CAN_SHARE = "To show you the other orders of their email, the buyer can share them at {url}"


def sharing_buyer(caller: Caller) -> Buyer | None:
    """Not cached, so that unsharing takes effect at once. A cart's secret is for one order only."""
    connection_id = connection_id_of(caller.principal.actor)
    if caller.guest or not connection_id:
        return None
    sharing = Connection.objects.filter(id=connection_id, shares_orders=True, revoked_at=None)
    return Buyer.objects.filter(connections__in=sharing).first()


def shared_with(caller: Caller) -> QuerySet[Order]:
    buyer = sharing_buyer(caller)
    return orders_of_email(buyer) if buyer else Order.objects.none()


def visible_order(caller: Caller, order_id: str) -> Order:
    """Raises `NotFound`."""
    try:
        return access.order(caller.principal, order_id)
    except NotFound as error:
        return first_or_404(shared_with(caller).filter(id=order_id), error.detail)


def as_shown_to(caller: Caller, order: Order, result: dict[str, Any]) -> dict[str, Any]:
    """Mark a shared order's result. Its link needs the buyer's session, so it grants nothing."""
    actor = caller.principal.actor
    if order.actor == actor or not connection_id_of(actor):
        return result
    result = {name: value for name, value in result.items() if name not in PRIVATE_FIELDS}
    if "requests" in result:
        result["requests"] = [request | {"reason": None} for request in result["requests"]]
    if "next_step" in result:
        result = amended(result, warning=UNVERIFIED)
    if url := account_url(caller):
        result["order_url"] = f"{url}?order={order.id}"
    return result | {"shared": True}


def sharing_advice(caller: Caller) -> str:
    """Do not say whether the email has other orders."""
    if caller.guest or sharing_buyer(caller):
        return ""
    return CAN_SHARE.format(url=account_url(caller) or "their account page.")


def account_url(caller: Caller) -> str:
    base_url = optional_public_url(caller.request)
    return base_url.rstrip("/") + account_path(caller.principal.merchant_id) if base_url else ""
