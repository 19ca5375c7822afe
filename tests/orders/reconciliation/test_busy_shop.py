"""Payments that change while they are reconciled are not discrepancies, and are not skipped."""

from datetime import timedelta

import pytest
import time_machine
from django.conf import settings
from django.db import connection
from django.db.models import F
from django.test.utils import CaptureQueriesContext
from django.utils import timezone
from django.utils.module_loading import import_string

from orders.handlers.payouts import provider_for
from orders.handlers.registry import handler_for
from orders.models import Finding, Merchant, Operation, Order, ProviderComparison
from orders.reconciliation import reconcile_payment, schedule
from orders.reconciliation.discrepancies import ReconciliationCounts
from orders.reconciliation.provider_schedule import reconcile_due_providers
from orders.reconciliation.record_reconciliation import record_reconciliation
from tests.orders.api.intents import charge_at
from tests.orders.payouts.steps import reconcile as reconcile_payouts
from tests.orders.payouts.test_paypal import set_status
from tests.orders.reconciliation.test_event_timing import hand_off
from tests.support.database.threads import Threads
from tests.support.providers.variants import VARIANTS
from tests.support.shops.shop import new_key, open_shop, open_shop_at
from tests.support.spending.payouts import new_payee

pytestmark = pytest.mark.slow

HOUR = timedelta(hours=1)


def handler_class(shop):
    return import_string(settings.PAYMENT_HANDLERS[shop.handler])


def reconcile(shop):
    """Reconcile a period that has not ended, as the command does for today."""
    now = timezone.now()
    discrepancies = record_reconciliation(
        merchant=Merchant.objects.get(id=shop.id),
        handler=shop.handler,
        begin=now - HOUR,
        end=now + 3 * HOUR,
        actor="system:tests",
        counts=ReconciliationCounts(),
    )
    return [(discrepancy.kind, discrepancy.repaired) for discrepancy in discrepancies]


@pytest.fixture
def after_listing(monkeypatch):
    """Act once, after the provider has sent a list and before Sarvex has compared it."""

    def patch(shop, action):
        original, actions = handler_class(shop).payments_made, [action]

        def list_then_act(*arguments):
            listed = list(original(*arguments))
            if actions:
                actions.pop()()
            return iter(listed)

        monkeypatch.setattr(handler_class(shop), "payments_made", list_then_act)

    return patch


@pytest.mark.parametrize("variant", ["stripe", "braintree", "shop_pay"])
@pytest.mark.sample("stripe")
def test_a_new_purchase_is_left_to_the_next_run(stripe, after_listing, monkeypatch, variant):
    shop = open_shop_at(VARIANTS[variant])

    def buy_on_a_server_with_a_slow_clock():
        shop.buy()
        Operation.objects.filter(merchant=shop.id).update(settled_at=F("settled_at") - HOUR / 2)

    after_listing(shop, buy_on_a_server_with_a_slow_clock)
    assert reconcile(shop) == []

    monkeypatch.setattr(handler_class(shop), "payments_made", lambda *_: iter(()))
    assert reconcile(shop) == [("not_at_the_provider", False)]


@pytest.mark.parametrize(("is_readable", "expected"), [(True, []), (False, ["not_compared"])])
def test_an_unlisted_charge_that_succeeds_is_read(acme, stripe, monkeypatch, is_readable, expected):
    checkout = acme.checkout()
    intent = hand_off(acme, checkout).json()["reference"]

    def pay_and_list_nothing(*_):
        stripe.authenticate(intent)
        acme.post_events(stripe)
        if not is_readable:
            path = f"/v1/payment_intents/{intent}"
            stripe.fault("error_before", account=acme.account, path=path, status=404, times=None)
        return iter(())

    monkeypatch.setattr(handler_class(acme), "payments_made", pay_and_list_nothing)

    assert [kind for kind, _ in reconcile(acme)] == expected


@pytest.mark.parametrize(("hours", "kind"), [(2.5, "not_at_the_provider"), (30, "not_compared")])
def test_a_charge_that_was_queued_in_an_earlier_period_is_checked(acme, hours, kind):
    Operation.objects.filter(order=acme.bought()).update(created_at=timezone.now() - hours * HOUR)
    acme.set_stripe_key("sk_test_another")

    assert reconcile(acme) == [(kind, False)]


def test_an_unreadable_second_charge_is_not_judged_by_the_list(acme, stripe, after_listing):
    charge = Operation.objects.get(order=acme.bought())
    second = charge_at(stripe, acme, sarvex_operation=charge.id)
    assert reconcile(acme) == [("second_charge", False)]

    def refund():
        stripe.dashboard_refund(second, account=acme.account)
        acme.post_events(stripe)
        path = f"/v1/payment_intents/{second}"
        stripe.fault("error_before", account=acme.account, path=path, status=500, times=None)

    after_listing(acme, refund)

    assert {kind for kind, _ in reconcile(acme)} == {"not_compared"}
    assert Operation.objects.get(id=charge.id).contradiction_ended_at


def test_captures_voids_and_refunds_after_the_listing_match(acme, stripe, after_listing):
    captured, voided = (acme.bought(capture="manual") for _ in range(2))
    refunded, refunded_outside = acme.bought(), acme.bought()

    def change():
        for order_id, verb in ((captured, "capture"), (voided, "void"), (refunded, "refund")):
            assert acme.order_action(order_id, verb).status == 200
        acme.refund_in_dashboard(stripe, refunded_outside, 1000)
        acme.post_events(stripe, "refund.created")

    after_listing(acme, change)

    assert reconcile(acme) == []


def test_a_second_charge_that_is_refunded_after_the_listing_stays_resolved(
    acme, stripe, after_listing
):
    operation = acme.operations(order_id=acme.bought())[0]
    second = charge_at(stripe, acme, sarvex_operation=operation["id"])
    assert reconcile(acme) == [("second_charge", False)]

    def refund():
        stripe.dashboard_refund(second, account=acme.account)
        acme.post_events(stripe)

    after_listing(acme, refund)

    assert reconcile(acme) == []


@pytest.mark.parametrize("path", ["/v1/payment_intents", "/v1/transfers"])
def test_a_request_in_flight_is_no_unknown_outcome(acme, stripe, path):
    payee, checkout, gate = new_payee(acme), acme.checkout(), new_key()
    stripe.gate(gate, when="after", account=acme.account, method="POST", path=path)
    send = payee.pay if "transfers" in path else lambda: acme.complete(checkout, new_key())

    with Threads(1) as pool:
        response = pool.submit(send)
        try:
            stripe.waiting_at(gate, at_least=1)
            found = reconcile(acme)
        finally:
            stripe.open_gate(gate)

    assert (found, response.result().status) == ([], 200)


@pytest.mark.parametrize(("hours", "is_repeated"), [(16, True), (72, False)])
def test_the_schedule_repeats_a_period_whose_payment_changed_during_the_read_for_a_while(
    acme, stripe, monkeypatch, hours, is_repeated
):
    order_id, read_and_sync = acme.bought(), reconcile_payment.read_and_sync
    acme.refund_in_dashboard(stripe, order_id, 1000)
    begin = schedule.period_start(timezone.now())
    cursor = ProviderComparison.objects.create(
        merchant_id=acme.id, handler="stripe", compared_until=begin, due_at=begin
    )

    def read_then_refund(*arguments, **options):
        result = read_and_sync(*arguments, **options)
        assert acme.refund_again(order_id, {"amount": 100}).status == 200
        return result

    monkeypatch.setattr(reconcile_payment, "read_and_sync", read_then_refund)
    stripe.shift_clock((begin + hours * HOUR - timezone.now()).total_seconds())
    with time_machine.travel(begin + hours * HOUR):
        reconcile_due_providers(actor="system:tests", now=timezone.now(), time_limit=HOUR)

    cursor.refresh_from_db()
    assert (cursor.compared_until <= Order.objects.get(id=order_id).created_at) is is_repeated
    findings = Finding.objects.filter(merchant=acme.id, closed_at=None)
    assert [finding.kind for finding in findings] == ([] if is_repeated else ["not_compared"])


def test_a_payout_that_is_paid_after_the_listing_matches(stripe):
    payee = new_payee(open_shop("acme", handlers=("paypal",)))
    payee.shop.provider().configure(payout_status="UNCLAIMED")
    assert payee.pay().status == 202
    provider = provider_for(handler_for("paypal", Merchant.objects.get(id=payee.shop.id)))
    pending = provider.read_payout(payee.shop.operations()[0]["reference"])
    set_status(payee.shop, "SUCCESS")
    payee.shop.catch_up()

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(type(provider), "payouts_made", lambda *_: iter([pending]))
        assert (reconcile_payouts(payee.shop), payee.statuses()) == ([], ["paid"])


def test_matching_payments_cost_no_query_each(acme):
    def count_queries():
        with CaptureQueriesContext(connection) as queries:
            assert reconcile(acme) == []
        return len(queries)

    acme.bought()
    reconcile(acme)  # stores the account's id
    for_one = count_queries()
    acme.bought(), acme.bought(capture="manual")

    assert count_queries() == for_one
