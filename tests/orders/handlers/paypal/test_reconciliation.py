"""The late transaction report."""

from __future__ import annotations

from datetime import timedelta

import pytest
from django.utils import timezone

from orders.anomalies.anomaly_kinds import MISSING_AT_PROVIDER
from orders.handlers.base import ProviderUnreadable
from orders.models import Merchant
from orders.reconciliation.discrepancies import ReconciliationCounts
from orders.reconciliation.reconcile_provider import reconcile_provider
from tests.orders.handlers.paypal.calls import charge_request, handler_of, reference_of
from tests.support.database.restores import lose_purchase
from tests.support.shops.shop import new_key

pytestmark = pytest.mark.slow

HOUR = timedelta(hours=1)


def reconcile(stripe, shop):
    """Reconcile everything that is listed five hours from now."""
    now = timezone.now()
    stripe.shift_clock(5 * 3600)
    discrepancies = reconcile_provider(
        merchant=Merchant.objects.get(id=shop.id),
        handler="paypal",
        begin=now - HOUR,
        end=handler_of(shop).listed_until(now + 5 * HOUR),
        actor="system:tests",
        counts=ReconciliationCounts(),
    )
    return [(discrepancy.kind, discrepancy.repaired) for discrepancy in discrepancies]


def listed(shop, since=HOUR):
    now = timezone.now()
    payments = handler_of(shop).payments_made(now - since, now + 24 * HOUR)
    return [payment.reference for payment in payments]


@pytest.mark.parametrize(("delay", "behind"), [(0, 3), (3, 3), (8, 8)])
def test_lists_are_complete_until_three_hours_ago_at_best(shop, paypal, delay, behind):
    paypal.configure(report_delay=delay * 3600)
    now = timezone.now()

    assert abs(now - handler_of(shop).listed_until(now) - behind * HOUR) < timedelta(minutes=1)


def test_a_new_payment_is_not_listed_yet(stripe, shop):
    reference = reference_of(shop, shop.buy())
    assert listed(shop) == []

    stripe.shift_clock(3 * 3600 + 1)

    assert listed(shop) == [reference]


@pytest.mark.parametrize("limit", [{"page_size": 1}, {"report_limit": 1}])
def test_reads_every_page_and_period_newest_first(stripe, shop, paypal, limit):
    references = []
    for days in (40, 3, 2, 1):
        stripe.reset_clock()
        stripe.shift_clock(-days * 86400)
        references.insert(0, handler_of(shop).charge(charge_request(shop.token())).reference)
    stripe.reset_clock()
    paypal.configure(**limit)

    assert listed(shop, since=timedelta(days=45)) == references


@pytest.mark.parametrize(
    "fault",
    [
        {"path": "/v1/reporting/*", "nth": 2},
        {"path": "/v1/reporting/*", "status": 200, "body": "{}"},
        {"path": "/v1/reporting/*", "status": 200, "body": '{"total_items":2,"total_pages":1}'},
        {"path": "/v1/reporting/*", "status": 404},
        {"path": "/v2/payments/captures/*"},
        {"path": "/v2/checkout/orders/*"},
    ],
)
def test_an_incomplete_list_is_an_error(shop, paypal, fault):
    for _ in range(2):
        handler_of(shop).charge(charge_request(shop.token()))
    paypal.settle()
    paypal.configure(page_size=1)
    paypal.fault("error_before", **fault)

    with pytest.raises(ProviderUnreadable):
        listed(shop, since=5 * HOUR)


@pytest.mark.fast
def test_a_payment_that_paypal_hides_is_reported_and_blocks_nothing(stripe, shop, paypal):
    shop.buy()
    shop.buy()
    paypal.fault("error_before", path="/v2/payments/captures/*", status=404)

    assert reconcile(stripe, shop) == [(MISSING_AT_PROVIDER, False)]


def test_a_hidden_payment_is_an_error_after_a_restore(stripe, shop, paypal):
    lose_purchase(shop.order(shop.buy())["checkout_session_id"])
    paypal.fault("error_before", path="/v2/checkout/orders/*", status=404)
    merchant = Merchant.objects.filter(id=shop.id)
    merchant.update(restored_since=timezone.now() - HOUR)

    with pytest.raises(ProviderUnreadable, match="does not show its order"):
        reconcile(stripe, shop)
    merchant.update(restored_since=None)


def test_finds_no_discrepancy_in_ordinary_orders(stripe, shop, paypal):
    shop.order_action(shop.buy(), "refund", {"amount": 500})
    shop.order_action(shop.buy(capture="manual"), "capture", {"amount": 2000})
    shop.order_action(shop.buy(capture="manual"), "void")
    shop.complete(shop.checkout(), new_key(), shop.token("decline_in_response"))
    paypal.act("capture_outside", payment=shop.token())

    assert reconcile(stripe, shop) == []


def test_syncs_older_payments_whose_events_were_lost(stripe, shop, paypal):
    stripe.shift_clock(-2 * 86400)
    orders = [shop.buy(), shop.buy(), shop.buy(), *(shop.buy(capture="manual") for _ in range(2))]
    refunded, disputed, also_disputed, captured, expired = (reference_of(shop, o) for o in orders)
    stripe.reset_clock()
    paypal.configure(page_size=1)
    paypal.refund_outside(refunded, 500)
    paypal.dispute(disputed)
    paypal.dispute(also_disputed)
    paypal.act("capture_outside", payment=captured)
    paypal.expire(expired)

    assert reconcile(stripe, shop).count(("order_differed", True)) == 5

    fields = ("amount_captured", "amount_refunded", "amount_disputed")
    assert [tuple(map(shop.order(order).get, fields)) for order in orders] == [
        (3500, 500, 0),
        (3500, 0, 3500),
        (3500, 0, 3500),
        (3500, 0, 0),
        (0, 0, 0),
    ]


def test_holds_the_checkout_of_a_lost_charge(stripe, shop, paypal):
    checkout = shop.checkout()
    shop.complete(checkout, new_key(), shop.token())
    lose_purchase(checkout)

    assert reconcile(stripe, shop) == [("orphan_charge", False)]
    assert shop.complete(checkout, new_key(), shop.token()).status == 409
    assert paypal.summary().charges == 1
