"""Provider events that overtake a response, or arrive after the payment has changed again."""

from __future__ import annotations

from contextlib import contextmanager
from functools import partial

import pytest

from orders.clock import database_now
from orders.models import Operation, ProviderEvent
from orders.payments import look_up as reconcile
from tests.orders.api.intents import make_intent
from tests.orders.api.late_money import fail_as_not_sent
from tests.orders.api.merchant_events import events_of, status_detail
from tests.orders.api.order_actions import state
from tests.orders.api.payments import money, stripe_client
from tests.support.database.threads import Threads
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import new_key

pytestmark = pytest.mark.slow


def latest(stripe, shop, event_type):
    events = [event for event in stripe.events(shop.account) if event["type"] == event_type]
    return events[-1]["data"]["object"]["id"]


@contextmanager
def slow_response(stripe, shop, call, method="POST"):
    """Run the block after the provider has acted on a call, and before its response arrives."""
    gate = new_key("gate")
    stripe.gate(gate, when="after", account=shop.account, method=method, times=1)
    with Threads(1) as pool:
        response = pool.submit(call)
        assert stripe.waiting_at(gate, at_least=1, timeout=30) == 1
        try:
            yield response
        finally:
            stripe.open_gate(gate)
        response.result(TEST_TIMEOUT)


def hand_off(shop, checkout):
    payment = {
        "handler": "stripe",
        "token": "pm_card_threeDSecure2Required",
        "return_url": "https://agent.example/done",
    }
    return shop.complete(checkout, f"key-{checkout}", payment=payment)


class TestAnEventBeforeTheResponse:
    @pytest.mark.sample("pm_card_pendingRefund")
    @pytest.mark.parametrize("card", ["pm_card_visa", "pm_card_pendingRefund"])
    def test_fails_the_refund(self, acme, stripe, card):
        order_id = acme.bought(card)
        with slow_response(stripe, acme, lambda: acme.order_action(order_id, "refund")) as response:
            stripe.end_refund(latest(stripe, acme, "refund.created"), "failed")
            acme.post_events(stripe, "refund.failed")

        assert response.result().status == 402
        assert money(acme, order_id) == (0, 0, 0, 3500)
        assert state(acme, order_id) == ("confirmed", "captured")
        assert not Operation.objects.get(order=order_id, type="refund").contradicted_by

    def test_fails_a_refund_that_is_being_looked_up(self, acme, stripe):
        order_id = acme.bought("pm_card_pendingRefund")
        refund = acme.order_action(order_id, "refund").json()
        stripe.end_refund(refund["reference"], "succeeded")
        look_up = partial(reconcile.look_up, refund["id"], actor="system:test", now=database_now())
        with slow_response(stripe, acme, look_up, "GET"):
            stripe.end_refund(refund["reference"], "failed")
            acme.post_events(stripe, "refund.failed")

        assert state(acme, order_id) == ("confirmed", "captured")

    def test_cancels_the_order_of_a_released_authorisation(self, acme, stripe):
        checkout = acme.checkout(capture="manual")
        with slow_response(stripe, acme, lambda: acme.complete(checkout, "key")) as response:
            stripe.expire(latest(stripe, acme, "payment_intent.amount_capturable_updated"))
            acme.post_events(stripe, "payment_intent.canceled")
        acme.apply_due_events()

        assert state(acme, response.result().json()["order_id"]) == ("cancelled", "voided")

    @pytest.mark.sample("True-succeeded")
    @pytest.mark.parametrize(("succeed", "status"), [(True, "succeeded"), (False, "failed")])
    def test_ends_the_hand_off(self, acme, stripe, succeed, status):
        with slow_response(stripe, acme, partial(hand_off, acme, acme.checkout())):
            intent = latest(stripe, acme, "payment_intent.requires_action")
            stripe.authenticate(intent, succeed=succeed)
            acme.post_events(stripe)
        acme.apply_due_events()

        assert [operation["status"] for operation in acme.operations()] == [status]
        assert not ProviderEvent.objects.filter(merchant=acme.id, processed_at=None)

    @pytest.mark.fast
    def test_is_stored_without_the_action_url(self, acme, stripe):
        with slow_response(stripe, acme, partial(hand_off, acme, acme.checkout())) as response:
            acme.post_events(stripe, "payment_intent.requires_action")

        stored = ProviderEvent.objects.values().get(merchant=acme.id, processed_at=None)
        assert response.result().json()["next_action"]["url"] not in str(stored)
        assert not {"action_url", "waiting_for"} & set(stored["pending"]["outcome"])


class TestAnOutdatedEvent:
    @pytest.mark.sample("True-automatic", "False-manual")
    @pytest.mark.parametrize("capture", ["manual", "automatic"])
    @pytest.mark.parametrize("readable", [True, False])
    def test_reports_no_double_charge_for_returned_money(self, acme, stripe, capture, readable):
        checkout = acme.checkout(capture=capture)
        stripe.fault("drop_before", account=acme.account, method="POST")
        operation = acme.complete(checkout, "late").json()
        fail_as_not_sent(acme, "late")
        acme.complete(checkout, "paid")
        late = stripe_client(acme, stripe).v1.payment_intents.create(
            {
                "amount": 3500,
                "currency": "usd",
                "confirm": True,
                "capture_method": capture,
                "payment_method": "pm_card_visa",
                "allowed_payment_method_types": ["card"],
                "metadata": {"sarvex_operation": operation["id"]},
            }
        )
        outdated = stripe.events(acme.account)
        if capture == "manual":
            stripe.expire(late.id)
        else:
            stripe.dashboard_refund(late.id, account=acme.account)
        if not readable:
            stripe.fault("error_before", account=acme.account, method="GET", times=None)
        for event in outdated:
            acme.post_event(event)
        stripe.clear_faults()

        assert status_detail(acme, checkout) != "charged_twice"
        acme.apply_due_events()
        assert acme.get("{m}/anomalies").json()["data"] == []
        assert events_of(acme, "order.updated") == []

    def test_does_not_fail_a_hand_off_that_was_paid_on_the_second_attempt(self, acme, stripe):
        intent = hand_off(acme, acme.checkout()).json()["reference"]
        stripe.authenticate(intent, succeed=False)
        stripe.authenticate(intent)
        acme.post_events(stripe, "payment_intent.payment_failed")

        assert len(acme.orders()) == 1

    def test_records_a_dashboard_refund_that_has_already_failed(self, acme, stripe):
        order_id = acme.bought()
        stripe.end_refund(acme.refund_in_dashboard(stripe, order_id, 1000)["id"], "failed")
        acme.post_events(stripe)

        assert status_detail(acme, order_id) == "refund_failed"
        assert money(acme, order_id) == (0, 0, 0, 3500)


class TestAnEventWhileTheProviderIsUnreadable:
    def test_is_kept_until_the_hand_off_can_be_ended(self, acme, stripe):
        intent = hand_off(acme, acme.checkout()).json()["reference"]
        stripe.authenticate(intent, succeed=False)
        stripe.fault("error_before", account=acme.account, method="GET", times=None)
        acme.post_events(stripe)
        stripe.clear_faults()
        acme.apply_due_events()

        assert acme.operations()[0]["status"] == "failed"

    def test_holds_an_open_checkout_against_a_second_charge(self, acme, stripe):
        checkout = acme.checkout()
        declined = acme.complete(checkout, "key", "pm_card_chargeDeclined").json()
        make_intent(stripe, acme, declined["operation"]["id"])
        stripe.fault("error_before", account=acme.account, method="GET", times=None)
        acme.post_events(stripe)

        assert acme.complete(checkout, new_key()).json()["code"] == "checkout_in_progress"
