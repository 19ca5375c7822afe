"""Disputes opened by a test card or through the control API."""

from __future__ import annotations

import pytest

from orders.sandbox.client import SandboxControl
from tests.orders.sandbox.server import StripeAccount, error_of


def event_types(control: SandboxControl, stripe_account: StripeAccount) -> list[str]:
    return [str(event["type"]) for event in control.events(stripe_account.key)]


class TestDispute:
    def test_is_opened_by_the_dispute_test_card(
        self, stripe_account: StripeAccount, control: SandboxControl
    ) -> None:
        paid = stripe_account.pay(payment_method="pm_card_createDispute")
        [dispute] = stripe_account.client.v1.disputes.list(params={"payment_intent": paid.id}).data

        assert (dispute.amount, dispute.status) == (3500, "needs_response")
        assert event_types(control, stripe_account)[-2:] == [
            "charge.dispute.created",
            "charge.dispute.funds_withdrawn",
        ]

    @pytest.mark.parametrize(
        ("status", "last_event"),
        [
            ("won", "charge.dispute.funds_reinstated"),
            ("lost", "charge.dispute.closed"),
            ("under_review", "charge.dispute.updated"),
        ],
    )
    def test_status_change_emits_an_event(
        self, stripe_account: StripeAccount, control: SandboxControl, status: str, last_event: str
    ) -> None:
        dispute = control.dispute(
            stripe_account.pay().id, amount=1000, reason="product_not_received"
        )
        control.move_dispute(dispute["id"], status)

        [listed] = stripe_account.client.v1.disputes.list().data
        assert (listed.status, listed.amount, listed.reason) == (
            status,
            1000,
            "product_not_received",
        )
        assert event_types(control, stripe_account)[-1] == last_event

    def test_allows_a_refund_once_won(
        self, stripe_account: StripeAccount, control: SandboxControl
    ) -> None:
        paid = stripe_account.pay()
        control.move_dispute(control.dispute(paid.id)["id"], "won")
        assert stripe_account.refund(paid).status == "succeeded"

    def test_inquiry_withdraws_no_funds_and_allows_a_refund(
        self, stripe_account: StripeAccount, control: SandboxControl
    ) -> None:
        paid = stripe_account.pay()
        inquiry = control.dispute(paid.id, reason="inquiry")
        assert inquiry["status"] == "warning_needs_response"
        assert stripe_account.refund(paid).status == "succeeded"
        assert "charge.dispute.funds_withdrawn" not in event_types(control, stripe_account)


class TestPartialDispute:
    def test_leaves_the_remainder_refundable_once_lost(self, stripe_account, control):
        intent = stripe_account.pay(amount=10000)
        dispute = control.dispute(intent.id, amount=3000)
        assert error_of(400, stripe_account.refund, intent, 7000)["code"] == "charge_disputed"

        assert control.move_dispute(dispute["id"], "lost")["is_charge_refundable"]

        assert error_of(400, stripe_account.refund, intent, 7001)["param"] == "amount"
        assert stripe_account.refund(intent).amount == 7000

    def test_can_be_made_unrefundable(self, stripe_account, control):
        intent = stripe_account.pay()
        dispute = control.dispute(intent.id, amount=1000, is_charge_refundable=False)
        control.move_dispute(dispute["id"], "lost")

        assert error_of(400, stripe_account.refund, intent, 500)["code"] == "charge_disputed"


@pytest.mark.parametrize("status", ["appeal_needs_response", "appeal_under_review"])
def test_appeal_keeps_the_money_withdrawn(stripe_account, control, status):
    dispute = control.move_dispute(control.dispute(stripe_account.pay().id)["id"], status)

    assert (dispute["status"], dispute["is_charge_refundable"]) == (status, False)
    assert [entry["amount"] for entry in dispute["balance_transactions"]] == [-3500]
