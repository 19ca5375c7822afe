"""Create payment intents directly at the Stripe simulator, bypassing Sarvex."""

from __future__ import annotations

from typing import Any

import requests

from orders.sandbox.client import SandboxControl
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import Shop, new_key


def make_intent(
    stripe: SandboxControl, shop: Shop, operation_id: str, *, confirm: bool = True
) -> str:
    """Create an intent with an operation's metadata but another idempotency key; return its id.

    Without `confirm` the card is not charged, as when Stripe fails between creation and
    confirmation.
    """
    card = {"confirm": "true", "payment_method": "pm_card_visa", "error_on_requires_action": "true"}
    response = requests.post(
        f"{stripe.base_url}/v1/payment_intents",
        auth=(shop.account, ""),
        headers={"Idempotency-Key": new_key("elsewhere")},
        data={
            "amount": 3500,
            "currency": "usd",
            "allowed_payment_method_types[0]": "card",
            "metadata[sarvex_operation]": operation_id,
            **(card if confirm else {}),
        },
        timeout=TEST_TIMEOUT,
    )
    response.raise_for_status()
    intent_id: str = response.json()["id"]
    return intent_id


def charge_at(stripe: SandboxControl, shop: Shop, **metadata: str) -> str:
    """Charge a card in the merchant's account, as another integration would."""
    data: dict[str, Any] = {
        "amount": 3500,
        "currency": "usd",
        "payment_method": "pm_card_visa",
        "allowed_payment_method_types[0]": "card",
        "error_on_requires_action": "true",
        "confirm": "true",
        **{f"metadata[{name}]": value for name, value in metadata.items()},
    }
    response = requests.post(
        f"{stripe.base_url}/v1/payment_intents",
        data=data,
        auth=(shop.account, ""),
        timeout=TEST_TIMEOUT,
    )
    response.raise_for_status()
    intent_id: str = response.json()["id"]
    return intent_id
