"""Disbursements and the payment-level fee report."""

from __future__ import annotations

from datetime import timedelta
from functools import partial
from zoneinfo import ZoneInfo

import pytest
from django.utils import timezone

from orders.handlers.braintree.fee_report import own_origin
from orders.handlers.registry import handler_for
from orders.models import BalanceReading, Merchant
from orders.reconciliation.late_fees import add_late_fees
from orders.reconciliation.read_balances import balance_row
from orders.reports.balance_gaps import balance_gaps
from orders.reports.period_totals import read_period, totals_of
from tests.orders.handlers.braintree.steps import reconfigure
from tests.support.providers.provider_books import DAY, books, read, rows, sell, stored

pytestmark = pytest.mark.slow

DAYS = 6  # long enough ago for the fee report


@pytest.fixture
def disbursed(stripe, shop, braintree):
    stripe.shift_clock(-DAYS * DAY)
    payment = sell(shop)
    braintree.act("pay_out")
    stripe.reset_clock()
    return payment


def assert_stopped(shop, message):
    reading = read(shop, days_ago=DAYS + 1)
    assert message in reading.error
    assert not rows(shop).exists()
    dated = timezone.now().replace(hour=10, minute=0, second=0) - timedelta(days=DAYS)
    assert reading.read_until <= dated


@pytest.mark.parametrize("options", [{}, {"settlement_currency": "EUR", "interchange_plus": True}])
def test_matches_braintrees_ledger_after_repeated_reads(stripe, shop, braintree, options):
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
    stripe.reset_clock()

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


def read_later(shop):
    BalanceReading.objects.filter(merchant=shop.id).update(fees_due_at=None)
    return read(shop)


def fees(shop):
    return set(rows(shop, kind="charge").values_list("fee", "is_fee_known"))


def period(shop):
    today = timezone.now().date()
    merchant = Merchant.objects.get(id=shop.id)
    return read_period(merchant, first=today - timedelta(days=30), last=today)


@pytest.mark.parametrize(
    ("options", "reason"),
    [
        pytest.param({"fee_report": False}, "refused its fee report", marks=pytest.mark.fast),
        ({"fee_report_days": DAYS + 1}, "has not listed"),
    ],
)
def test_reads_without_fees_and_adds_them_later(shop, braintree, disbursed, options, reason):
    braintree.configure(**options)

    assert read(shop, days_ago=DAYS + 1).error == ""
    assert fees(shop) == {(0, False)}
    assert totals_of(period(shop))[0].total.fees is None
    assert reason in str(balance_gaps(period(shop), now=timezone.now()))

    braintree.configure(fee_report=True, fee_report_days=3)

    assert read_later(shop).fee_error == ""
    assert stored(shop) == books(shop)
    total = totals_of(period(shop))[0].total
    assert (total.fees, total.payouts) == (131, 3369)


def test_a_report_that_loses_a_fee_changes_nothing(stripe, shop, braintree):
    stripe.shift_clock(-DAYS * DAY)
    first, second = sell(shop), sell(shop)
    braintree.act("pay_out")
    stripe.reset_clock()
    braintree.configure(fee_report_omits=first)
    read(shop, days_ago=DAYS + 1)
    assert fees(shop) == {(131, True), (0, False)}
    before = stored(shop)

    braintree.configure(fee_report_omits=second)
    read_later(shop)
    assert stored(shop) == before

    braintree.configure(fee_report_omits="")
    read_later(shop)
    assert stored(shop) == books(shop)


@pytest.mark.parametrize("refunded", [3500, 3369])
def test_late_fees_can_create_or_cancel_a_payout(stripe, shop, braintree, refunded):
    stripe.shift_clock(-DAYS * DAY)
    payment = sell(shop)
    braintree.settle()
    braintree.refund_outside(payment, refunded)
    braintree.act("pay_out")
    stripe.reset_clock()
    reconfigure(shop, fee_report=False)
    read(shop, days_ago=DAYS + 1)
    assert fees(shop) == {(0, False)}

    reconfigure(shop, fee_report=True)
    read_later(shop)

    assert rows(shop, kind="payout").get().net == refunded - 3369


def test_days_without_fees_do_not_hold_up_older_ones(stripe, shop, braintree):
    stripe.shift_clock(-(DAYS + 6) * DAY)
    for _ in range(7):
        sell(shop)
        braintree.act("pay_out")
        stripe.shift_clock(DAY)
    stripe.reset_clock()
    braintree.configure(fee_report=False)
    read(shop, days_ago=DAYS + 7)

    braintree.configure(fee_report=True, fee_report_days=DAYS + 6)
    read_later(shop)

    assert rows(shop, kind="charge").earliest("made_at").fee == 131


@pytest.mark.fast
def test_does_not_follow_a_link_out_of_braintree(stripe, shop, braintree, disbursed):
    braintree.configure(fee_report_origin=stripe.api_base("adyen"))

    assert "is not one of Braintree's" in read(shop, days_ago=DAYS + 1).fee_error
    assert fees(shop) == {(0, False)}


def test_an_account_without_disbursement_details_is_not_complete(stripe, shop, braintree):
    stripe.shift_clock(-DAYS * DAY)
    sell(shop)
    braintree.settle()
    stripe.reset_clock()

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


def test_a_new_fee_does_not_wait_for_the_cursor(stripe, shop, braintree):
    stripe.shift_clock(-(DAYS + 1) * DAY)
    for _ in range(2):
        sell(shop)
        braintree.act("pay_out")
        stripe.shift_clock(DAY)
    stripe.reset_clock()
    braintree.configure(fee_report=False)
    read(shop, days_ago=DAYS + 2)
    newest = rows(shop, kind="charge").latest("made_at").made_at
    BalanceReading.objects.filter(merchant=shop.id).update(fees_before=newest)

    braintree.configure(fee_report=True)
    read_later(shop)

    assert fees(shop) == {(131, True)}


def test_no_day_is_read_again_with_the_fee_report_off(shop, braintree, disbursed):
    reconfigure(shop, fee_report=False)
    reading = read(shop, days_ago=DAYS + 1)
    assert fees(shop) == {(0, False)}
    sent = len(braintree.requests(kind="read"))
    reading.fee_error = ""

    # Not a whole sync: from 10:00 to 11:00 UTC, its overlap includes the newest day.
    add_late_fees(
        reading,
        handler_for("braintree", reading.merchant),
        to_row=partial(balance_row, reading, livemode=False),
        now=reading.fees_due_at,
    )

    assert "fee_report is false" in BalanceReading.objects.get(id=reading.id).fee_error
    assert len(braintree.requests(kind="read")) == sent
