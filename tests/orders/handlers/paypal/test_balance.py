"""Fees and withdrawals from the transaction report."""

from __future__ import annotations

from datetime import timedelta

import pytest
from django.utils import timezone

from orders.handlers.balance import PAYOUT_REVERSAL
from tests.orders.handlers.paypal.calls import charge_request, handler_of
from tests.orders.handlers.paypal.payout_calls import payout_request, payouts_of
from tests.orders.ui.test_exports import csv_rows, download_export
from tests.support.providers.provider_books import DAY, books, read, rows, sell, stored
from tests.support.spending.payouts import new_payee

pytestmark = pytest.mark.slow


@pytest.fixture
def yesterday(stripe):
    stripe.shift_clock(-DAY)


@pytest.mark.extended("EUR")
@pytest.mark.parametrize("settlement_currency", [None, "EUR"])
def test_matches_paypals_ledger_after_repeated_reads(
    stripe, shop, paypal, yesterday, settlement_currency
):
    paypal.configure(settlement_currency=settlement_currency)
    refunded, won, lost = sell(shop), sell(shop), sell(shop)
    paypal.refund_outside(refunded, 500)
    paypal.end_refund(paypal.refund_outside(refunded, 700), succeeded=False)
    paypal.end_dispute(paypal.dispute(won), won=True)
    paypal.end_dispute(paypal.dispute(lost), won=False)
    paypal.act("charge_fee", amount=300)
    paypal.act("pay_out")
    paypal.act("return_withdrawal")
    stripe.reset_clock()

    assert read(shop, days_ago=2).error == ""
    read(shop, days_ago=1.5)

    assert stored(shop) == books(shop)
    assert rows(shop, kind="charge", payment=refunded, gross=3500, fee=131, net=3369).exists()
    assert rows(shop, kind="payout", category=PAYOUT_REVERSAL).get().gross > 0


@pytest.mark.fast
def test_a_payout_to_a_supplier_is_no_bank_payout(stripe, shop, paypal, yesterday):
    payouts_of(shop).send_payout(payout_request(shop, amount=1000))
    paypal.settle()
    stripe.reset_clock()

    read(shop, days_ago=2)

    assert stored(shop) == {("other", "usd", -1000, 200, ""): 1}


def test_a_suppliers_row_names_its_payee_and_invoice(stripe, shop, paypal, yesterday):
    payee = new_payee(shop)
    for invoice in ("INV-7", "INV-8"):
        assert payee.pay(invoice).status in (200, 201, 202)
    paypal.settle()
    stripe.reset_clock()
    read(shop, days_ago=2)

    days = {"since": "2020-01-01", "until": "2100-01-01"}
    movements = csv_rows(download_export("viewer", shop, file="money-movements", **days))

    assert {
        (row["payout_type"], row["payee"], row["invoice_reference"])
        for row in movements
        if row["type"]
    } == {("Supplier payout", "Northwind Printing", invoice) for invoice in ("INV-7", "INV-8")}


@pytest.mark.fast
def test_leaves_out_another_merchants_sale(stripe, shop, paypal, yesterday):
    metadata = {"sarvex_operation": "op_1", "sarvex_merchant": "rival"}
    sale = handler_of(shop).charge(charge_request(shop.token(), metadata=metadata))
    paypal.refund_outside(sale.reference, 500)
    paypal.act("charge_fee", amount=300)
    stripe.reset_clock()

    read(shop, days_ago=2)

    assert stored(shop) == {("fee", "usd", -300, 0, ""): 1}


def test_stays_behind_the_report(shop, paypal):
    paypal.configure(report_delay=8 * 3600)

    reading = read(shop, days_ago=0.5)

    assert reading.error == ""
    assert 8 <= (timezone.now() - reading.read_until) / timedelta(hours=1) < 8.1


def test_waits_for_a_pending_payment(stripe, shop, paypal, yesterday):
    payment = handler_of(shop).charge(charge_request(shop.token("pending"))).reference
    stripe.reset_clock()
    assert read(shop, days_ago=2).read_until <= timezone.now() - timedelta(days=1)

    paypal.settle()
    read(shop)

    assert rows(shop).get().payment == payment


def test_names_the_feature_to_enable(shop, paypal):
    paypal.configure(transaction_search=False)

    reading = read(shop, days_ago=1)

    assert "Enable Transaction search" in reading.error
    assert reading.read_until == reading.begins_at
