"""Charges, voids and refunds that succeed after Sarvex recorded them as failed."""

from __future__ import annotations

import pytest

from orders.clock import database_now
from orders.handlers.base import Outcome, Result
from orders.models import Operation
from orders.payments import submit
from orders.payments.settle import settle
from orders.sandbox.client import SandboxControl
from tests.orders.api.intents import make_intent
from tests.orders.api.late_money import (
    accepted_again,
    deliver,
    fail_as_not_sent,
    let_days_pass,
    make_late_charge,
    post_cancel,
)
from tests.orders.payments.outcomes.test_unresolved_payments import held
from tests.support.database.threads import Threads
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.queued import submit_accepted
from tests.support.shops.shop import Shop, new_key

pytestmark = pytest.mark.slow

REFUND = {"amount": 2000, "expected_amount_refunded": 0}


class TestLateSuccess:
    @pytest.mark.fast
    def test_holds_its_checkout_against_other_keys(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key, _ = make_late_charge(acme, stripe)

        other = acme.complete(checkout, new_key())
        canceled = acme.call(
            "POST", f"/checkout/{checkout}/cancel", {}, role="agent", key=new_key()
        )

        assert other.status == canceled.status == 409
        assert other.json()["code"] == canceled.json()["code"] == "checkout_in_progress"
        assert other.json()["operation"]["id"] == acme.operations(idempotency_key=key)[0]["id"]
        assert stripe.summary(acme.account).charges == 1

    @pytest.mark.fast
    def test_is_recovered_by_its_own_key_however_late(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key, reference = make_late_charge(acme, stripe)
        let_days_pass(acme, stripe, 3)

        recovered = acme.complete(checkout, key)
        retry = acme.complete(checkout, key)

        assert recovered.status == 200
        assert recovered.json()["payment"]["reference"] == reference
        assert retry.content == recovered.content
        assert [operation["retry_count"] for operation in acme.operations(idempotency_key=key)] == [
            1,
            0,
        ]
        assert stripe.summary(acme.account).charges == 1
        assert acme.get("{m}/anomalies").json()["data"] == []

    def test_is_also_recovered_by_a_worker(self, acme: Shop, stripe: SandboxControl) -> None:
        checkout, key, _ = make_late_charge(acme, stripe)
        let_days_pass(acme, stripe, 3)

        accepted = acme.complete(checkout, key, headers={"Prefer": "respond-async"})
        submit_accepted(accepted.json()["id"])

        assert accepted.status == 202
        assert acme.complete(checkout, key).status == 200
        assert stripe.summary(acme.account).charges == 1

    def test_gets_its_order_without_a_retry(self, acme: Shop, stripe: SandboxControl) -> None:
        checkout, key, reference = make_late_charge(acme, stripe)
        let_days_pass(acme, stripe, 3)

        deliver(acme, key)

        [order] = acme.orders(checkout_session_id=checkout)
        assert order["payment"]["reference"] == reference
        assert [
            request["outcome"]
            for request in acme.get(f"{{m}}/idempotency-keys/{key}").json()["arrivals"]
        ] == ["fresh"]
        assert acme.complete(checkout, key).json() == order
        assert stripe.summary(acme.account).charges == 1
        assert acme.get("{m}/anomalies").json()["data"] == []

    def test_is_recovered_after_an_unsent_retry(self, acme: Shop, stripe: SandboxControl) -> None:
        key = new_key()
        with Threads(1) as pool:
            checkout, sent, release = held(pool, acme, stripe, key, "in_transit")
            fail_as_not_sent(acme, key)
            stripe.fault("rate_limited", account=acme.account, method="POST")
            assert acme.complete(checkout, key).status == 503
            release()
            assert sent.result(TEST_TIMEOUT).status == 202

        response = acme.complete(checkout, key)

        assert response.status == 200
        assert stripe.summary(acme.account).charges == 1

    @pytest.mark.fast
    def test_is_recovered_by_a_queued_retry(self, acme: Shop, stripe: SandboxControl) -> None:
        checkout, key, first, retry = accepted_again(acme, stripe)
        payment_id = make_intent(stripe, acme, first["id"])

        [delivery] = acme.post_events(stripe, "payment_intent.succeeded")
        cancellation = post_cancel(acme, retry)
        submit_accepted(retry["id"])

        assert (delivery.status, cancellation.status) == (200, 409)
        assert acme.complete(checkout, key).json()["payment"]["reference"] == payment_id
        assert stripe.summary(acme.account).charges == 1

    @pytest.mark.fast
    def test_is_not_hidden_by_a_retry_that_the_provider_rejected(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        """The first attempt's outcome arrives while the retry is in flight."""
        checkout, key, first, retry = accepted_again(acme, stripe)
        submit._begin(Operation.objects.get(id=retry["id"]))
        payment_id = make_intent(stripe, acme, first["id"])
        late_outcome = Outcome(
            result=Result.SUCCEEDED, reference=payment_id, amount=3500, captured_amount=3500,
            currency="usd",
        )  # fmt: skip
        settle(first["id"], late_outcome, actor="system:test", now=database_now())

        limited = Outcome(result=Result.NOT_SENT, code="rate_limited")
        result = settle(retry["id"], limited, actor="system:test", now=database_now())

        assert result.status == 202
        assert acme.complete(checkout, new_key()).json()["code"] == "checkout_in_progress"
        assert acme.complete(checkout, key).json()["payment"]["reference"] == payment_id
        assert stripe.summary(acme.account).charges == 1

    def test_is_recovered_after_its_retry_was_cancelled(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key, first, retry = accepted_again(acme, stripe)
        assert post_cancel(acme, retry).status == 200
        payment_id = make_intent(stripe, acme, first["id"])

        acme.post_events(stripe, "payment_intent.succeeded")
        deliver(acme, key)

        [order] = acme.orders(checkout_session_id=checkout)
        assert order["payment"]["reference"] == payment_id
        assert stripe.summary(acme.account).charges == 1

    def test_is_left_to_staff_if_the_checkout_has_another_payment(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        key = new_key()
        with Threads(1) as pool:
            checkout, sent, release = held(pool, acme, stripe, key, "in_transit")
            fail_as_not_sent(acme, key)
            other = acme.complete(checkout, new_key())
            release()
            sent.result(TEST_TIMEOUT)

        deliver(acme, key)

        assert other.status == 200
        assert [order["order_id"] for order in acme.orders(checkout_session_id=checkout)] == [
            other.json()["order_id"]
        ]
        [anomaly] = acme.get("{m}/anomalies").json()["data"]
        assert anomaly["kind"] == "two_charges_for_one_checkout"
        assert anomaly["order_ids"] == [other.json()["order_id"]]
        assert len(anomaly["operation_ids"]) == 2
        assert acme.complete(checkout, key).json()["code"] == "checkout_already_completed"

    @pytest.mark.fast
    def test_holds_its_checkout_once_the_replacement_payment_is_released(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key = acme.checkout(capture="manual"), new_key()
        acme.complete(checkout, key, "pm_card_visa_chargeDeclined")
        other = acme.complete(checkout, new_key()).json()
        make_intent(stripe, acme, acme.operations(idempotency_key=key)[0]["id"])
        acme.post_events(stripe, "payment_intent.succeeded")
        stripe.expire(other["payment"]["reference"])
        acme.post_events(stripe, "payment_intent.canceled")

        third = acme.complete(checkout, new_key())

        assert acme.order(other["order_id"])["payment"]["status"] == "voided"
        assert (third.status, third.json().get("code")) == (409, "checkout_in_progress")

    @pytest.mark.parametrize(
        "event_order",
        [
            pytest.param(("succeeded", "canceled"), marks=pytest.mark.fast),
            ("canceled", "succeeded"),
        ],
    )
    def test_keeps_its_checkout_closed_if_it_names_a_released_payments_operation(
        self, acme: Shop, stripe: SandboxControl, event_order: tuple[str, str]
    ) -> None:
        checkout, key = acme.checkout(capture="manual"), new_key()
        first = acme.complete(checkout, key).json()
        make_intent(stripe, acme, acme.operations(idempotency_key=key)[0]["id"])
        stripe.expire(first["payment"]["reference"])
        for event in event_order:
            acme.post_events(stripe, f"payment_intent.{event}")

        other = acme.complete(checkout, new_key())

        assert acme.order(first["order_id"])["payment"]["status"] == "voided"
        assert (other.status, other.json().get("code")) == (409, "checkout_already_completed")

    def test_is_not_sent_again_while_the_provider_cannot_be_read(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key, _ = make_late_charge(acme, stripe)
        let_days_pass(acme, stripe, 3)
        stripe.fault("error_before", status=500, account=acme.account, times=4)

        unknown = acme.complete(checkout, key)
        other = acme.complete(checkout, new_key())
        stripe.clear_faults()
        acme.let_time_pass(63)

        assert (unknown.status, other.json()["code"]) == (202, "checkout_in_progress")
        assert acme.complete(checkout, key).status == 200
        assert stripe.summary(acme.account).charges == 1

    def test_stays_held_when_a_concurrent_charge_is_declined(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        key, other = new_key(), new_key()
        with Threads(1) as pool:
            checkout, sent, release = held(pool, acme, stripe, key, "in_transit")
            fail_as_not_sent(acme, key)
            stripe.fault("drop_before", account=acme.account, method="POST")
            assert acme.complete(checkout, other, "pm_card_visa_chargeDeclined").status == 202
            release()
            sent.result(TEST_TIMEOUT)
        acme.let_time_pass(63)
        unsent = acme.complete(checkout, other, "pm_card_visa_chargeDeclined")

        third = acme.complete(checkout, new_key())

        assert unsent.json()["code"] == third.json()["code"] == "checkout_in_progress"
        assert acme.complete(checkout, key).status == 200
        assert stripe.summary(acme.account).charges == 1

    @pytest.mark.fast
    def test_of_a_void_does_not_reopen_the_checkout(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id, key = acme.bought(capture="manual"), new_key()
        checkout = acme.order(order_id)["checkout_session_id"]
        with Threads(1) as pool:
            stripe.gate(
                f"gate-{key}", when="in_transit", account=acme.account, method="POST", times=1
            )
            sent = pool.submit(acme.order_action, order_id, "void", key=key)
            assert stripe.waiting_at(f"gate-{key}", at_least=1) == 1
            fail_as_not_sent(acme, key)
            stripe.open_gate(f"gate-{key}")
            sent.result(TEST_TIMEOUT)

        acme.post_events(stripe, "payment_intent.canceled")

        assert acme.order(order_id)["status"] == "cancelled"
        assert acme.complete(checkout, new_key()).json()["code"] == "checkout_already_completed"

    def test_of_a_refund_is_counted_once_and_not_sent_again(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id, key = acme.bought(), new_key()
        self.refund_too_late(acme, stripe, order_id, key)
        acme.post_events(stripe, "refund.created", "charge.refunded")
        let_days_pass(acme, stripe, 3)
        order_before = acme.order(order_id)
        assert acme.order_action(order_id, "refund", {"amount": 500}).status == 200

        recovered = acme.order_action(order_id, "refund", REFUND, key=key)

        assert order_before["amount_refunded_externally"] == 2000
        assert recovered.status == 200
        order = recovered.json()["order"]
        assert (order["amount_refunded"], order["amount_refund_pending"]) == (2500, 0)
        assert (order["amount_refunded_externally"], order["amount_refundable"]) == (0, 1000)
        assert stripe.summary(acme.account).refunds == 2
        assert acme.get("{m}/anomalies").json()["data"] == []

    def test_of_a_refund_is_recovered_although_the_remainder_is_now_disputed(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id, key = acme.bought(), new_key()
        self.refund_too_late(acme, stripe, order_id, key)
        payment = acme.order(order_id)["payment"]["reference"]
        stripe.dispute(payment, amount=500, account=acme.account)
        acme.post_events(stripe)

        recovered = acme.order_action(order_id, "refund", REFUND, key=key)

        assert recovered.status == 200
        assert acme.order(order_id)["amount_refunded"] == 2000
        assert stripe.summary(acme.account).refunds == 1

    @pytest.mark.fast
    def test_of_a_pending_refund_holds_its_amount(self, acme: Shop, stripe: SandboxControl) -> None:
        order_id, key = acme.bought("pm_card_pendingRefund"), new_key()
        self.refund_too_late(acme, stripe, order_id, key)
        acme.post_events(stripe, "refund.created")
        let_days_pass(acme, stripe, 3)

        other = acme.order_action(order_id, "refund", {"amount": 2000})
        recovered = acme.order_action(order_id, "refund", REFUND, key=key)

        assert other.json()["code"] == "refund_exceeds_captured"
        assert recovered.status == 202
        assert acme.order(order_id)["amount_refund_pending"] == 2000
        assert stripe.summary(acme.account).refunds == 1

    def refund_too_late(self, shop: Shop, stripe: SandboxControl, order_id: str, key: str) -> None:
        with Threads(1) as pool:
            stripe.gate(
                f"gate-{key}", when="in_transit", account=shop.account, method="POST", times=1
            )
            sent = pool.submit(shop.order_action, order_id, "refund", REFUND, key=key)
            assert stripe.waiting_at(f"gate-{key}", at_least=1) == 1
            fail_as_not_sent(shop, key)
            stripe.open_gate(f"gate-{key}")
            assert sent.result(TEST_TIMEOUT).status == 202

    def test_is_found_before_reusing_a_provider_key_that_may_have_expired(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        stripe.fault("drop_before", account=acme.account, method="POST")
        first = acme.complete(checkout, key).json()
        fail_as_not_sent(acme, key)
        payment_id = make_intent(stripe, acme, first["id"])
        let_days_pass(acme, stripe, 3)

        response = acme.complete(checkout, key)

        assert response.json()["payment"]["reference"] == payment_id
        assert stripe.summary(acme.account).charges == 1

    def test_cannot_be_cancelled_during_recovery(self, acme: Shop, stripe: SandboxControl) -> None:
        checkout, key, reference = make_late_charge(acme, stripe)
        accepted = acme.complete(checkout, key, headers={"Prefer": "respond-async"}).json()

        response = post_cancel(acme, accepted)

        assert (response.status, response.json()["code"]) == (409, "invalid_transition")
        assert reference in response.json()["detail"]
        assert acme.complete(checkout, new_key()).json()["code"] == "checkout_in_progress"
        submit_accepted(accepted["id"])
        assert acme.complete(checkout, key).json()["payment"]["reference"] == reference
        assert stripe.summary(acme.account).charges == 1

    def test_that_names_a_succeeded_charge_is_a_duplicate(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id = acme.bought()
        charge = acme.operations(order_id=order_id)[0]
        second = make_intent(stripe, acme, charge["id"])

        responses = acme.post_events(stripe, "payment_intent.succeeded")

        assert {response.status for response in responses} == {200}
        [anomaly] = acme.get("{m}/anomalies").json()["data"]
        assert anomaly["kind"] == "two_charges_for_one_checkout"
        assert second in anomaly["detail"]
        assert acme.operations(order_id=order_id)[0]["status"] == "succeeded"
        assert acme.order(order_id)["payment"]["reference"] == charge["reference"]

    def test_that_was_refunded_becomes_a_refunded_order(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        stripe.fault("drop_before", account=acme.account, method="POST")
        acme.complete(checkout, key)
        fail_as_not_sent(acme, key)
        operation = acme.operations(idempotency_key=key)[0]
        payment_id = make_intent(stripe, acme, operation["id"])
        stripe.dashboard_refund(payment_id, account=acme.account)

        [delivery] = acme.post_events(stripe, "refund.created")
        conflict = acme.complete(checkout, new_key()).json()
        deliver(acme, key)

        assert delivery.status == 200
        assert conflict["code"] == "checkout_in_progress"
        [order] = acme.orders(checkout_session_id=checkout)
        assert (order["status"], order["amount_refunded_externally"]) == ("refunded", 3500)
        assert stripe.summary(acme.account).charges == 1
