"""Reading a Stripe payment with its refunds, disputes and fraud warnings."""

from __future__ import annotations

import json

import pytest

from orders.handlers.base import Result
from orders.sandbox.client import SandboxControl
from tests.orders.handlers.calls import HandlerCall, paid
from tests.orders.handlers.providers import Provider

pytestmark = pytest.mark.slow


class TestAPayment:
    def test_is_read_with_four_requests(
        self, stripe_provider: Provider, stripe: SandboxControl
    ) -> None:
        payment = paid(stripe_provider)
        before = len(stripe.requests(account=stripe_provider.shop.account))

        stripe_provider.handler.read_payment(payment)

        assert len(stripe.requests(account=stripe_provider.shop.account)) == before + 4

    @pytest.mark.fast
    def test_is_not_voided_if_canceled_after_a_decline(self, stripe_provider: Provider) -> None:
        declined = HandlerCall(stripe_provider, "charge").send(
            token="pm_card_chargeDeclinedInsufficientFunds", capture=False
        )
        HandlerCall(stripe_provider, "void", payment=declined.reference).send()

        snapshot = stripe_provider.handler.read_payment(declined.reference)

        assert declined.result is Result.DECLINED
        assert snapshot is not None
        assert snapshot.status == "other"

    def test_ignores_the_refund_that_stripe_lists_for_a_void(
        self, stripe_provider: Provider, stripe: SandboxControl
    ) -> None:
        call = HandlerCall(stripe_provider, "void")
        call.send()
        release = {"id": "re_1", "object": "refund", "amount": 3500, "currency": "usd",
                   "status": "succeeded", "payment_intent": call.payment}  # fmt: skip
        page = {"object": "list", "data": [release], "has_more": False, "url": "/v1/refunds"}
        stripe.fault(
            "error_after",
            account=stripe_provider.shop.account,
            path="/v1/refunds",
            status=200,
            body=json.dumps(page),
        )

        snapshot = stripe_provider.handler.read_payment(call.payment)

        assert snapshot is not None
        assert (snapshot.status, snapshot.reversals) == ("voided", ())

    @pytest.mark.parametrize(
        ("status", "expected"),
        [
            ("needs_response", "open"),
            ("under_review", "open"),
            ("appeal_needs_response", "open"),
            ("appeal_under_review", "open"),
            ("won", "won"),
            ("lost", "lost"),
            ("warning_needs_response", "inquiry"),
            ("warning_under_review", "inquiry"),
            ("warning_closed", "won"),
            ("prevented", "won"),
        ],
    )
    def test_maps_each_dispute_status(
        self, stripe_provider: Provider, stripe: SandboxControl, status: str, expected: str
    ) -> None:
        payment = paid(stripe_provider)
        stripe.move_dispute(stripe_provider.simulator.dispute(payment), status)

        snapshot = stripe_provider.handler.read_payment(payment)

        assert snapshot is not None
        assert [reversal.status for reversal in snapshot.reversals] == [expected]

    @pytest.mark.parametrize(
        ("status", "amounts", "expected"),
        [
            ("prevented", [-3500], "lost"),
            ("prevented", [-3500, 3500], "won"),
            ("something_new", [-3500], "open"),
        ],
    )
    def test_derives_other_dispute_statuses_from_balance_transactions(
        self,
        stripe_provider: Provider,
        stripe: SandboxControl,
        status: str,
        amounts: list[int],
        expected: str,
    ) -> None:
        payment = paid(stripe_provider)
        dispute = {
            "id": "dp_1",
            "object": "dispute",
            "amount": 3500,
            "currency": "usd",
            "status": status,
            "balance_transactions": [
                {"object": "balance_transaction", "amount": amount} for amount in amounts
            ],
        }
        page = {"object": "list", "data": [dispute], "has_more": False, "url": "/v1/disputes"}
        stripe.fault(
            "error_after",
            account=stripe_provider.shop.account,
            path="/v1/disputes",
            status=200,
            body=json.dumps(page),
        )

        snapshot = stripe_provider.handler.read_payment(payment)

        assert snapshot is not None
        assert [reversal.status for reversal in snapshot.reversals] == [expected]

    def test_shows_why_a_refund_is_pending(self, stripe_provider, stripe):
        call = HandlerCall(stripe_provider, "refund")
        stripe.configure_account(stripe_provider.shop.account, insufficient_balance=True)

        outcome = call.send()

        [refund] = stripe_provider.handler.read_payment(call.payment).reversals
        assert refund.pending_reason == outcome.pending_reason == "insufficient_funds"

    @pytest.mark.parametrize("refundable", [True, False])
    def test_shows_whether_a_dispute_allows_a_refund(self, stripe_provider, stripe, refundable):
        payment = paid(stripe_provider)
        stripe.dispute(payment, amount=1000, is_charge_refundable=refundable)

        assert (
            stripe_provider.handler.read_payment(payment).reversals[0].allows_refund is refundable
        )

    def test_shows_its_current_fraud_warning(self, stripe_provider, stripe):
        payment = paid(stripe_provider)

        review = stripe.open_review(payment)
        assert stripe_provider.handler.read_payment(payment).fraud_warning == "review"
        stripe.close_review(review["id"])
        assert stripe_provider.handler.read_payment(payment).fraud_warning == ""
        stripe.early_fraud_warning(payment)
        assert stripe_provider.handler.read_payment(payment).fraud_warning == "early_fraud_warning"

    @pytest.mark.parametrize("path", ["/v1/radar/*", "/v1/reviews/*"])
    @pytest.mark.parametrize("status", [200, 403, 500])
    def test_is_read_when_radar_is_unreadable(self, stripe_provider, stripe, path, status):
        payment = paid(stripe_provider)
        stripe.open_review(payment)
        stripe.fault("error_before", account=stripe_provider.shop.account, path=path, status=status)

        assert stripe_provider.handler.read_payment(payment).fraud_warning is None
