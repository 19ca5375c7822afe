"""Compare an order's amounts with the provider's."""

from __future__ import annotations

from typing import Any

import requests

from orders.models import Operation, Order
from orders.sandbox.client import SandboxControl
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import Shop


def provider_payment(stripe: SandboxControl, shop: Shop, payment: str) -> dict[str, Any]:
    """Return a payment intent from the simulator, with its charge."""
    response = requests.get(
        f"{stripe.base_url}/v1/payment_intents/{payment}",
        params={"expand[0]": "latest_charge"},
        auth=(shop.account, ""),
        timeout=TEST_TIMEOUT,
    )
    response.raise_for_status()
    intent: dict[str, Any] = response.json()
    return intent


def assert_matches_provider(stripe: SandboxControl, shop: Shop, order_id: str) -> Order:
    """Assert that an order with no pending operation matches its payment, and return it."""
    order = Order.objects.get(id=order_id)
    intent = provider_payment(stripe, shop, order.payment_reference)
    charge = intent["latest_charge"]
    status = {"succeeded": "captured", "requires_capture": "authorized", "canceled": "voided"}
    payment_status = order.payment_status if order.amount_captured == 0 else "captured"
    assert payment_status == status[intent["status"]]
    assert order.amount_captured == intent["amount_received"]
    # Stripe reports a voided authorisation as a refund of the uncaptured amount.
    assert order.amount_refunded == (charge["amount_refunded"] if charge["captured"] else 0)
    assert order.amount_refund_pending == 0
    refunds = Operation.objects.filter(order=order, type="refund", status="succeeded")
    refunded_by_sarvex = sum(refund.amount for refund in refunds if refund.reversed_at is None)
    assert order.amount_refunded == refunded_by_sarvex + order.amount_refunded_externally
    assert order.amount_refunded <= order.amount_captured
    return order
