"""Dashboard refunds that no event has reported are detected before Sarvex sends its own."""

from __future__ import annotations

from datetime import timedelta

import pytest
from django.db.models import F

from orders.handlers.stripe.client import clock_at
from orders.models import ExternalMovement, Operation
from orders.sandbox.client import SandboxControl
from tests.orders.api.late_money import deliver
from tests.orders.api.rest.test_anomalies import list_anomalies
from tests.support.shops.queued import submit_accepted
from tests.support.shops.shop import Shop, new_key

pytestmark = pytest.mark.slow


class TestUnreportedDashboardRefund:
    def test_stops_the_retry_of_an_unsent_refund(self, acme: Shop, stripe: SandboxControl) -> None:
        """The client retries before any event has reported the dashboard refund."""
        order_id, key = acme.bought(), new_key()
        stripe.fault("rate_limited", account=acme.account, path="/v1/refunds", method="POST")
        assert acme.order_action(order_id, "refund", {"amount": 1000}, key=key).status == 503
        acme.refund_in_dashboard(stripe, order_id, 1000)

        retry = acme.order_action(order_id, "refund", {"amount": 1000}, key=key)

        assert stripe.summary(acme.account).refunds == 1
        assert (retry.status, retry.json()["code"]) == (409, "invalid_transition")
        assert acme.order(order_id)["amount_refunded"] == 1000

    def test_counts_against_the_expected_refunded_amount(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id = acme.bought()
        acme.refund_in_dashboard(stripe, order_id, 1000)

        response = acme.order_action(
            order_id, "refund", {"amount": 1000, "expected_amount_refunded": 0}
        )

        assert (response.status, response.json()["code"]) == (409, "amount_changed")
        assert stripe.summary(acme.account).refunds == 1

    @pytest.mark.fast
    def test_is_checked_for_only_once_if_the_provider_does_not_respond(
        self, acme: Shop, stripe: SandboxControl, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        """A new process first reads the provider's time, and then restarts the request."""
        order_id = acme.bought()
        payment = f"/v1/payment_intents/{acme.order(order_id)['payment']['reference']}"
        stripe.fault("drop_before", account=acme.account, method="GET", times=None)
        monkeypatch.setattr(clock_at(stripe.base_url), "_last_response", None)

        response = acme.order_action(
            order_id, "refund", {"amount": 1000, "expected_amount_refunded": 0}
        )

        assert response.status == 503
        assert len(stripe.requests(account=acme.account, method="GET", path=payment)) == 1

    def test_stops_a_resend_despite_a_fast_host_clock(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id, key = acme.bought(), new_key()
        stripe.fault("rate_limited", account=acme.account, path="/v1/refunds", method="POST")
        assert acme.order_action(order_id, "refund", {"amount": 1000}, key=key).status == 503
        sent = Operation.objects.filter(idempotency_key=key)
        sent.update(created_at=F("created_at") + timedelta(hours=1))
        acme.refund_in_dashboard(stripe, order_id, 1000)
        acme.post_events(stripe, "refund.created")

        retry = acme.order_action(order_id, "refund", {"amount": 1000}, key=key)

        assert (retry.status, retry.json()["code"]) == (409, "invalid_transition")
        assert stripe.summary(acme.account).refunds == 1

    def test_stops_a_queued_refund(self, acme: Shop, stripe: SandboxControl) -> None:
        order_id, key = acme.bought(), new_key()
        body, async_headers = {"amount": 1000}, {"Prefer": "respond-async"}
        accepted = acme.order_action(
            order_id, "refund", body, key=key, headers=async_headers
        ).json()
        acme.refund_in_dashboard(stripe, order_id, 1000)
        acme.post_events(stripe, "refund.created")

        submit_accepted(accepted["id"])
        retry = acme.order_action(order_id, "refund", body, key=key)

        assert stripe.summary(acme.account).refunds == 1
        assert (retry.status, retry.json()["code"]) == (409, "invalid_transition")
        assert acme.order(order_id)["amount_refund_pending"] == 0

    def test_is_no_anomaly_once_the_sarvex_refund_is_proven_unsent(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id, key = acme.bought(), new_key()
        stripe.fault("drop_before", account=acme.account, path="/v1/refunds", method="POST")
        assert acme.order_action(order_id, "refund", {"amount": 1000}, key=key).status == 202
        acme.refund_in_dashboard(stripe, order_id, 1000)
        acme.post_events(stripe, "refund.created")
        kinds_before = [anomaly["kind"] for anomaly in list_anomalies(acme)]
        acme.let_time_pass(63)

        assert acme.order_action(order_id, "refund", {"amount": 1000}, key=key).status == 409

        assert kinds_before == ["overlapping_refund"]
        assert ExternalMovement.objects.get(order_id=order_id).overlaps
        assert list_anomalies(acme) == []


class TestARefundThatTheProviderRefuses:
    @pytest.mark.parametrize("amount", [None, 3500])
    def test_closes_the_order_if_it_was_fully_refunded_in_the_dashboard(
        self, acme: Shop, stripe: SandboxControl, amount: int | None
    ) -> None:
        """Otherwise the order would stay ready to ship until the nightly reconciliation."""
        order_id = acme.bought()
        acme.refund_in_dashboard(stripe, order_id)

        response = acme.order_action(
            order_id, "refund", {"amount": amount} if amount else {}, key="refuse-me"
        )
        deliver(acme, "refuse-me")

        assert response.status == (409 if amount else 402)  # an amount is checked first
        order = acme.order(order_id)
        assert (order["status"], order["amount_refunded"]) == ("refunded", 3500)


class TestARefundUnderAKeyThatTheProviderRefuses:
    @pytest.mark.fast("body1")
    @pytest.mark.parametrize("body", [{}, {"expected_amount_refunded": 0}])
    def test_returns_the_same_error_on_every_retry(
        self, acme: Shop, stripe: SandboxControl, body: dict[str, int]
    ) -> None:
        order_id, key = acme.bought(), new_key()
        acme.set_stripe_key("sk_test_invalid")
        responses = []
        for _ in range(3):
            responses.append(acme.order_action(order_id, "refund", body, key=key))
            acme.let_time_pass(100)
        acme.set_stripe_key(acme.account)

        assert [response.status for response in responses] == [502] * 3
        assert {response.json()["code"] for response in responses} == {
            "payment_handler_misconfigured"
        }
        assert {response.headers["Retry-After"] for response in responses} == {"60"}
        assert acme.order_action(order_id, "refund", body, key=key).status == 200
        assert stripe.summary(acme.account).refunds == 1
