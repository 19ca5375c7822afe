"""Set up and inspect captures, voids and refunds."""

from __future__ import annotations

from fnmatch import fnmatch
from typing import Any

from orders.sandbox.client import SandboxControl
from tests.support.shops.shop import Shop

# Stripe's path for each operation type.
PATHS = {
    "capture": "/v1/payment_intents/*/capture",
    "void": "/v1/payment_intents/*/cancel",
    "refund": "/v1/refunds",
}


def ready(shop: Shop, operation_type: str) -> str:
    """Return the id of an order that allows this operation type."""
    return shop.bought(capture="automatic" if operation_type == "refund" else "manual")


def state(shop: Shop, order_id: str) -> tuple[str, str]:
    """Return the order status and the payment status."""
    order = shop.order(order_id)
    return order["status"], order["payment"]["status"]


def sent(stripe: SandboxControl, shop: Shop, operation_type: str) -> list[dict[str, Any]]:
    """Return the provider's received requests of this operation type, oldest first."""
    return [
        request
        for request in stripe.requests(account=shop.account)
        if request["method"] == "POST" and fnmatch(request["path"], PATHS[operation_type])
    ]
