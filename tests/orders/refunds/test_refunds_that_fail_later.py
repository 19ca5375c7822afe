"""After a refund fails at the bank, its amount can be refunded again, once."""

from __future__ import annotations

import pytest

from orders.sandbox.client import SandboxControl
from tests.orders.api.payments import audit_entries, money, payment_of
from tests.support.shops.shop import Shop

pytestmark = pytest.mark.slow


class TestARefundThatFailsLater:
    def test_releases_its_amount_once_if_it_was_pending(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id = acme.bought("pm_card_pendingRefund")
        response = acme.order_action(order_id, "refund", {"amount": 1000}, key="pending-1")
        assert response.status == 202
        assert response.json()["error"]["code"] == "refund_pending"
        assert acme.order(order_id)["amount_refund_pending"] == 1000
        stripe.end_refund(
            response.json()["reference"], "failed", failure_reason="lost_or_stolen_card"
        )

        for _ in range(2):
            acme.post_events(stripe, "refund.failed", "refund.updated")

        order = acme.order(order_id)
        assert (order["amount_refund_pending"], order["amount_refunded"]) == (0, 0)
        retry = acme.order_action(order_id, "refund", {"amount": 1000}, key="pending-1")
        assert (retry.status, retry.json()["code"]) == (402, "payment_declined")
        assert retry.json()["decline_code"] == "lost_or_stolen_card"
        assert acme.order_action(order_id, "refund").status == 202

    def test_a_pending_refund_can_still_succeed(self, acme: Shop, stripe: SandboxControl) -> None:
        order_id = acme.bought("pm_card_pendingRefund")
        response = acme.order_action(order_id, "refund", key="pending-1")
        stripe.end_refund(response.json()["reference"], "succeeded")
        acme.post_events(stripe, "refund.updated")

        assert acme.order(order_id)["status"] == "refunded"
        response = acme.order_action(order_id, "refund", key="pending-1")
        assert (response.status, response.replayed) == (200, True)

    def test_releases_its_amount_once_if_it_had_succeeded(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id = acme.bought()
        assert acme.order_action(order_id, "refund").status == 200
        refund = acme.operations(order_id=order_id)[0]
        stripe.end_refund(refund["reference"], "failed")

        for _ in range(2):
            acme.post_events(stripe)

        order = acme.order(order_id)
        assert (order["amount_refunded"], order["payment"]["status"]) == (0, "captured")
        assert order["status"] == "refunded"  # statuses move forward only
        assert acme.operations(order_id=order_id)[0]["reversed_at"]
        assert [entry["local_status"] for entry in audit_entries(acme, order_id, "refund")] == [
            "succeeded",
            "reversed",
        ]
        assert acme.order_action(order_id, "refund").status == 200
        assert acme.order_action(order_id, "refund").status == 409

    def test_makes_room_for_a_later_external_refund(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id = acme.bought()
        assert acme.order_action(order_id, "refund").status == 200
        stripe.end_refund(acme.operations(order_id=order_id)[0]["reference"], "failed")
        stripe.dashboard_refund(payment_of(acme, order_id), 3000, account=acme.account)

        responses = acme.post_events(stripe, "refund.created")

        assert {response.status for response in responses} == {200}
        assert money(acme, order_id) == (3000, 3000, 0, 500)
