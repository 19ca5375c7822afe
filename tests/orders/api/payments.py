"""Inspect payments, and change them at the provider outside Sarvex."""

from __future__ import annotations

from typing import Any

import stripe as sdk

from orders.sandbox.client import SandboxControl
from tests.support.shops.shop import Shop


def charges(stripe: SandboxControl, shop: Shop) -> int:
    """Return how many charges the shop's Stripe account really has."""
    return stripe.summary(shop.account).charges


def payment_of(shop: Shop, order_id: str) -> str:
    """Return the provider's id of an order's payment."""
    reference: str = shop.order(order_id)["payment"]["reference"]
    return reference


def money(shop: Shop, order_id: str) -> tuple[int, int, int, int]:
    """Return the refunded, externally refunded, disputed and refundable amounts."""
    order = shop.order(order_id)
    return (
        order["amount_refunded"],
        order["amount_refunded_externally"],
        order["amount_disputed"],
        order["amount_refundable"],
    )


def audit_entries(shop: Shop, order_id: str, kind: str) -> list[dict[str, Any]]:
    """Return an order's audit entries of one type."""
    return [entry for entry in shop.mutations(order_id=order_id) if entry["mutation_type"] == kind]


def capture_elsewhere(shop: Shop, stripe: SandboxControl, payment: str, amount: int) -> None:
    """Capture part of a payment directly at Stripe, which releases the rest."""
    captured = stripe_client(shop, stripe).v1.payment_intents.capture(
        payment, params={"amount_to_capture": amount}
    )
    assert captured.amount_received == amount


def stripe_client(shop: Shop, stripe: SandboxControl) -> Any:
    """Return a Stripe SDK client for the merchant's account at the simulator."""
    return sdk.StripeClient(shop.account, base_addresses={"api": stripe.base_url})
