"""Make a test purchase through the normal payment flow."""

from __future__ import annotations

from dataclasses import replace
from datetime import datetime
from hashlib import sha256

import orjson

from idempotency.responses import ActionResponse, Claim
from orders.checkouts.complete_checkout import complete_checkout
from orders.checkouts.create_checkout import Basket, create_checkout
from orders.core.charge_details import Payment
from orders.errors import Invalid
from orders.handlers.registry import amounts_of, capabilities_of
from orders.merchants.providers import Modes, modes_of
from orders.models import Merchant

AMOUNT = 1000  # minor units
ORDER_NUMBER_PREFIX = "TEST-"
NEEDS_TEST_MODE = "A test purchase needs a provider with test credentials."


class NotInTestMode(Invalid):
    """The credentials may move real money, or the provider has no reusable test token."""


def testable_handlers(modes: Modes) -> list[str]:
    return [name for name in modes.test if capabilities_of(name).test_token]


def create_test_checkout(*, merchant: Merchant, handler: str, claim: Claim, now: datetime) -> str:
    """Return the checkout's id, the same for a repeated claim. Raises `NotInTestMode`.

    The order has a number of its own, which keeps it out of a connected store: that may be live.
    """
    if handler not in modes_of(merchant).test:
        raise NotInTestMode(NEEDS_TEST_MODE)
    amount = max(AMOUNT, amounts_of(handler).minimums.get(merchant.currency, 0))
    number = ORDER_NUMBER_PREFIX + sha256(claim.key.encode()).hexdigest()[:8].upper()
    basket = Basket(
        currency=merchant.currency,
        line_items=[{"name": "Test purchase", "quantity": 1, "unit_amount": amount}],
        metadata={"merchant_order_id": number},
    )
    creation = replace(claim, key=f"{claim.key}:checkout", route="create_checkout", subject="")
    return str(orjson.loads(create_checkout(claim=creation, basket=basket, now=now).body)["id"])


def make_test_purchase(
    *, merchant: Merchant, handler: str, claim: Claim, now: datetime
) -> tuple[str, ActionResponse]:
    """Return the checkout's id and the payment's response. A repeated claim buys nothing more.

    Raises:
        NotInTestMode: nothing was created.
        ServiceError: as `create_checkout` and `complete_checkout` do.
    """
    if handler not in testable_handlers(modes_of(merchant)):
        raise NotInTestMode(NEEDS_TEST_MODE)
    checkout_id = create_test_checkout(merchant=merchant, handler=handler, claim=claim, now=now)
    response = complete_checkout(
        claim=replace(claim, route="complete_checkout", subject=checkout_id),
        payment=Payment(handler=handler, token=capabilities_of(handler).test_token),
        expected_amount_total=None,
        buyer=None,
        now=now,
    )
    return checkout_id, response
