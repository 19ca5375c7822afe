"""A provider response about another operation is never used as this operation's outcome."""

from __future__ import annotations

import json
from typing import Any

import pytest
import requests

from orders.sandbox.client import SandboxControl
from tests.orders.api.intents import make_intent
from tests.orders.api.problems import unknown_reason
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import Shop, new_key

pytestmark = pytest.mark.slow


class TestResponseAboutAnotherOperation:
    """Two responses were swapped in transit."""

    def other_payment(self, shop: Shop, stripe: SandboxControl) -> dict[str, Any]:
        """Return the provider's representation of an unrelated payment."""
        intent = make_intent(stripe, shop, "op_unrelated")
        response = requests.get(
            f"{stripe.base_url}/v1/payment_intents/{intent}",
            auth=(shop.account, ""),
            timeout=TEST_TIMEOUT,
        )
        payment: dict[str, Any] = response.json()
        return payment

    def respond_with(self, shop: Shop, stripe: SandboxControl, body: Any, **fault: Any) -> None:
        stripe.fault("error_after", account=shop.account, body=json.dumps(body), **fault)

    def test_does_not_settle_a_charge(self, acme: Shop, stripe: SandboxControl) -> None:
        checkout, key, other_payment = acme.checkout(), new_key(), self.other_payment(acme, stripe)
        self.respond_with(acme, stripe, other_payment, method="POST", status=200)

        swapped = acme.complete(checkout, key)
        resolved = acme.complete(checkout, key)

        assert unknown_reason(swapped) == "other_payment"
        assert resolved.status == 200
        assert resolved.json()["payment"]["reference"] != other_payment["id"]
        assert stripe.summary(acme.account).charges == 2

    def test_does_not_decline_a_charge(self, acme: Shop, stripe: SandboxControl) -> None:
        checkout, key = acme.checkout(), new_key()
        declined = {
            "type": "card_error",
            "code": "card_declined",
            "message": "Your card was declined.",
            "payment_intent": self.other_payment(acme, stripe),
        }
        self.respond_with(acme, stripe, {"error": declined}, method="POST", status=402)

        assert unknown_reason(acme.complete(checkout, key)) == "other_payment"
        assert acme.complete(checkout, key).status == 200

    @pytest.mark.parametrize("action", ["capture", "void"])
    def test_does_not_settle_an_operation_on_the_payment(
        self, acme: Shop, stripe: SandboxControl, action: str
    ) -> None:
        order, key, other_payment = (
            acme.bought(capture="manual"),
            new_key(),
            self.other_payment(acme, stripe),
        )
        other_payment["status"] = "succeeded" if action == "capture" else "canceled"
        self.respond_with(acme, stripe, other_payment, method="POST", status=200)

        assert acme.order_action(order, action, {}, key=key).status == 202
        assert acme.order_action(order, action, {}, key=key).status == 200

    def test_does_not_settle_a_refund(self, acme: Shop, stripe: SandboxControl) -> None:
        first, second = acme.bought(), acme.bought()
        assert acme.order_action(first, "refund", {"amount": 1000}).status == 200
        [other_refund] = requests.get(
            f"{stripe.base_url}/v1/refunds", auth=(acme.account, ""), timeout=TEST_TIMEOUT
        ).json()["data"]
        key = new_key()
        self.respond_with(acme, stripe, other_refund, method="POST", status=200)

        swapped = acme.order_action(second, "refund", {"amount": 1000}, key=key)
        resolved = acme.order_action(second, "refund", {"amount": 1000}, key=key)

        assert (unknown_reason(swapped), resolved.status) == ("other_payment", 200)
        assert resolved.json()["reference"] != other_refund["id"]

    def test_does_not_settle_a_look_up(self, acme: Shop, stripe: SandboxControl) -> None:
        order, key = acme.bought(capture="manual"), new_key()
        stripe.fault("drop_after", account=acme.account, method="POST")
        acme.order_action(order, "void", {}, key=key)
        other_payment = {**self.other_payment(acme, stripe), "status": "succeeded"}
        self.respond_with(acme, stripe, other_payment, method="GET", status=200)

        assert acme.order_action(order, "void", {}, key=key).status == 202
        assert acme.order_action(order, "void", {}, key=key).status == 200
