"""Completion errors that occur before the provider is called."""

from __future__ import annotations

import json
from datetime import UTC, datetime, timedelta

import pytest
import time_machine

from orders.sandbox.client import SandboxControl
from tests.orders.api.payments import charges
from tests.support.shops.shop import Shop, new_key


class TestRejectionBeforeTheCharge:
    def test_leaves_the_key_unused(self, acme: Shop, stripe: SandboxControl) -> None:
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

    def test_applies_to_a_total_that_cannot_be_charged(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        tiny = {"name": "Pin", "quantity": 1, "unit_amount": 1}
        checkout = acme.checkout(line_items=[tiny], shipping_amount=48)

        response = acme.complete(checkout, new_key())

        assert (response.status, list(response.json()["errors"])) == (400, ["amount_total"])
        assert acme.get(f"/checkout/{checkout}").json()["status"] == "open"
        assert not stripe.requests(account=acme.account)

    def test_applies_to_cancelled_and_expired_checkouts(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        canceled, expired = acme.checkout(), acme.checkout(expires_in=1)
        assert acme.call("POST", f"/checkout/{canceled}/cancel").json()["status"] == "canceled"

        response = acme.complete(canceled, new_key())
        with time_machine.travel(datetime.now(UTC) + timedelta(seconds=2)):
            late = acme.complete(expired, new_key())
            session = acme.get(f"/checkout/{expired}").json()

        assert (response.status, response.json()["code"]) == (409, "checkout_canceled")
        assert (late.status, late.json()["code"]) == (409, "checkout_expired")
        assert session["status"] == "expired"
        assert charges(stripe, acme) == 0

    def test_appears_in_the_audit_log_and_the_completion_attempts(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, first, second = acme.checkout(), new_key(), new_key()
        acme.complete(checkout, first)
        acme.complete(checkout, first)
        acme.complete(checkout, second)
        acme.call("POST", f"/checkout/{checkout}/cancel", key=new_key())  # not a completion attempt

        rejected = acme.mutations(idempotency_key=second)
        attempts = acme.get(f"/checkout/{checkout}").json()["complete_attempts"]

        assert rejected[0]["local_status"] == "refused"
        assert rejected[0]["preconditions"] == [{"name": "no_live_charge", "passed": False}]
        assert [(attempt["idempotency_key"], attempt["outcome"]) for attempt in attempts] == [
            (first, "fresh"),
            (first, "replayed"),
            (second, "refused:checkout_already_completed"),
        ]


class TestOrderIdCollision:
    def test_is_detected_before_the_provider_is_called(
        self, acme: Shop, stripe: SandboxControl, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        from orders.checkouts import charge
        from orders.models.orders import derive_order_id

        existing_id = acme.complete(acme.checkout(), new_key()).json()["order_id"]
        real = derive_order_id

        def colliding(*, salt: int = 0, **parts: object) -> str:
            return real(salt=salt, **parts) if salt else existing_id  # type: ignore[arg-type]

        monkeypatch.setattr(charge, "derive_order_id", colliding)
        order = acme.complete(acme.checkout(), new_key()).json()

        assert order["order_id"] != existing_id
        assert json.loads(json.dumps(order))["status"] == "confirmed"
        assert charges(stripe, acme) == 2
