"""Refunds made at the provider's own desk of which no event has told: found before ours follow."""

from __future__ import annotations

from datetime import timedelta

import pytest
from django.db.models import F

from orders.handlers.stripe.client import clock_at
from orders.models import ExternalMovement, Operation
from orders.payments import submit
from orders.sandbox.client import SandboxControl
from tests.orders.api.late_money import deliver
from tests.orders.api.rest.test_anomalies import listed
from tests.shop import Shop, new_key

pytestmark = pytest.mark.slow


class TestARefundAtTheDeskInThePlaceOfOurs:
    def test_is_not_followed_by_ours_that_could_not_be_sent_before(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        """No event has told of what was done meanwhile, and a client asks again at once."""
        order_id, key = acme.bought(), new_key()
        stripe.fault("rate_limited", account=acme.account, path="/v1/refunds", method="POST")
        assert acme.ask(order_id, "refund", {"amount": 1000}, key=key).status == 503
        acme.refund_at_the_desk(stripe, order_id, 1000)

        again = acme.ask(order_id, "refund", {"amount": 1000}, key=key)

        assert stripe.summary(acme.account).refunds == 1
        assert (again.status, again.json()["code"]) == (409, "invalid_transition")
        assert acme.order(order_id)["amount_refunded"] == 1000

    def test_counts_for_whoever_says_what_had_gone_back_until_then(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id = acme.bought()
        acme.refund_at_the_desk(stripe, order_id, 1000)

        answer = acme.ask(order_id, "refund", {"amount": 1000, "expected_amount_refunded": 0})

        assert (answer.status, answer.json()["code"]) == (409, "amount_changed")
        assert stripe.summary(acme.account).refunds == 1

    @pytest.mark.fast
    def test_is_asked_about_once_before_a_refund_that_a_silent_provider_holds_up(
        self, acme: Shop, stripe: SandboxControl, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        """A new process has yet to ask for the time, and begins again when it has."""
        order_id = acme.bought()
        payment = f"/v1/payment_intents/{acme.order(order_id)['payment']['reference']}"
        stripe.fault("drop_before", account=acme.account, method="GET", times=None)
        monkeypatch.setattr(clock_at(stripe.base_url), "_last_answer", None)

        answer = acme.ask(order_id, "refund", {"amount": 1000, "expected_amount_refunded": 0})

        assert answer.status == 200
        assert len(stripe.requests(account=acme.account, method="GET", path=payment)) == 1

    def test_is_not_followed_by_ours_although_the_clock_of_its_host_was_fast(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id, key = acme.bought(), new_key()
        stripe.fault("rate_limited", account=acme.account, path="/v1/refunds", method="POST")
        assert acme.ask(order_id, "refund", {"amount": 1000}, key=key).status == 503
        sent = Operation.objects.filter(idempotency_key=key)
        sent.update(created_at=F("created_at") + timedelta(hours=1))
        acme.refund_at_the_desk(stripe, order_id, 1000)
        acme.hear_all(stripe, "refund.created")

        again = acme.ask(order_id, "refund", {"amount": 1000}, key=key)

        assert (again.status, again.json()["code"]) == (409, "invalid_transition")
        assert stripe.summary(acme.account).refunds == 1

    def test_is_not_followed_by_ours_that_waited_for_a_worker(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id, key = acme.bought(), new_key()
        body, later = {"amount": 1000}, {"Prefer": "respond-async"}
        accepted = acme.ask(order_id, "refund", body, key=key, headers=later).json()
        acme.refund_at_the_desk(stripe, order_id, 1000)
        acme.hear_all(stripe, "refund.created")

        submit.submit_accepted(accepted["id"])
        again = acme.ask(order_id, "refund", body, key=key)

        assert stripe.summary(acme.account).refunds == 1
        assert (again.status, again.json()["code"]) == (409, "invalid_transition")
        assert acme.order(order_id)["amount_refund_pending"] == 0

    def test_is_no_anomaly_once_ours_is_known_not_to_have_been_made(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id, key = acme.bought(), new_key()
        stripe.fault("drop_before", account=acme.account, path="/v1/refunds", method="POST")
        assert acme.ask(order_id, "refund", {"amount": 1000}, key=key).status == 202
        acme.refund_at_the_desk(stripe, order_id, 1000)
        acme.hear_all(stripe, "refund.created")
        doubtful = [one["kind"] for one in listed(acme)]
        acme.let_time_pass(63)

        assert acme.ask(order_id, "refund", {"amount": 1000}, key=key).status == 409

        assert doubtful == ["overlapping_refund"]
        assert ExternalMovement.objects.get(order_id=order_id).overlaps
        assert listed(acme) == []


class TestARefundThatTheProviderRefuses:
    @pytest.mark.parametrize("amount", [None, 3500])
    def test_since_all_was_refunded_at_its_desk_ends_the_order(
        self, acme: Shop, stripe: SandboxControl, amount: int | None
    ) -> None:
        """Before that it stood among those to ship, and nobody would have looked until night."""
        order_id = acme.bought()
        acme.refund_at_the_desk(stripe, order_id)

        answer = acme.ask(order_id, "refund", {"amount": amount} if amount else {}, key="refuse-me")
        deliver(acme, "refuse-me")

        assert answer.status == 402
        order = acme.order(order_id)
        assert (order["status"], order["amount_refunded"]) == ("refunded", 3500)


class TestARefundUnderAKeyThatTheProviderRefuses:
    @pytest.mark.parametrize("body", [{}, {"expected_amount_refunded": 0}])
    def test_is_told_as_that_however_often_it_is_asked_for(
        self, acme: Shop, stripe: SandboxControl, body: dict[str, int]
    ) -> None:
        order_id, key = acme.bought(), new_key()
        acme.charge_through("sk_test_invalid")
        answers = []
        for _ in range(3):
            answers.append(acme.ask(order_id, "refund", body, key=key))
            acme.let_time_pass(100)
        acme.charge_through(acme.account)

        assert [one.status for one in answers] == [502] * 3
        assert {one.json()["code"] for one in answers} == {"payment_handler_misconfigured"}
        assert {one.headers["Retry-After"] for one in answers} == {"60"}
        assert acme.ask(order_id, "refund", body, key=key).status == 200
        assert stripe.summary(acme.account).refunds == 1
