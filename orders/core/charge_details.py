"""The details of a charge that are fixed when it is accepted, and stored with its operation."""

from __future__ import annotations

from dataclasses import dataclass

from orders.models import CheckoutSession

MAX_DESCRIPTION_LENGTH = 250


@dataclass(frozen=True, slots=True, kw_only=True)
class Payment:
    """A handler name and payment token. `return_url` allows a hand-off to the buyer."""

    handler: str
    token: str
    method: str = "card"
    return_url: str = ""


def describe(checkout: CheckoutSession, order_id: str) -> str:
    """Return the payment's description for the provider's dashboard."""
    items = ", ".join(
        f"{item['quantity']} × {item.get('name') or item.get('sku') or 'item'}"
        for item in checkout.line_items
    )
    description = " ".join(f"Order {checkout.merchant_order_id or order_id}: {items}".split())
    if len(description) <= MAX_DESCRIPTION_LENGTH:
        return description
    return f"{description[: MAX_DESCRIPTION_LENGTH - 1]}…"
