"""Pending operations, partial captures and free orders are not discrepancies."""

from __future__ import annotations

import pytest

from orders.models import ExternalMovement
from tests.orders.reconciliation.test_event_timing import hand_off
from tests.orders.reconciliation.test_reconcile_provider import reconciled
from tests.support.database.restores import after_restore, close_all, lose_purchase
from tests.support.shops.shop import new_key

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("alone")]


@pytest.fixture(params=["nightly", "after restore"])
def compare(request, acme):
    def run():
        if request.param == "nightly":
            return reconciled(acme)[0]
        close_all()
        return "".join(after_restore())

    return run


class TestReconciliation:
    @pytest.mark.extended
    def test_finds_nothing_and_keeps_the_hand_off(self, acme, stripe, compare):
        stripe.configure_account(acme.account, legacy_partial_capture=True)
        checkout = acme.checkout()
        intent = hand_off(acme, checkout).json()["reference"]
        acme.order_action(acme.bought("pm_card_pendingRefund"), "refund", {"amount": 1000})
        acme.order_action(acme.bought(capture="manual"), "capture", {"amount": 1000})
        acme.bought(discount_amount=3500)

        output = compare()

        assert "pi_" not in output.replace("revoke_api_key", "")
        assert acme.get("{m}/anomalies").json()["data"] == []
        assert acme.complete(checkout, new_key()).json()["code"] == "checkout_in_progress"
        stripe.authenticate(intent)
        assert hand_off(acme, checkout).status == 200

    @pytest.mark.extended
    def test_accepts_a_pending_refund_together_with_an_unsent_refund(self, acme):
        order_id = acme.bought("pm_card_pendingRefund")
        acme.order_action(order_id, "refund", {"amount": 1000})
        acme.order_action(order_id, "refund", {"amount": 500}, headers={"Prefer": "respond-async"})

        assert "pi_" not in reconciled(acme)[0]

    @pytest.mark.sample("nightly")
    def test_holds_the_checkout_of_a_lost_hand_off(self, acme, stripe, compare):
        checkout = acme.checkout()
        intent = hand_off(acme, checkout).json()["reference"]
        lose_purchase(checkout)
        compare()

        assert acme.complete(checkout, new_key()).json()["code"] == "checkout_in_progress"
        assert hand_off(acme, checkout).json()["waiting_for"] == "buyer"
        stripe.authenticate(intent)
        assert hand_off(acme, checkout).status == 200
        assert stripe.summary(acme.account).charges == 1

    @pytest.mark.extended
    def test_keeps_the_reason_of_a_pending_dashboard_refund(self, acme, stripe):
        order_id = acme.bought()
        stripe.configure_account(acme.account, insufficient_balance=True)
        acme.refund_in_dashboard(stripe, order_id, 1000)
        reconciled(acme)
        assert ExternalMovement.objects.get(order=order_id).pending_reason == "insufficient_funds"

        stripe.configure_account(acme.account, insufficient_balance=False)
        reconciled(acme)
        assert ExternalMovement.objects.get(order=order_id).pending_reason == ""
