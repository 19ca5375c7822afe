"""Merchants get an event for every final outcome, and order events show only committed states."""

from __future__ import annotations

import pytest

from tests.orders.api.intents import charge_at, make_intent
from tests.orders.api.late_money import deliver, fail_as_not_sent, post_cancel
from tests.orders.api.merchant_events import events_of, status_detail
from tests.orders.api.order_actions import ready, state
from tests.orders.api.payments import capture_elsewhere, payment_of
from tests.orders.reconciliation.test_reconcile_provider import reconciled
from tests.support.database.restores import lose_refunds

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("alone")]

ASYNC = {"Prefer": "respond-async"}


def accept(shop, kind, key):
    if kind == "charge":
        return shop.complete(shop.checkout(), key, headers=ASYNC).json()
    return shop.order_action(ready(shop, kind), kind, key=key, headers=ASYNC).json()


def refund_states(shop):
    orders = events_of(shop, "order.updated")
    return [(order["amount_refunded"], order["amount_refund_pending"]) for order in orders]


@pytest.mark.parametrize(
    ("kind", "topic"),
    [
        ("charge", "operation.updated"),
        ("capture", "operation.updated"),
        ("void", "operation.updated"),
        ("refund", "refund.updated"),
    ],
)
class TestAnAcceptedOperation:
    @pytest.mark.sample("refund-refund.updated")
    def test_reports_a_rate_limit_and_is_not_resent(self, acme, stripe, kind, topic):
        operation = accept(acme, kind, "key")
        stripe.fault("rate_limited", account=acme.account, method="POST")
        deliver(acme, "key")
        deliver(acme, "key")

        [event] = events_of(acme, topic)
        assert (event["id"], event["status"]) == (operation["id"], "failed")
        assert event["error"]["code"] == "not_sent"
        assert len(stripe.requests(idempotency_key=operation["handler_key"])) == 1

    @pytest.mark.sample("charge-operation.updated")
    def test_reports_its_cancellation_once(self, acme, kind, topic):
        operation = accept(acme, kind, "key")
        post_cancel(acme, operation)
        post_cancel(acme, operation)

        [event] = events_of(acme, topic)
        assert (event["id"], event["status"]) == (operation["id"], "cancelled")

    @pytest.mark.sample("charge-operation.updated")
    def test_reports_a_failure_after_an_unknown_outcome(self, acme, stripe, kind, topic):
        operation = accept(acme, kind, "key")
        acme.post_events(stripe)
        stripe.fault("drop_before", account=acme.account, method="POST")
        deliver(acme, "key")
        fail_as_not_sent(acme, "key")

        events = [event for event in events_of(acme) if event.get("id") == operation["id"]]
        assert [event["status"] for event in events] == ["indeterminate", "failed"]


class TestOperationEvents:
    def test_carry_the_real_decline_code(self, acme):
        acme.complete(acme.checkout(), "key", "pm_card_visa_chargeDeclinedStolenCard")

        [event] = events_of(acme)
        assert event["decline_code"] == "stolen_card"

    def test_report_a_pending_refund_as_waiting(self, acme):
        acme.order_action(acme.bought("pm_card_pendingRefund"), "refund")

        [event] = events_of(acme, "operation.updated")
        assert event["waiting_for"] == "provider"
        assert events_of(acme, "operation.indeterminate") == []


@pytest.mark.extended
class TestOrderEvents:
    @pytest.mark.parametrize(("final_status", "refunded"), [("succeeded", 1000), ("failed", 0)])
    def test_follow_a_pending_refund(self, acme, stripe, final_status, refunded):
        order_id = acme.bought("pm_card_pendingRefund")
        refund = acme.order_action(order_id, "refund", {"amount": 1000}).json()
        assert refund_states(acme) == [(0, 1000)]

        stripe.end_refund(refund["reference"], final_status)
        acme.post_events(stripe)

        assert refund_states(acme) == [(0, 1000), (refunded, 0)]

    def test_never_show_a_recovered_refund_as_refundable(self, acme, stripe):
        order_id = acme.bought()
        acme.order_action(order_id, "refund", {"amount": 1000}, key="lost")
        lose_refunds(acme, order_id)
        acme.post_events(stripe)

        assert acme.order_action(order_id, "refund", {"amount": 1000}, key="lost").status == 200
        assert refund_states(acme) == [(1000, 0), (0, 1000), (1000, 0)]

    def test_merge_the_changes_of_one_transaction(self, acme, stripe):
        order_id = acme.bought(capture="manual")
        capture_elsewhere(acme, stripe, payment_of(acme, order_id), 3500)
        for amount in (500, 700):
            acme.refund_in_dashboard(stripe, order_id, amount)
        acme.post_events(stripe)

        assert refund_states(acme) == [(1200, 0)]
        assert [event["order"] for event in events_of(acme, "refund")] == [acme.order(order_id)] * 2
        assert [event["order_sequence"] for event in events_of(acme)] == [1, 2, 3, 4]

    def test_do_not_add_a_failed_refund_to_its_replacement(self, acme, stripe):
        order_id = acme.bought()
        refund = acme.refund_in_dashboard(stripe, order_id, 2000)
        acme.post_events(stripe)
        stripe.end_refund(refund["id"], "failed")
        acme.refund_in_dashboard(stripe, order_id, 2000)
        acme.post_events(stripe)

        assert state(acme, order_id) == ("confirmed", "partially_refunded")


@pytest.mark.extended
class TestASecondPayment:
    @pytest.mark.parametrize("name", ["succeeded", "failed", "lost"])
    @pytest.mark.parametrize("found_by", ["event", "reconciliation"])
    def test_sends_one_order_event(self, acme, stripe, name, found_by):
        checkout = acme.checkout()
        acme.complete(checkout, "declined", "pm_card_chargeDeclined")
        acme.complete(checkout, "paid")
        operations = {operation["status"]: operation["id"] for operation in acme.operations()}
        charge_at(
            stripe,
            acme,
            sarvex_operation=operations.get(name, "op_" + "0" * 32),
            sarvex_merchant=acme.id,
            sarvex_checkout=checkout,
        )
        if found_by == "event":
            acme.post_events(stripe)
        else:
            reconciled(acme)
        for key in ("declined", "paid"):
            deliver(acme, key)

        [event] = events_of(acme, "order.updated")
        assert event["status_detail"] == status_detail(acme, checkout) == "charged_twice"

    def test_stays_in_order_events_until_it_is_refunded(self, acme, stripe):
        order_id = acme.bought()
        second = make_intent(stripe, acme, acme.operations()[0]["id"])
        acme.post_events(stripe)
        acme.ship_anyway(order_id)
        stripe.dashboard_refund(second, account=acme.account)
        acme.post_events(stripe)

        details = [order.get("status_detail") for order in events_of(acme, "order")]
        assert details == [None, "charged_twice", "charged_twice", None]

    def test_is_reported_when_the_order_comes_later(self, acme, stripe):
        checkout = acme.checkout()
        declined = acme.complete(checkout, "declined", "pm_card_chargeDeclined").json()
        stripe.fault("drop_after", account=acme.account, method="POST")
        acme.complete(checkout, "paid")
        events_before = len(stripe.events(acme.account))
        make_intent(stripe, acme, declined["operation"]["id"])
        for event in stripe.events(acme.account)[events_before:]:
            acme.post_event(event)
        assert acme.complete(checkout, "paid").status == 200
        deliver(acme, "declined")

        assert events_of(acme, "order")[-1]["status_detail"] == "charged_twice"
