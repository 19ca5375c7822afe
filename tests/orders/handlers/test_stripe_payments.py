"""A payment at Stripe, read with everything that became of it."""

from __future__ import annotations

import json

import pytest

from orders.handlers.base import Result
from orders.sandbox.client import SandboxControl
from tests.orders.handlers.acts import Act, paid
from tests.orders.handlers.providers import Provider

pytestmark = pytest.mark.slow


class TestAPayment:
    def test_is_read_with_four_requests(self, till: Provider, stripe: SandboxControl) -> None:
        payment = paid(till)
        before = len(stripe.requests(account=till.shop.account))

        till.handler.read_payment(payment)

        assert len(stripe.requests(account=till.shop.account)) == before + 4

    @pytest.mark.fast
    def test_that_was_declined_and_then_canceled_has_released_nothing(self, till: Provider) -> None:
        refused = Act(till, "charge").send(
            token="pm_card_chargeDeclinedInsufficientFunds", capture=False
        )
        Act(till, "void", payment=refused.reference).send()

        seen = till.handler.read_payment(refused.reference)

        assert refused.result is Result.DECLINED
        assert seen is not None
        assert seen.status == "other"

    def test_that_was_released_has_given_nothing_back_whatever_stripe_calls_it(
        self, till: Provider, stripe: SandboxControl
    ) -> None:
        act = Act(till, "void")
        act.send()
        release = {"id": "re_1", "object": "refund", "amount": 3500, "currency": "usd",
                   "status": "succeeded", "payment_intent": act.payment}  # fmt: skip
        page = {"object": "list", "data": [release], "has_more": False, "url": "/v1/refunds"}
        stripe.fault(
            "error_after",
            account=till.shop.account,
            path="/v1/refunds",
            status=200,
            body=json.dumps(page),
        )

        seen = till.handler.read_payment(act.payment)

        assert seen is not None
        assert (seen.status, seen.reversals) == ("voided", ())

    @pytest.mark.parametrize(
        ("status", "told"),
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
    def test_tells_each_status_of_a_dispute(
        self, till: Provider, stripe: SandboxControl, status: str, told: str
    ) -> None:
        payment = paid(till)
        stripe.move_dispute(till.simulator.dispute(payment), status)

        seen = till.handler.read_payment(payment)

        assert seen is not None
        assert [one.status for one in seen.reversals] == [told]

    @pytest.mark.parametrize(
        ("status", "moved", "told"),
        [
            ("prevented", [-3500], "lost"),
            ("prevented", [-3500, 3500], "won"),
            ("something_new", [-3500], "open"),
        ],
    )
    def test_tells_a_dispute_of_another_kind_by_where_its_money_is(
        self, till: Provider, stripe: SandboxControl, status: str, moved: list[int], told: str
    ) -> None:
        payment = paid(till)
        dispute = {
            "id": "dp_1",
            "object": "dispute",
            "amount": 3500,
            "currency": "usd",
            "status": status,
            "balance_transactions": [
                {"object": "balance_transaction", "amount": amount} for amount in moved
            ],
        }
        page = {"object": "list", "data": [dispute], "has_more": False, "url": "/v1/disputes"}
        stripe.fault(
            "error_after",
            account=till.shop.account,
            path="/v1/disputes",
            status=200,
            body=json.dumps(page),
        )

        seen = till.handler.read_payment(payment)

        assert seen is not None
        assert [one.status for one in seen.reversals] == [told]

    def test_shows_why_a_refund_is_pending(self, till, stripe):
        act = Act(till, "refund")
        stripe.configure_account(till.shop.account, insufficient_balance=True)

        outcome = act.send()

        [refund] = till.handler.read_payment(act.payment).reversals
        assert refund.pending_reason == outcome.pending_reason == "insufficient_funds"

    @pytest.mark.parametrize("refundable", [True, False])
    def test_shows_whether_a_dispute_allows_a_refund(self, till, stripe, refundable):
        payment = paid(till)
        stripe.dispute(payment, amount=1000, is_charge_refundable=refundable)

        assert till.handler.read_payment(payment).reversals[0].allows_refund is refundable

    def test_shows_its_current_fraud_warning(self, till, stripe):
        payment = paid(till)

        review = stripe.open_review(payment)
        assert till.handler.read_payment(payment).fraud_warning == "review"
        stripe.close_review(review["id"])
        assert till.handler.read_payment(payment).fraud_warning == ""
        stripe.early_fraud_warning(payment)
        assert till.handler.read_payment(payment).fraud_warning == "early_fraud_warning"

    @pytest.mark.parametrize("path", ["/v1/radar/*", "/v1/reviews/*"])
    @pytest.mark.parametrize("status", [200, 403, 500])
    def test_is_read_when_radar_is_unreadable(self, till, stripe, path, status):
        payment = paid(till)
        stripe.open_review(payment)
        stripe.fault("error_before", account=till.shop.account, path=path, status=status)

        assert till.handler.read_payment(payment).fraud_warning is None
