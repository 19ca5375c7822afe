"""Capturing part of an authorisation releases the rest."""

from __future__ import annotations

import pytest

from tests.orders.api.order_actions import sent, state
from tests.orders.api.payments import capture_elsewhere, money, payment_of

pytestmark = pytest.mark.slow


class TestAPartialCapture:
    @pytest.mark.extended
    @pytest.mark.parametrize("legacy", [False, True])
    @pytest.mark.parametrize("amount", [1000, 1750, 3500])
    def test_can_be_refunded_up_to_its_amount(self, acme, stripe, legacy, amount):
        stripe.configure_account(acme.account, legacy_partial_capture=legacy)
        order_id = acme.bought(capture="manual")

        capture = acme.order_action(order_id, "capture", {"amount": amount}).json()
        acme.post_events(stripe)

        assert capture["amount"] == capture["order"]["amount_captured"] == amount
        assert state(acme, order_id) == ("confirmed", "captured")
        assert money(acme, order_id) == (0, 0, 0, amount)
        assert acme.order_action(order_id, "capture", {"amount": 100}).status == 409
        assert acme.order_action(order_id, "refund", {"amount": amount + 1}).status == 409
        assert acme.order_action(order_id, "refund").json()["amount"] == amount
        acme.post_events(stripe)
        assert money(acme, order_id) == (amount, 0, 0, 0)

    @pytest.mark.extended
    def test_in_the_dashboard_is_not_a_refund(self, acme, stripe):
        stripe.configure_account(acme.account, legacy_partial_capture=True)
        order_id = acme.bought(capture="manual")
        capture_elsewhere(acme, stripe, payment_of(acme, order_id), 1000)
        acme.refund_in_dashboard(stripe, order_id, 300)
        acme.post_events(stripe)

        assert money(acme, order_id) == (300, 300, 0, 700)

    @pytest.mark.fast
    @pytest.mark.parametrize(("fault", "requests"), [("drop_after", 1), ("rate_limited", 2)])
    def test_keeps_its_amount_on_a_retry(self, acme, stripe, fault, requests):
        order_id = acme.bought(capture="manual")
        stripe.fault(fault, account=acme.account, method="POST")
        assert acme.order_action(order_id, "capture", {"amount": 1000}, key="key").status in (
            202,
            503,
        )

        assert acme.order_action(order_id, "capture", {"amount": 2000}, key="key").status == 409
        assert acme.order_action(order_id, "capture", {"amount": 1000}, key="key").status == 200
        assert acme.order(order_id)["amount_captured"] == 1000
        assert len(sent(stripe, acme, "capture")) == requests

    @pytest.mark.fast
    def test_fails_if_another_amount_was_captured(self, acme, stripe):
        order_id = acme.bought(capture="manual")
        capture_elsewhere(acme, stripe, payment_of(acme, order_id), 3500)

        assert acme.order_action(order_id, "capture", {"amount": 1000}).status == 409
        assert acme.order(order_id)["amount_captured"] == 3500

    def test_rejects_invalid_amounts(self, acme, stripe):
        order_id = acme.bought(capture="manual", currency="kwd")

        for amount in (0, -10, 3510, 1001, None, "1000", 10.5):
            response = acme.order_action(order_id, "capture", {"amount": amount}, key="key")
            assert (response.status, list(response.json()["errors"])) == (400, ["amount"])
        assert acme.order_action(order_id, "capture", {"amount": 1000}, key="key").status == 200
