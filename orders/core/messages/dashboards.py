"""The names of the payment providers' dashboards."""

from __future__ import annotations

from orders.handlers.registry import label_of

DASHBOARDS = {
    "stripe": "Stripe Dashboard",
    "adyen": "Adyen Customer Area",
    "braintree": "Braintree Control Panel",
    "shop_pay": "Shopify admin",
}


def dashboard_name(handler: str) -> str:
    """Return a name such as "Stripe Dashboard", to follow "in the"."""
    return DASHBOARDS.get(handler) or f"{label_of(handler)} dashboard"
