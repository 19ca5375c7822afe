"""A disputed amount is held until the dispute is won, and deducted if it is lost."""

from __future__ import annotations

import pytest

from orders.models import ExternalMovement
from orders.sandbox.client import SandboxControl
from tests.orders.api.payments import audit_entries, money, payment_of
from tests.support.shops.shop import Shop

pytestmark = pytest.mark.slow


class TestADispute:
    @pytest.mark.extended
    @pytest.mark.parametrize(
        ("status", "refundable"),
        [("needs_response", 0), ("lost", 0), ("won", 3500)],
    )
    def test_holds_the_money_until_it_is_won(
        self, acme: Shop, stripe: SandboxControl, status: str, refundable: int
    ) -> None:
        order_id = acme.bought()
        dispute = stripe.dispute(payment_of(acme, order_id), account=acme.account)
        if status != "needs_response":
            stripe.move_dispute(dispute["id"], status)
        acme.post_events(stripe)

        assert acme.order(order_id)["amount_refundable"] == refundable
        response = acme.order_action(order_id, "refund")
        if refundable:
            assert response.status == 200
        else:
            assert response.json()["code"] == "refund_exceeds_captured"
            assert "dispute" in response.json()["violations"][0]
        assert stripe.summary(acme.account).refunds == (1 if refundable else 0)

    def test_that_is_an_inquiry_holds_nothing(self, acme: Shop, stripe: SandboxControl) -> None:
        order_id = acme.bought()
        stripe.dispute(payment_of(acme, order_id), reason="inquiry", account=acme.account)
        acme.post_events(stripe)

        assert money(acme, order_id) == (0, 0, 0, 3500)
        assert acme.order_action(order_id, "refund").status == 200

    @pytest.mark.fast
    def test_escalated_from_an_inquiry_is_flagged_if_it_overlaps_a_refund(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id = acme.bought()
        assert acme.order_action(order_id, "refund", {"amount": 1000}).status == 200
        dispute = stripe.dispute(payment_of(acme, order_id), reason="inquiry", account=acme.account)
        acme.post_events(stripe)
        inquiry_overlaps = ExternalMovement.objects.get(order_id=order_id).overlaps
        stripe.move_dispute(dispute["id"], "needs_response")
        acme.post_events(stripe)

        assert not inquiry_overlaps
        assert ExternalMovement.objects.get(order_id=order_id).overlaps

    @pytest.mark.extended
    def test_of_a_partial_amount_holds_the_total_because_the_provider_allows_no_refund(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id = acme.bought()
        dispute = stripe.dispute(payment_of(acme, order_id), amount=1500, account=acme.account)
        acme.post_events(stripe)

        assert money(acme, order_id) == (0, 0, 1500, 0)
        document = acme.order_action(order_id, "refund", {"amount": 500}).json()
        assert document["code"] == "refund_exceeds_captured"
        assert "holds 15.00 USD of it" in document["violations"][0]
        stripe.move_dispute(dispute["id"], "won")
        acme.post_events(stripe)
        assert acme.order_action(order_id, "refund", {"amount": 500}).status == 200

    def test_that_is_lost_and_then_won_restores_the_amount_once(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id = acme.bought()
        dispute = stripe.dispute(payment_of(acme, order_id), account=acme.account)
        for status in ("lost", "won"):
            stripe.move_dispute(dispute["id"], status)
            acme.post_events(stripe)
        acme.post_events(stripe)

        assert money(acme, order_id) == (0, 0, 0, 3500)
        assert acme.order_action(order_id, "refund").status == 200
        assert acme.order_action(order_id, "refund").status == 409
        assert [
            entry["to_status"] for entry in audit_entries(acme, order_id, "external_dispute")
        ] == [
            "lost",
            "won",
        ]

    @pytest.mark.extended
    def test_after_a_refund_through_sarvex_is_flagged(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id = acme.bought()
        assert acme.order_action(order_id, "refund", {"amount": 1000}).status == 200
        stripe.dispute(payment_of(acme, order_id), amount=3000, account=acme.account)
        acme.post_events(stripe)

        assert ExternalMovement.objects.get(order_id=order_id).overlaps
        assert money(acme, order_id) == (1000, 0, 3000, 0)
