"""The provider answers about another operation: that is not taken for this one's outcome."""

from __future__ import annotations

import json
from typing import Any

import pytest
import requests

from orders.sandbox.client import SandboxControl
from tests.orders.api.intents import make_intent
from tests.orders.api.problems import why
from tests.patience import PATIENCE
from tests.shop import Shop, new_key

pytestmark = pytest.mark.slow


class TestAnAnswerAboutAnotherOperation:
    """Two answers that were swapped on their way."""

    def theirs(self, shop: Shop, stripe: SandboxControl) -> dict[str, Any]:
        """Return another payment, as the provider tells of it."""
        made = make_intent(stripe, shop, "op_of_somebody_else")
        response = requests.get(
            f"{stripe.base_url}/v1/payment_intents/{made}",
            auth=(shop.account, ""),
            timeout=PATIENCE,
        )
        payment: dict[str, Any] = response.json()
        return payment

    def answered(self, shop: Shop, stripe: SandboxControl, body: Any, **fault: Any) -> None:
        stripe.fault("error_after", account=shop.account, body=json.dumps(body), **fault)

    def test_is_not_taken_for_the_charges_own(self, acme: Shop, stripe: SandboxControl) -> None:
        checkout, key, theirs = acme.checkout(), new_key(), self.theirs(acme, stripe)
        self.answered(acme, stripe, theirs, method="POST", status=200)

        swapped = acme.complete(checkout, key)
        known = acme.complete(checkout, key)

        assert why(swapped) == "other_payment"
        assert known.status == 200
        assert known.json()["payment"]["reference"] != theirs["id"]
        assert stripe.summary(acme.account).charges == 2

    def test_is_not_taken_for_a_decline(self, acme: Shop, stripe: SandboxControl) -> None:
        checkout, key = acme.checkout(), new_key()
        declined = {
            "type": "card_error",
            "code": "card_declined",
            "message": "Your card was declined.",
            "payment_intent": self.theirs(acme, stripe),
        }
        self.answered(acme, stripe, {"error": declined}, method="POST", status=402)

        assert why(acme.complete(checkout, key)) == "other_payment"
        assert acme.complete(checkout, key).status == 200

    @pytest.mark.parametrize("verb", ["capture", "void"])
    def test_is_not_taken_for_what_became_of_the_payment(
        self, acme: Shop, stripe: SandboxControl, verb: str
    ) -> None:
        order, key, theirs = acme.bought(capture="manual"), new_key(), self.theirs(acme, stripe)
        theirs["status"] = "succeeded" if verb == "capture" else "canceled"
        self.answered(acme, stripe, theirs, method="POST", status=200)

        assert acme.ask(order, verb, {}, key=key).status == 202
        assert acme.ask(order, verb, {}, key=key).status == 200

    def test_is_not_taken_for_the_refunds_own(self, acme: Shop, stripe: SandboxControl) -> None:
        first, second = acme.bought(), acme.bought()
        assert acme.ask(first, "refund", {"amount": 1000}).status == 200
        [theirs] = requests.get(
            f"{stripe.base_url}/v1/refunds", auth=(acme.account, ""), timeout=PATIENCE
        ).json()["data"]
        key = new_key()
        self.answered(acme, stripe, theirs, method="POST", status=200)

        swapped = acme.ask(second, "refund", {"amount": 1000}, key=key)
        known = acme.ask(second, "refund", {"amount": 1000}, key=key)

        assert (why(swapped), known.status) == ("other_payment", 200)
        assert known.json()["reference"] != theirs["id"]

    def test_is_not_taken_for_what_is_looked_up(self, acme: Shop, stripe: SandboxControl) -> None:
        order, key = acme.bought(capture="manual"), new_key()
        stripe.fault("drop_after", account=acme.account, method="POST")
        acme.ask(order, "void", {}, key=key)
        theirs = {**self.theirs(acme, stripe), "status": "succeeded"}
        self.answered(acme, stripe, theirs, method="GET", status=200)

        assert acme.ask(order, "void", {}, key=key).status == 202
        assert acme.ask(order, "void", {}, key=key).status == 200
