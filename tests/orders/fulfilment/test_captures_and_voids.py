"""Capturing and voiding a payment that was already captured or released outside Sarvex."""

from __future__ import annotations

from typing import Any

import pytest
import stripe as sdk

from orders.sandbox.client import SandboxControl
from tests.orders.api.order_actions import ready, state
from tests.orders.api.payments import payment_of
from tests.support.shops.shop import Shop, new_key

pytestmark = pytest.mark.slow


class TestACapture:
    @pytest.mark.fast
    def test_cancels_the_order_if_the_authorisation_has_expired(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key = acme.checkout(capture="manual"), new_key()
        order = acme.complete(checkout, new_key()).json()
        stripe.expire(order["payment"]["reference"], canceled=False)

        response = acme.order_action(order["order_id"], "capture", key=key)
        again = acme.order_action(order["order_id"], "capture", key=key)

        assert (response.status, response.json()["code"]) == (402, "payment_declined")
        assert response.json()["decline_code"] == "charge_expired_for_capture"
        assert again.content == response.content
        assert state(acme, order["order_id"]) == ("cancelled", "voided")
        assert acme.get(f"/checkout/{checkout}").json()["status"] == "open"
        assert acme.complete(checkout, new_key()).status == 200

    @pytest.mark.extended
    def test_succeeds_if_the_payment_is_already_captured(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id = ready(acme, "capture")
        stripe_at(acme, stripe).v1.payment_intents.capture(payment_of(acme, order_id))

        assert acme.order_action(order_id, "capture").status == 200
        assert state(acme, order_id) == ("confirmed", "captured")
        assert stripe.summary(acme.account).amount_captured == 3500


class TestAVoid:
    @pytest.mark.extended
    def test_reports_an_external_capture_and_refunds_nothing(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id, key = ready(acme, "void"), new_key()
        stripe_at(acme, stripe).v1.payment_intents.capture(payment_of(acme, order_id))

        response = acme.order_action(order_id, "void", key=key)
        again = acme.order_action(order_id, "void", key=key)

        assert (response.status, response.json()["code"]) == (409, "invalid_transition")
        assert response.json()["violations"]
        assert again.content == response.content
        assert state(acme, order_id) == ("created", "captured")
        assert stripe.summary(acme.account).refunds == 0
        assert acme.order_action(order_id, "refund").status == 200

    def test_leaves_its_checkout_completed(self, acme: Shop, stripe: SandboxControl) -> None:
        checkout = acme.checkout(capture="manual")
        order_id = acme.complete(checkout, new_key()).json()["order_id"]
        acme.order_action(order_id, "void")

        response = acme.complete(checkout, new_key())

        assert (response.status, response.json()["code"]) == (409, "checkout_already_completed")
        assert response.json()["order_id"] == order_id


def stripe_at(shop: Shop, stripe: SandboxControl) -> Any:
    """Return a Stripe client for acting on the merchant's account outside Sarvex."""
    return sdk.StripeClient(shop.account, base_addresses={"api": stripe.base_url})
