"""Money that moves after everybody has concluded that it no longer can."""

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
    give_up,
    let_days_pass,
    strayed,
    take_back,
)
from tests.orders.payments.outcomes.test_money_in_doubt import held
from tests.patience import PATIENCE
from tests.shop import Shop, new_key
from tests.threads import Threads

pytestmark = pytest.mark.slow

REFUND = {"amount": 2000, "expected_amount_refunded": 0}


class TestMoneyThatWasGivenUp:
    """Of a charge, and of a refund."""

    @pytest.mark.fast
    def test_holds_its_checkout_against_other_keys(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key, _ = strayed(acme, stripe)

        other = acme.complete(checkout, new_key())
        canceled = acme.call(
            "POST", f"/checkout/{checkout}/cancel", {}, role="agent", key=new_key()
        )

        assert other.status == canceled.status == 409
        assert other.json()["code"] == canceled.json()["code"] == "checkout_in_progress"
        assert other.json()["operation"]["id"] == acme.operations(idempotency_key=key)[0]["id"]
        assert stripe.summary(acme.account).charges == 1

    @pytest.mark.fast
    def test_is_taken_up_by_its_own_key_however_late(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key, reference = strayed(acme, stripe)
        let_days_pass(acme, stripe, 3)

        taken_up = acme.complete(checkout, key)
        again = acme.complete(checkout, key)

        assert taken_up.status == 200
        assert taken_up.json()["payment"]["reference"] == reference
        assert again.content == taken_up.content
        assert [one["retry_count"] for one in acme.operations(idempotency_key=key)] == [1, 0]
        assert stripe.summary(acme.account).charges == 1
        assert acme.get("{m}/anomalies").json()["data"] == []

    def test_is_taken_up_by_a_worker_too(self, acme: Shop, stripe: SandboxControl) -> None:
        checkout, key, _ = strayed(acme, stripe)
        let_days_pass(acme, stripe, 3)

        accepted = acme.complete(checkout, key, headers={"Prefer": "respond-async"})
        submit.submit_accepted(accepted.json()["id"])

        assert accepted.status == 202
        assert acme.complete(checkout, key).status == 200
        assert stripe.summary(acme.account).charges == 1

    def test_gets_its_order_when_nobody_asks_again(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key, reference = strayed(acme, stripe)
        let_days_pass(acme, stripe, 3)

        deliver(acme, key)

        [order] = acme.orders(checkout_session_id=checkout)
        assert order["payment"]["reference"] == reference
        assert [
            one["outcome"] for one in acme.get(f"{{m}}/idempotency-keys/{key}").json()["arrivals"]
        ] == ["fresh"]
        assert acme.complete(checkout, key).json() == order
        assert stripe.summary(acme.account).charges == 1
        assert acme.get("{m}/anomalies").json()["data"] == []

    def test_is_taken_up_behind_a_second_try_that_was_not_sent(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        key = new_key()
        with Threads(1) as pool:
            checkout, sent, go = held(pool, acme, stripe, key, "before")
            give_up(acme, key)
            stripe.fault("rate_limited", account=acme.account, method="POST")
            assert acme.complete(checkout, key).status == 503
            go()
            assert sent.result(PATIENCE).status == 202

        response = acme.complete(checkout, key)

        assert response.status == 200
        assert stripe.summary(acme.account).charges == 1

    @pytest.mark.fast
    def test_is_taken_up_by_a_second_try_that_waits_for_a_worker(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key, first, again = accepted_again(acme, stripe)
        made = make_intent(stripe, acme, first["id"])

        [heard] = acme.hear_all(stripe, "payment_intent.succeeded")
        taken_back = take_back(acme, again)
        submit.submit_accepted(again["id"])

        assert (heard.status, taken_back.status) == (200, 409)
        assert acme.complete(checkout, key).json()["payment"]["reference"] == made
        assert stripe.summary(acme.account).charges == 1

    @pytest.mark.fast
    def test_is_not_told_as_nothing_by_a_second_try_that_the_provider_refused(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        """The first one's outcome comes while the second one is on its way."""
        checkout, key, first, again = accepted_again(acme, stripe)
        submit._begin(Operation.objects.get(id=again["id"]))
        made = make_intent(stripe, acme, first["id"])
        came = Outcome(
            result=Result.SUCCEEDED, reference=made, amount=3500, captured_amount=3500,
            currency="usd",
        )  # fmt: skip
        settle(first["id"], came, actor="system:test", now=database_now())

        limited = Outcome(result=Result.NOT_SENT, code="rate_limited")
        answer = settle(again["id"], limited, actor="system:test", now=database_now())

        assert answer.status == 202
        assert acme.complete(checkout, new_key()).json()["code"] == "checkout_in_progress"
        assert acme.complete(checkout, key).json()["payment"]["reference"] == made
        assert stripe.summary(acme.account).charges == 1

    def test_is_taken_up_after_its_second_try_was_taken_back(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key, first, again = accepted_again(acme, stripe)
        assert take_back(acme, again).status == 200
        made = make_intent(stripe, acme, first["id"])

        acme.hear_all(stripe, "payment_intent.succeeded")
        deliver(acme, key)

        [order] = acme.orders(checkout_session_id=checkout)
        assert order["payment"]["reference"] == made
        assert stripe.summary(acme.account).charges == 1

    def test_stays_for_a_person_where_its_checkout_is_taken(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        key = new_key()
        with Threads(1) as pool:
            checkout, sent, go = held(pool, acme, stripe, key, "before")
            give_up(acme, key)
            other = acme.complete(checkout, new_key())
            go()
            sent.result(PATIENCE)

        deliver(acme, key)

        assert other.status == 200
        assert [one["order_id"] for one in acme.orders(checkout_session_id=checkout)] == [
            other.json()["order_id"]
        ]
        [anomaly] = acme.get("{m}/anomalies").json()["data"]
        assert anomaly["kind"] == "two_charges_for_one_checkout"
        assert anomaly["order_ids"] == [other.json()["order_id"]]
        assert len(anomaly["operation_ids"]) == 2
        assert acme.complete(checkout, key).json()["code"] == "checkout_already_completed"

    @pytest.mark.fast
    def test_holds_its_checkout_once_the_payment_that_had_taken_its_place_is_released(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key = acme.checkout(capture="manual"), new_key()
        acme.complete(checkout, key, "pm_card_visa_chargeDeclined")
        other = acme.complete(checkout, new_key()).json()
        make_intent(stripe, acme, acme.operations(idempotency_key=key)[0]["id"])
        acme.hear_all(stripe, "payment_intent.succeeded")
        stripe.expire(other["payment"]["reference"])
        acme.hear_all(stripe, "payment_intent.canceled")

        third = acme.complete(checkout, new_key())

        assert acme.order(other["order_id"])["payment"]["status"] == "voided"
        assert (third.status, third.json().get("code")) == (409, "checkout_in_progress")

    @pytest.mark.parametrize(
        "told",
        [
            pytest.param(("succeeded", "canceled"), marks=pytest.mark.fast),
            ("canceled", "succeeded"),
        ],
    )
    def test_keeps_its_checkout_closed_where_it_came_under_the_name_of_a_released_payment(
        self, acme: Shop, stripe: SandboxControl, told: tuple[str, str]
    ) -> None:
        checkout, key = acme.checkout(capture="manual"), new_key()
        first = acme.complete(checkout, key).json()
        make_intent(stripe, acme, acme.operations(idempotency_key=key)[0]["id"])
        stripe.expire(first["payment"]["reference"])
        for event in told:
            acme.hear_all(stripe, f"payment_intent.{event}")

        other = acme.complete(checkout, new_key())

        assert acme.order(first["order_id"])["payment"]["status"] == "voided"
        assert (other.status, other.json().get("code")) == (409, "checkout_already_completed")

    def test_is_not_sent_again_while_the_provider_cannot_say(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key, _ = strayed(acme, stripe)
        let_days_pass(acme, stripe, 3)
        stripe.fault("error_before", status=500, account=acme.account, times=4)

        silent = acme.complete(checkout, key)
        other = acme.complete(checkout, new_key())
        stripe.clear_faults()
        acme.let_time_pass(63)

        assert (silent.status, other.json()["code"]) == (202, "checkout_in_progress")
        assert acme.complete(checkout, key).status == 200
        assert stripe.summary(acme.account).charges == 1

    def test_stays_held_when_another_key_that_was_under_way_is_declined(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        key, other = new_key(), new_key()
        with Threads(1) as pool:
            checkout, sent, go = held(pool, acme, stripe, key, "before")
            give_up(acme, key)
            stripe.fault("drop_before", account=acme.account, method="POST")
            assert acme.complete(checkout, other, "pm_card_visa_chargeDeclined").status == 202
            go()
            sent.result(PATIENCE)
        acme.let_time_pass(63)
        unsent = acme.complete(checkout, other, "pm_card_visa_chargeDeclined")

        third = acme.complete(checkout, new_key())

        assert unsent.json()["code"] == third.json()["code"] == "checkout_in_progress"
        assert acme.complete(checkout, key).status == 200
        assert stripe.summary(acme.account).charges == 1

    @pytest.mark.fast
    def test_of_a_void_does_not_put_up_for_sale_what_the_merchant_took_back(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id, key = acme.bought(capture="manual"), new_key()
        checkout = acme.order(order_id)["checkout_session_id"]
        with Threads(1) as pool:
            stripe.gate(f"gate-{key}", when="before", account=acme.account, method="POST", times=1)
            sent = pool.submit(acme.ask, order_id, "void", key=key)
            assert stripe.waiting_at(f"gate-{key}", at_least=1) == 1
            give_up(acme, key)
            stripe.open_gate(f"gate-{key}")
            sent.result(PATIENCE)

        acme.hear_all(stripe, "payment_intent.canceled")

        assert acme.order(order_id)["status"] == "cancelled"
        assert acme.complete(checkout, new_key()).json()["code"] == "checkout_already_completed"

    def test_of_a_refund_is_counted_once_and_not_sent_again(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id, key = acme.bought(), new_key()
        self.refund_too_late(acme, stripe, order_id, key)
        acme.hear_all(stripe, "refund.created", "charge.refunded")
        let_days_pass(acme, stripe, 3)
        elsewhere = acme.order(order_id)
        assert acme.ask(order_id, "refund", {"amount": 500}).status == 200

        taken_up = acme.ask(order_id, "refund", REFUND, key=key)

        assert elsewhere["amount_refunded_externally"] == 2000
        assert taken_up.status == 200
        order = taken_up.json()["order"]
        assert (order["amount_refunded"], order["amount_refund_pending"]) == (2500, 0)
        assert (order["amount_refunded_externally"], order["amount_refundable"]) == (0, 1000)
        assert stripe.summary(acme.account).refunds == 2
        assert acme.get("{m}/anomalies").json()["data"] == []

    def test_of_a_refund_is_taken_up_although_the_rest_is_disputed_since(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id, key = acme.bought(), new_key()
        self.refund_too_late(acme, stripe, order_id, key)
        payment = acme.order(order_id)["payment"]["reference"]
        stripe.dispute(payment, amount=500, account=acme.account)
        acme.hear_all(stripe)

        taken_up = acme.ask(order_id, "refund", REFUND, key=key)

        assert taken_up.status == 200
        assert acme.order(order_id)["amount_refunded"] == 2000
        assert stripe.summary(acme.account).refunds == 1

    @pytest.mark.fast
    def test_of_a_refund_that_has_not_ended_holds_its_amount(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id, key = acme.bought("pm_card_pendingRefund"), new_key()
        self.refund_too_late(acme, stripe, order_id, key)
        acme.hear_all(stripe, "refund.created")
        let_days_pass(acme, stripe, 3)

        other = acme.ask(order_id, "refund", {"amount": 2000})
        taken_up = acme.ask(order_id, "refund", REFUND, key=key)

        assert other.json()["code"] == "refund_exceeds_captured"
        assert taken_up.status == 202
        assert acme.order(order_id)["amount_refund_pending"] == 2000
        assert stripe.summary(acme.account).refunds == 1

    def refund_too_late(self, shop: Shop, stripe: SandboxControl, order_id: str, key: str) -> None:
        with Threads(1) as pool:
            stripe.gate(f"gate-{key}", when="before", account=shop.account, method="POST", times=1)
            sent = pool.submit(shop.ask, order_id, "refund", REFUND, key=key)
            assert stripe.waiting_at(f"gate-{key}", at_least=1) == 1
            give_up(shop, key)
            stripe.open_gate(f"gate-{key}")
            assert sent.result(PATIENCE).status == 202

    def test_is_found_before_a_key_is_used_that_the_provider_may_have_forgotten(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        stripe.fault("drop_before", account=acme.account, method="POST")
        first = acme.complete(checkout, key).json()
        give_up(acme, key)
        made = make_intent(stripe, acme, first["id"])
        let_days_pass(acme, stripe, 3)

        response = acme.complete(checkout, key)

        assert response.json()["payment"]["reference"] == made
        assert stripe.summary(acme.account).charges == 1

    def test_is_not_taken_back_once_it_is_being_taken_up(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key, reference = strayed(acme, stripe)
        accepted = acme.complete(checkout, key, headers={"Prefer": "respond-async"}).json()

        response = take_back(acme, accepted)

        assert (response.status, response.json()["code"]) == (409, "invalid_transition")
        assert reference in response.json()["detail"]
        assert acme.complete(checkout, new_key()).json()["code"] == "checkout_in_progress"
        submit.submit_accepted(accepted["id"])
        assert acme.complete(checkout, key).json()["payment"]["reference"] == reference
        assert stripe.summary(acme.account).charges == 1

    def test_under_the_name_of_a_charge_that_was_made_is_a_second_one(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        order_id = acme.bought()
        charge = acme.operations(order_id=order_id)[0]
        second = make_intent(stripe, acme, charge["id"])

        responses = acme.hear_all(stripe, "payment_intent.succeeded")

        assert {one.status for one in responses} == {200}
        [anomaly] = acme.get("{m}/anomalies").json()["data"]
        assert anomaly["kind"] == "two_charges_for_one_checkout"
        assert second in anomaly["detail"]
        assert acme.operations(order_id=order_id)[0]["status"] == "succeeded"
        assert acme.order(order_id)["payment"]["reference"] == charge["reference"]

    def test_and_went_back_ends_as_an_order_whose_money_is_back(
        self, acme: Shop, stripe: SandboxControl
    ) -> None:
        checkout, key = acme.checkout(), new_key()
        stripe.fault("drop_before", account=acme.account, method="POST")
        acme.complete(checkout, key)
        give_up(acme, key)
        operation = acme.operations(idempotency_key=key)[0]
        made = make_intent(stripe, acme, operation["id"])
        stripe.dashboard_refund(made, account=acme.account)

        [told] = acme.hear_all(stripe, "refund.created")
        held_by = acme.complete(checkout, new_key()).json()
        deliver(acme, key)

        assert told.status == 200
        assert held_by["code"] == "checkout_in_progress"
        [order] = acme.orders(checkout_session_id=checkout)
        assert (order["status"], order["amount_refunded_externally"]) == ("refunded", 3500)
        assert stripe.summary(acme.account).charges == 1
