"""Completing a checkout: what is refused before the provider is asked."""

from __future__ import annotations

import json
from datetime import UTC, datetime, timedelta

import pytest
import time_machine

from orders.sandbox.client import SandboxControl
from tests.orders.api.payments import charges
from tests.shop import Shop, new_key


class TestARefusalBeforeAnythingBegan:
    def test_does_not_burn_the_key(self, acme: Shop, stripe: SandboxControl) -> None:
        checkout, key = acme.checkout(), new_key()
        path = f"/checkout/{checkout}/complete"

        bad = acme.call("POST", path, {"payment": {"handler": "stripe"}}, key=key)
        unknown = acme.call("POST", path, {"payment": {"handler": "cash", "token": "x"}}, key=key)
        good = acme.complete(checkout, key)

        assert (bad.status, bad.json()["errors"]) == (
            400,
            {"payment.token": ["This field is required."]},
        )
        assert "payment.handler" in unknown.json()["errors"]
        assert good.status == 200

    def test_is_told_for_a_total_that_nobody_would_charge(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        tiny = {"name": "Pin", "quantity": 1, "unit_amount": 1}
        checkout = acme.checkout(line_items=[tiny], shipping_amount=48)

        response = acme.complete(checkout, new_key())

        assert (response.status, list(response.json()["errors"])) == (400, ["amount_total"])
        assert acme.get(f"/checkout/{checkout}").json()["status"] == "open"
        assert not stripe.requests(account=acme.account)

    def test_is_told_for_canceled_and_expired_checkouts(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        canceled, expired = acme.checkout(), acme.checkout(expires_in=1)
        assert acme.call("POST", f"/checkout/{canceled}/cancel").json()["status"] == "canceled"

        response = acme.complete(canceled, new_key())
        with time_machine.travel(datetime.now(UTC) + timedelta(seconds=2)):
            late = acme.complete(expired, new_key())
            seen = acme.get(f"/checkout/{expired}").json()

        assert (response.status, response.json()["code"]) == (409, "checkout_canceled")
        assert (late.status, late.json()["code"]) == (409, "checkout_expired")
        assert seen["status"] == "expired"
        assert charges(stripe, acme) == 0

    def test_stands_in_the_trail_and_among_the_tries(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, first, second = acme.checkout(), new_key(), new_key()
        acme.complete(checkout, first)
        acme.complete(checkout, first)
        acme.complete(checkout, second)
        acme.call("POST", f"/checkout/{checkout}/cancel", key=new_key())  # no try to complete it

        refused = acme.mutations(idempotency_key=second)
        tries = acme.get(f"/checkout/{checkout}").json()["complete_attempts"]

        assert refused[0]["local_status"] == "refused"
        assert refused[0]["preconditions"] == [{"name": "no_live_charge", "passed": False}]
        assert [(one["idempotency_key"], one["outcome"]) for one in tries] == [
            (first, "fresh"),
            (first, "replayed"),
            (second, "refused:checkout_already_completed"),
        ]


class TestAnOrderIdThatIsTaken:
    def test_is_found_before_the_provider_is_asked(
        self, acme: Shop, stripe: SandboxControl, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        from orders.checkouts import charge
        from orders.models.orders import derive_order_id

        taken = acme.complete(acme.checkout(), new_key()).json()["order_id"]
        real = derive_order_id

        def colliding(*, salt: int = 0, **parts: object) -> str:
            return real(salt=salt, **parts) if salt else taken  # type: ignore[arg-type]

        monkeypatch.setattr(charge, "derive_order_id", colliding)
        order = acme.complete(acme.checkout(), new_key()).json()

        assert order["order_id"] != taken
        assert json.loads(json.dumps(order))["status"] == "confirmed"
        assert charges(stripe, acme) == 2
