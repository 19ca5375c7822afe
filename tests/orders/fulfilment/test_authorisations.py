"""Authorisations that expire at the provider or are captured outside Sarvex."""

from __future__ import annotations

import pytest

from orders.models import Operation
from orders.sandbox.client import SandboxControl
from tests.orders.api.payments import audit_entries, capture_elsewhere, payment_of, stripe_client
from tests.support.shops.shop import Shop, new_key


class TestAnAuthorisation:
    def test_expiry_reopens_the_checkout(self, acme: Shop, stripe: SandboxControl) -> None:
        checkout = acme.checkout(capture="manual")
        first = acme.complete(checkout, new_key()).json()
        stripe.expire(first["payment"]["reference"])

        acme.post_events(stripe, "payment_intent.canceled")
        acme.post_events(stripe, "payment_intent.canceled")

        order = acme.order(first["order_id"])
        assert (order["status"], order["payment"]["status"]) == ("cancelled", "voided")
        assert acme.get(f"/checkout/{checkout}").json()["status"] == "open"
        entries = audit_entries(acme, first["order_id"], "transition")
        assert [(entry["to_status"], entry["actor"]) for entry in entries] == [
            ("cancelled", "system:stripe-event")
        ]
        second = acme.complete(checkout, new_key())
        assert second.status == 200
        assert second.json()["order_id"] != first["order_id"]
        assert acme.complete(checkout, new_key()).json()["order_id"] == second.json()["order_id"]

    @pytest.mark.extended
    def test_dashboard_capture_is_synced(self, acme: Shop, stripe: SandboxControl) -> None:
        order_id = acme.bought(capture="manual")
        captured = stripe_client(acme, stripe).v1.payment_intents.capture(
            payment_of(acme, order_id)
        )
        assert captured.status == "succeeded"
        acme.post_events(stripe, "payment_intent.succeeded")

        order = acme.order(order_id)
        assert (order["status"], order["amount_captured"]) == ("confirmed", 3500)
        assert acme.order_action(order_id, "capture").status == 409
        assert Operation.objects.filter(order_id=order_id, type="capture").count() == 0

    def test_partial_external_capture_is_synced_with_its_amount(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id = acme.bought(capture="manual")
        capture_elsewhere(acme, stripe, payment_of(acme, order_id), 3000)

        response = acme.order_action(order_id, "capture")

        assert (response.status, response.json()["code"]) == (409, "invalid_transition")
        assert "captured" in response.json()["detail"]
        order = acme.order(order_id)
        assert (order["status"], order["amount_captured"]) == ("confirmed", 3000)
        assert order["amount_refundable"] == 3000
        assert acme.order_action(order_id, "refund").json()["order"]["status"] == "refunded"
        assert stripe.summary(acme.account).amount_refunded == 3000

    @pytest.mark.slow
    def test_partial_capture_before_the_order_exists_is_recorded_on_the_order(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key = acme.checkout(capture="manual"), new_key()
        stripe.fault("drop_after", account=acme.account, method="POST")
        assert acme.complete(checkout, key).status == 202
        [intent] = [
            event["data"]["object"]["id"]
            for event in stripe.events(acme.account)
            if event["type"] == "payment_intent.created"
        ]
        capture_elsewhere(acme, stripe, intent, 3000)

        acme.post_events(stripe, "payment_intent.succeeded")

        [order] = acme.orders(checkout_session_id=checkout)
        assert (order["status"], order["amount_captured"]) == ("confirmed", 3000)
        assert acme.complete(checkout, key).json()["amount_captured"] == 3000
