"""Payments whose order PayPal no longer shows."""

from __future__ import annotations

import pytest

from audit.models import MutationAttempt
from orders.clock import database_now
from orders.handlers.base import NO_SUCH_ID, Result
from orders.handlers.paypal import reports, stored_ids
from orders.models import Operation
from orders.payments.look_up import fetch_outcome, look_up
from tests.orders.handlers.paypal.calls import handler_of, reference_of
from tests.orders.handlers.paypal.test_reconciliation import reconcile
from tests.support.shops.shop import new_key

pytestmark = pytest.mark.slow


def purge(shop, order_id):
    payment = reference_of(shop, order_id)
    shop.provider().act("purge_order", payment=payment)
    return payment


def status_after_look_up(shop):
    operations = Operation.objects.filter(merchant=shop.id)
    look_up(operations.latest("created_at").id, actor="system:tests", now=database_now())
    return operations.latest("created_at").status


@pytest.mark.sample("report-manual")
@pytest.mark.parametrize("capture", ["automatic", "manual"])
@pytest.mark.parametrize("source", ["audit_log", "webhook", "report"])
def test_is_refunded_by_its_capture_id(shop, paypal, monkeypatch, source, capture):
    order_id = shop.buy(capture=capture)
    payment = purge(shop, order_id)
    if capture == "manual":
        assert shop.order_action(order_id, "capture").status == 200
    paypal.configure(transaction_search=source == "report", report_delay=0)
    if source == "webhook":
        shop.deliver_events()
    if source != "audit_log":  # pruning for real would delete other tests' entries
        monkeypatch.setattr(stored_ids, "_audit_entries", lambda _: MutationAttempt.objects.none())

    assert shop.order_action(order_id, "refund", {"amount": 500}).status == 200
    assert shop.order_action(order_id, "refund").status == 200

    assert [(item.refunded, item.refunds) for item in paypal.payments()] == [(3500, 2)]
    state = handler_of(shop).read_payment(payment)
    assert (state.captured_amount, state.refunded_amount) == (3500, 3500)


@pytest.mark.extended
def test_follows_refunds_and_disputes_at_paypal(shop, paypal):
    order_id = shop.buy()
    payment = purge(shop, order_id)
    paypal.refund_outside(payment, 500)
    paypal.end_dispute(paypal.dispute(payment), won=False)

    shop.deliver_events()

    order = shop.order(order_id)
    assert (order["amount_refunded"], order["amount_disputed"]) == (500, 3000)


@pytest.mark.parametrize(("change", "refunded"), [("refund_outside", 3500), ("reverse", 0)])
def test_is_unreadable_until_the_report_explains_returned_money(shop, paypal, change, refunded):
    payment = purge(shop, shop.buy())
    paypal.act(change, payment=payment)
    assert handler_of(shop).read_payment(payment) is None

    paypal.settle()

    state = handler_of(shop).read_payment(payment)
    assert (state.refunded_amount, state.capture_failed) == (refunded, not refunded)


@pytest.mark.parametrize(
    ("fault", "has_report", "status"),
    [
        ("drop_after", True, "succeeded"),
        ("drop_before", True, "failed"),
        ("drop_after", False, "indeterminate"),
    ],
)
def test_an_unknown_refund_waits_for_the_report(stripe, shop, paypal, fault, has_report, status):
    order_id = shop.buy()
    purge(shop, order_id)
    paypal.configure(transaction_search=has_report)
    paypal.fault(fault, kind="refund")
    assert shop.order_action(order_id, "refund", {"amount": 500}).status == 202
    shop.let_time_pass(3600)
    assert status_after_look_up(shop) == "indeterminate"

    stripe.shift_clock(4 * 3600)
    if status == "failed":  # PayPal can still complete it within six hours
        assert status_after_look_up(shop) == "indeterminate"
        shop.let_time_pass(6 * 3600)

    assert status_after_look_up(shop) == status


def test_a_webhook_resolves_an_unknown_refund(shop, paypal):
    order_id = shop.buy()
    purge(shop, order_id)
    paypal.fault("drop_after", kind="refund")
    assert shop.order_action(order_id, "refund", {"amount": 500}).status == 202

    shop.deliver_events()

    assert shop.operations()[0]["status"] == "succeeded"
    assert shop.order(order_id)["amount_refunded"] == 500


@pytest.mark.parametrize("behaviour", ["pending", "drop_after"])
def test_an_unresolved_charge_gets_its_order(shop, paypal, behaviour):
    token = shop.token(behaviour)
    assert shop.complete(shop.checkout(), new_key(), token).status == 202
    paypal.act("purge_order", payment=token)
    paypal.settle()

    assert status_after_look_up(shop) == "succeeded"
    assert len(shop.orders()) == 1


@pytest.mark.sample("True")
@pytest.mark.parametrize("is_final_refund", [False, True])
def test_a_refund_that_only_the_capture_shows_stays_unknown(
    stripe, shop, paypal, monkeypatch, is_final_refund
):
    order_id = shop.buy()
    purge(shop, order_id)
    if is_final_refund:
        shop.order_action(order_id, "refund", {"amount": 3000})
    paypal.fault("drop_after", kind="refund")
    assert shop.order_action(order_id, "refund", {"amount": 500}).status == 202
    monkeypatch.setattr(reports, "rows", lambda *_: [])  # the simulator's report omits nothing
    shop.let_time_pass(3600)
    stripe.shift_clock(4 * 3600)

    assert status_after_look_up(shop) == "indeterminate"


def test_staff_can_name_a_refund_of_its_capture(shop, paypal):
    other = paypal.refund_outside(reference_of(shop, shop.buy()), 500)
    order_id = shop.buy()
    payment = purge(shop, order_id)
    paypal.fault("drop_before", kind="refund")
    shop.order_action(order_id, "refund", {"amount": 500})
    operation = Operation.objects.get(merchant=shop.id, type="refund")

    assert fetch_outcome(operation, other).code == NO_SUCH_ID
    assert fetch_outcome(operation, paypal.refund_outside(payment, 500)).result is Result.SUCCEEDED


def test_a_won_dispute_does_not_explain_returned_money(stripe, shop, paypal):
    payment = purge(shop, shop.buy())
    paypal.end_dispute(paypal.dispute(payment), won=True)
    stripe.shift_clock(4 * 3600)
    paypal.refund_outside(payment, 3500)

    assert handler_of(shop).read_payment(payment) is None


def test_its_purchase_day_reconciles(stripe, shop):
    for capture in ("automatic", "manual"):
        purge(shop, shop.buy(capture=capture))

    assert reconcile(stripe, shop) == []
