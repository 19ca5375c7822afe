"""Pending operations are shown as waiting, never as unknown, and are escalated when overdue."""

from datetime import timedelta

import pytest
from django.utils import timezone

from orders.clock import database_now
from orders.handlers.base import PROVIDER, Outcome, Result
from orders.models import Operation
from orders.payments import look_up
from orders.payments.settle import settle
from tests.orders.ui.purchases.test_purchase_page import charge_verdict, headline
from tests.orders.ui.states import (
    concern_titles,
    findings,
    hand_off,
    is_listed,
    metric_queues,
    purchase,
    receipt_text,
)
from tests.support.shops.shop import new_key
from tests.support.shops.users import member_of, staff_of

TOP_UP = "Top up your Stripe balance"


class TestAHandOff:
    @pytest.mark.extended
    def test_reads_as_waiting_for_the_buyer(self, acme, reader):
        checkout, operation = hand_off(acme)
        deadline = Operation.objects.get(id=operation["id"]).action_expires_at

        page = reader.see(checkout)

        assert purchase(acme, checkout)["status_detail"] == "waiting_for_buyer"
        assert f"{deadline:%H:%M} UTC" in headline(page)[0]
        assert "waiting for the buyer" in charge_verdict(page)[1]
        for phrase in ("Being checked", "outcome is unknown", "may have", "No money was taken"):
            assert phrase not in page
        assert is_listed(acme, checkout, "state=waiting_for_buyer")
        assert not is_listed(acme, checkout, "queue=being_checked")
        assert (concern_titles(acme), metric_queues(acme)) == ([], ["waiting_for_buyer"])

    def test_is_not_an_unknown_outcome_for_the_buyers_other_order(self, acme, reader):
        buyer = {"email": "zoe@example.com"}
        hand_off(acme, buyer=buyer)

        assert charge_verdict(reader.see(acme.bought(buyer=buyer)))[1].startswith("Not so far")

    def test_becomes_a_finding_if_it_outlives_its_deadline(self, acme):
        _, operation = hand_off(acme)

        expired = timezone.now() - timedelta(minutes=16)
        Operation.objects.filter(id=operation["id"]).update(action_expires_at=expired)

        assert "still waiting for the buyer" in findings(acme)["waiting_for_long"]

    def test_expiry_is_not_a_decline(self, acme):
        checkout, operation = hand_off(acme)
        Operation.objects.filter(id=operation["id"]).update(action_expires_at=database_now())

        look_up.look_up(operation["id"], actor="system:test", now=database_now())

        assert purchase(acme, checkout)["status_message"].startswith(
            "Not paid: the buyer did not authenticate"
        )


@pytest.mark.extended
def test_a_processing_charge_waits_for_the_provider_for_a_day(acme):
    checkout = acme.checkout()
    operation = acme.complete(checkout, new_key(), "pm_sandbox_drop_after").json()
    # The sandbox has no payment that stays `processing`.
    processing = Outcome(result=Result.UNKNOWN, code="intent_processing", waiting_for=PROVIDER)
    settle(operation["id"], processing, actor="system:test", now=database_now())

    acme.let_time_pass(7200)
    assert is_listed(acme, checkout, "state=waiting_for_provider")
    assert (concern_titles(acme), metric_queues(acme)) == ([], ["waiting_for_provider"])

    acme.let_time_pass(86_400)
    assert list(findings(acme)) == ["waiting_for_long"]


class TestAPendingRefund:
    def test_reads_as_pending_when_its_form_is_reopened(self, acme):
        path = f"/orders/{acme.bought('pm_card_pendingRefund')}/refund"
        manager = member_of(acme, "manager")
        form = manager.opens(path, extra="35")
        form.send()

        page = manager.see(f"{path}?intent={form.fields['intent']}")

        assert "is pending at the payment provider" in page

    @pytest.mark.extended
    def test_is_escalated_only_after_two_weeks(self, acme):
        operation = acme.order_action(acme.bought("pm_card_pendingRefund"), "refund").json()
        staff, path = staff_of("support"), f"/admin/orders/operation/?merchant={acme.id}&outcome="

        acme.let_time_pass(3 * 86_400)
        assert (concern_titles(acme), metric_queues(acme)) == ([], ["refunds_at_banks"])
        assert operation["id"] not in staff.see(f"{path}unknown")
        assert "waiting for provider" in staff.see(f"{path}waiting")

        acme.let_time_pass(12 * 86_400)
        assert list(findings(acme)) == ["waiting_for_long"]

    @pytest.mark.parametrize(("source", "amount"), [("form", 1000), ("dashboard", 3500)])
    def test_without_funds_asks_only_the_merchant_to_top_up(self, acme, stripe, source, amount):
        order_id, manager = acme.bought(), member_of(acme, "manager")
        stripe.configure_account(acme.account, insufficient_balance=True)
        if source == "form":
            page = manager.do(f"/orders/{order_id}/refund", amount=str(amount // 100))
        else:
            acme.refund_in_dashboard(stripe, order_id, amount)
            acme.post_events(stripe)
            page = manager.see(f"/orders/{order_id}")

        state = purchase(acme, order_id)
        assert TOP_UP in headline(page)[1]
        assert TOP_UP in state["status_advice"]
        assert "5 to 10" not in page
        assert TOP_UP in findings(acme)["refund_needs_funds"]
        assert TOP_UP in manager.see("/orders/?queue=top_up")
        customer_page = manager.see(f"/orders/{order_id}/customer")
        for text in (state["status_message"], receipt_text(order_id), customer_page):
            assert "balance" not in text
            assert "its way" not in text

        stripe.configure_account(acme.account, insufficient_balance=False)
        acme.post_events(stripe)
        assert findings(acme) == {}
        assert TOP_UP not in manager.see(f"/orders/{order_id}")
