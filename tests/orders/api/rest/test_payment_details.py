"""Stored payment details: the card, a refund's bank reference and a dispute's deadline."""

from __future__ import annotations

from datetime import timedelta

import pytest

from orders.models import ExternalMovement, Operation
from orders.sandbox.client import SandboxControl
from tests.orders.api.payments import payment_of
from tests.support.shops.shop import Shop

pytestmark = pytest.mark.slow


def charge_of(shop: Shop) -> Operation:
    return Operation.objects.get(merchant=shop.id, type="charge")


class TestACharge:
    def test_stores_the_card(self, acme: Shop) -> None:
        acme.bought("pm_sandbox_google_pay")

        method = {"type": "card", "brand": "visa", "last4": "4242", "wallet": "google_pay"}
        assert charge_of(acme).payment_method == method

    def test_stores_a_declined_card(self, acme: Shop) -> None:
        assert acme.complete(acme.checkout(), "buy", "pm_card_chargeDeclined").status == 402

        assert charge_of(acme).payment_method["last4"] == "0002"

    def test_stores_the_card_after_a_lost_response(self, acme: Shop) -> None:
        checkout = acme.checkout()
        assert acme.complete(checkout, "buy", "pm_sandbox_drop_after").status == 202
        assert charge_of(acme).payment_method == {}

        assert acme.complete(checkout, "buy", "pm_sandbox_drop_after").status == 200
        assert charge_of(acme).payment_method["last4"] == "4242"


class TestARefund:
    def test_stores_the_bank_reference(self, acme: Shop) -> None:
        assert acme.order_action(acme.bought(), "refund").status == 200

        refund = Operation.objects.get(merchant=acme.id, type="refund")
        assert len(refund.trace_reference) == 23

    def test_gets_a_late_bank_reference_from_an_event(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        assert acme.order_action(acme.bought(), "refund").status == 200
        refunds = Operation.objects.filter(merchant=acme.id, type="refund")
        refunds.update(trace_reference="")
        stripe.end_refund(refunds.get().reference, "succeeded")

        acme.post_events(stripe, "refund.updated")

        assert len(refunds.get().trace_reference) == 23

    @pytest.mark.extended
    def test_external_refund_stores_the_bank_reference(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id = acme.bought()
        stripe.dashboard_refund(payment_of(acme, order_id), 500, account=acme.account)
        acme.post_events(stripe)

        assert len(ExternalMovement.objects.get(order_id=order_id).trace_reference) == 23


class TestADispute:
    @pytest.mark.extended
    def test_stores_the_evidence_deadline(self, acme: Shop, stripe: SandboxControl) -> None:
        order_id = acme.bought()
        dispute = stripe.dispute(payment_of(acme, order_id), account=acme.account)
        acme.post_events(stripe)
        movement = ExternalMovement.objects.get(order_id=order_id)

        assert movement.answer_due_at is not None
        left = movement.answer_due_at - movement.created_at
        assert timedelta(days=13) < left <= timedelta(days=14)

        # Its status here is "open" before and after.
        stripe.move_dispute(dispute["id"], "under_review")
        acme.post_events(stripe)
        later = ExternalMovement.objects.get(order_id=order_id)
        assert (later.status, later.answer_due_at) == ("open", None)
