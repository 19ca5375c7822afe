"""Refunds: amount limits, validation and asynchronous outcomes."""

from __future__ import annotations

from typing import Any

import pytest
import stripe

from orders.sandbox.client import SandboxControl
from tests.orders.sandbox.server import StripeAccount, at_once, error_body


class TestRefund:
    def test_defaults_to_the_full_amount(
        self, stripe_account: StripeAccount, control: SandboxControl
    ) -> None:
        paid = stripe_account.pay()
        refund = stripe_account.refund(paid, reason="requested_by_customer", metadata={"a": "b"})

        assert refund.id.startswith("re_")
        assert (refund.status, refund.amount, refund.currency) == ("succeeded", 3500, "usd")
        assert (refund.charge, refund.payment_intent) == (paid.latest_charge, paid.id)
        charge = stripe_account.charge_of(paid)
        assert (charge.amount_refunded, charge.refunded) == (3500, True)
        assert control.summary(stripe_account.key).amount_refunded == 3500

    def test_defaults_to_the_remainder_after_a_partial_refund(
        self, stripe_account: StripeAccount
    ) -> None:
        paid = stripe_account.pay()
        stripe_account.refund(paid, 1000)
        assert stripe_account.charge_of(paid).refunded is False
        assert stripe_account.refund(paid).amount == 2500
        assert stripe_account.charge_of(paid).refunded is True

    def test_is_listed_by_payment(self, stripe_account: StripeAccount) -> None:
        stripe_account.refund(stripe_account.pay())
        paid = stripe_account.pay()
        refund = stripe_account.refund(paid, 700)

        assert stripe_account.client.v1.refunds.retrieve(refund.id).payment_intent == paid.id
        page = stripe_account.client.v1.refunds.list(params={"payment_intent": paid.id})
        assert [listed.id for listed in page.data] == [refund.id]


class TestRefundValidation:
    def test_rejects_more_than_the_refundable_amount(self, stripe_account: StripeAccount) -> None:
        paid = stripe_account.pay()
        stripe_account.refund(paid, 3000)
        with pytest.raises(stripe.InvalidRequestError) as caught:
            stripe_account.refund(paid, 501)

        assert (caught.value.http_status, caught.value.param) == (400, "amount")
        assert "code" not in error_body(caught.value)

    def test_rejects_a_fully_refunded_charge(self, stripe_account: StripeAccount) -> None:
        paid = stripe_account.pay()
        stripe_account.refund(paid)
        with pytest.raises(stripe.InvalidRequestError) as caught:
            stripe_account.refund(paid)
        assert caught.value.code == "charge_already_refunded"

    @pytest.mark.parametrize("amount", [0, -1, "1e3"])
    def test_rejects_an_invalid_amount(self, stripe_account: StripeAccount, amount: Any) -> None:
        with pytest.raises(stripe.InvalidRequestError) as caught:
            stripe_account.refund(stripe_account.pay(), amount)
        assert caught.value.code == "parameter_invalid_integer"

    def test_misspelt_amount_does_not_refund_in_full(
        self, stripe_account: StripeAccount, control: SandboxControl
    ) -> None:
        with pytest.raises(stripe.InvalidRequestError) as caught:
            stripe_account.refund(stripe_account.pay(), amuont=5)
        assert caught.value.code == "parameter_unknown"
        assert control.summary(stripe_account.key).refunds == 0

    def test_suggests_cancelling_an_uncaptured_payment(self, stripe_account: StripeAccount) -> None:
        with pytest.raises(stripe.InvalidRequestError, match="cancel"):
            stripe_account.refund(stripe_account.hold())

    def test_rejects_unsupported_precision(self, stripe_account: StripeAccount) -> None:
        paid = stripe_account.pay(amount=5120, currency="kwd")
        with pytest.raises(stripe.InvalidRequestError) as caught:
            stripe_account.refund(paid, 1005)
        assert caught.value.param == "amount"

    def test_rejects_a_disputed_charge(
        self, stripe_account: StripeAccount, control: SandboxControl
    ) -> None:
        paid = stripe_account.pay()
        control.dispute(paid.id)
        with pytest.raises(stripe.InvalidRequestError) as caught:
            stripe_account.refund(paid)
        assert caught.value.code == "charge_disputed"

    def test_requires_a_payment(self, stripe_account: StripeAccount) -> None:
        with pytest.raises(stripe.InvalidRequestError) as caught:
            stripe_account.client.v1.refunds.create(params={"amount": 5})
        assert caught.value.code == "parameter_missing"


class TestConcurrentRefunds:
    def test_never_exceed_the_captured_amount(
        self, stripe_account: StripeAccount, control: SandboxControl
    ) -> None:
        paid = stripe_account.pay(amount=3500)
        results = at_once(
            *[lambda: StripeAccount(stripe_account.url, stripe_account.key).refund(paid, 1000)] * 10
        )

        refunds = [result for result in results if isinstance(result, stripe.Refund)]
        assert len(refunds) == 3
        assert all(result.param == "amount" for result in results if result not in refunds)
        assert control.summary(stripe_account.key).amount_refunded == 3000


class TestAsynchronousRefund:
    def test_is_pending_and_then_succeeds(
        self, stripe_account: StripeAccount, control: SandboxControl
    ) -> None:
        control.settings(refund_settles_after_ms=None)
        paid = stripe_account.pay(payment_method="pm_card_pendingRefund")
        refund = stripe_account.refund(paid)
        assert refund.status == "pending"
        assert stripe_account.charge_of(paid).amount_refunded == 3500

        control.end_refund(refund.id, "succeeded")
        assert stripe_account.client.v1.refunds.retrieve(refund.id).status == "succeeded"

    def test_failure_makes_the_amount_refundable_again(
        self, stripe_account: StripeAccount, control: SandboxControl
    ) -> None:
        control.settings(refund_settles_after_ms=None)
        paid = stripe_account.pay(payment_method="pm_card_refundFail")
        refund = stripe_account.refund(paid)
        assert refund.status == "succeeded"
        control.end_refund(refund.id, "failed", failure_reason="expired_or_canceled_card")

        failed = stripe_account.client.v1.refunds.retrieve(refund.id)
        assert (failed.status, failed.failure_reason) == ("failed", "expired_or_canceled_card")
        assert stripe_account.charge_of(paid).amount_refunded == 0
        assert control.summary(stripe_account.key).amount_refunded == 0
        assert stripe_account.refund(paid, 3500).amount == 3500

    @pytest.mark.parametrize(
        ("card", "final_status"),
        [("pm_card_pendingRefund", "succeeded"), ("pm_card_refundFail", "failed")],
    )
    def test_settles_automatically(
        self, stripe_account: StripeAccount, control: SandboxControl, card: str, final_status: str
    ) -> None:
        control.settings(refund_settles_after_ms=0)
        refund = stripe_account.refund(stripe_account.pay(payment_method=card))
        for _ in range(200):
            if stripe_account.client.v1.refunds.retrieve(refund.id).status == final_status:
                return
        raise AssertionError("the refund did not settle")


class TestDashboardRefund:
    def test_emits_an_event_without_a_request_id(
        self, stripe_account: StripeAccount, control: SandboxControl
    ) -> None:
        paid = stripe_account.pay()
        refund = control.dashboard_refund(paid.id, 1200)

        assert stripe_account.client.v1.refunds.retrieve(refund["id"]).amount == 1200
        assert stripe_account.charge_of(paid).amount_refunded == 1200
        event = control.events(stripe_account.key)[-1]
        assert (event["type"], event["request"]["id"]) == ("charge.refunded", None)


def test_update_merges_metadata(stripe_account):
    refund = stripe_account.refund(stripe_account.pay(), metadata={"a": "1", "b": "2"})

    updated = stripe_account.post(f"refunds/{refund.id}", metadata={"a": "", "c": "3"})

    assert updated["metadata"] == {"b": "2", "c": "3"}
