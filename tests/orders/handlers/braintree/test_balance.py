"""Disbursements and the payment-level fee report."""

from __future__ import annotations

from datetime import timedelta
from zoneinfo import ZoneInfo

import pytest
from django.utils import timezone

from orders.handlers.braintree.fee_report import own_origin
from tests.orders.handlers.braintree.steps import reconfigure
from tests.provider_books import DAY, books, read, rows, sell, stored

pytestmark = pytest.mark.slow

DAYS = 6  # long enough ago for the fee report


@pytest.fixture
def disbursed(stripe, shop, braintree):
    stripe.shift_clock(-DAYS * DAY)
    payment = sell(shop)
    braintree.act("pay_out")
    stripe.right_clock()
    return payment


def assert_stopped(shop, message):
    reading = read(shop, days_ago=DAYS + 1)
    assert message in reading.error
    assert not rows(shop).exists()
    dated = timezone.now().replace(hour=10, minute=0, second=0) - timedelta(days=DAYS)
    assert reading.read_until <= dated


@pytest.mark.parametrize("options", [{}, {"settlement_currency": "EUR", "interchange_plus": True}])
def test_equals_braintrees_books_however_often_it_is_read(stripe, shop, braintree, options):
    braintree.configure(**options)
    stripe.shift_clock(-(DAYS + 1) * DAY)
    refunded, disputed = sell(shop), sell(shop)
    braintree.refund_outside(refunded, 500)
    braintree.dispute(refunded, inquiry=True)
    dispute = braintree.dispute(disputed)
    braintree.act("pay_out")
    stripe.shift_clock(DAY)
    braintree.end_dispute(dispute, won=True)
    braintree.act("pay_out")
    stripe.right_clock()

    assert read(shop, days_ago=DAYS + 2).error == ""
    read(shop, days_ago=DAYS + 2)

    assert stored(shop) == books(shop)
    first = rows(shop, kind="payout").earliest("made_at")
    assert first.net == (-2458 if options else -2738)
    assert rows(shop, payout=first.source).count() == 5


def test_a_disbursement_keeps_its_date_from_hawaii_to_new_zealand(shop, disbursed):
    read(shop, days_ago=DAYS + 1)

    made_at = rows(shop, kind="payout").get().made_at
    zones = ("Pacific/Honolulu", "Pacific/Auckland")
    assert {made_at.astimezone(ZoneInfo(zone)).date() for zone in zones} == {made_at.date()}


def test_stays_five_days_behind(shop):
    reading = read(shop, days_ago=DAYS)

    assert reading.error == ""
    assert (timezone.now() - reading.read_until).days == 5


def test_waits_for_a_late_fee_report(shop, braintree, disbursed):
    braintree.configure(fee_report_days=DAYS + 1)
    assert_stopped(shop, "has no fees")

    braintree.configure(fee_report_days=DAYS)

    assert read(shop).error == ""
    assert rows(shop, payment=disbursed).get().fee == 131


@pytest.mark.parametrize(("days", "fees"), [(DAYS, set()), (15, {(131, True), (0, False)})])
def test_waits_two_weeks_for_one_missing_fee(stripe, shop, braintree, days, fees):
    stripe.shift_clock(-days * DAY)
    sell(shop)
    braintree.configure(fee_report_omits=sell(shop))
    braintree.act("pay_out")
    stripe.right_clock()

    reading = read(shop, days_ago=days + 1)

    assert ("has no fees" in reading.error) == (not fees)
    assert set(rows(shop, kind="charge").values_list("fee", "is_fee_known")) == fees


def test_reads_without_fees_only_if_the_merchant_says_so(shop, braintree, disbursed):
    braintree.configure(fee_report=False)
    assert_stopped(shop, "set fee_report to false")

    reconfigure(shop, fee_report=False)

    assert read(shop).error == ""
    assert stored(shop) == {
        ("charge", "usd", 3500, 0, disbursed): 1,
        ("payout", "usd", -3500, 0, ""): 1,
    }


@pytest.mark.fast
def test_does_not_follow_a_link_out_of_braintree(stripe, shop, braintree, disbursed):
    braintree.configure(fee_report_origin=stripe.api_base("adyen"))

    assert_stopped(shop, "is not one of Braintree's")


def test_an_account_without_disbursement_details_is_not_complete(stripe, shop, braintree):
    stripe.shift_clock(-DAYS * DAY)
    sell(shop)
    braintree.settle()
    stripe.right_clock()

    assert_stopped(shop, "no disbursement")


@pytest.mark.parametrize(
    ("url", "origin"),
    [
        ("https://assets.braintreegateway.com/a.csv?s=1", "https://assets.braintreegateway.com"),
        ("http://assets.braintreegateway.com/a.csv", ""),
        ("https://braintreegateway.com.example.test/a.csv", ""),
        ("https://assets.braintreegateway.com@example.test/a.csv", ""),
        ("https://example.test/.braintreegateway.com/a.csv", ""),
    ],
)
def test_recognises_braintrees_hosts(url, origin):
    assert own_origin(url, api_base="") == origin
