"""Fees and payouts from the Shopify Payments balance."""

from __future__ import annotations

from collections import Counter
from datetime import timedelta

import pytest
from django.utils import timezone

from orders.models import BalanceReading, BalanceTransaction, Merchant
from orders.reconciliation.read_balances import read_balance
from tests.orders.handlers.shop_pay.shops import handler_of, set_credentials

pytestmark = pytest.mark.slow

FIELDS = ("kind", "currency", "gross", "fee", "payment")


@pytest.fixture
def an_hour_ago(stripe):
    stripe.shift_clock(-3600)


def read(shop):
    read_balance(Merchant.objects.get(id=shop.id), time_limit=timedelta(minutes=1))
    return BalanceTransaction.objects.filter(merchant=shop.id)


def test_matches_shopifys_ledger_and_links_refunds_and_payouts(shop, an_hour_ago):
    control, order_id = shop.provider(), shop.buy()
    payment = shop.order(order_id)["payment"]["reference"]
    refund = control.refund_outside(payment, 500)
    control.end_dispute(control.dispute(payment), won=True)
    [failed] = control.act("pay_out")["payouts"]
    control.act("fail_payout", payout=failed)
    [paid] = control.act("pay_out")["payouts"]

    rows = read(shop)

    ledger = [tuple(entry[name] for name in FIELDS) for entry in control.act("books")["entries"]]
    assert Counter(rows.values_list(*FIELDS)) == Counter(ledger)
    assert len(ledger) == 7
    assert rows.filter(kind="refund").values_list("source", "payout").get() == (refund, failed)
    returned = rows.get(category="payout_reversal")
    assert (returned.source, returned.payout, returned.net) == (failed, paid, 2868)


def test_a_live_shops_test_payments_are_left_out(shop):
    shop.buy()
    period = (timezone.now() - timedelta(hours=1), timezone.now() + timedelta(hours=1))
    assert len(list(handler_of(shop).balance_transactions(*period))) == 1

    set_credentials(shop, environment="live")

    assert list(handler_of(shop).balance_transactions(*period)) == []


def test_a_missing_scope_is_an_error_and_not_an_empty_balance(shop):
    shop.provider().configure(denied_fields=["shopifyPaymentsAccount"])

    read(shop)

    reading = BalanceReading.objects.get(merchant=shop.id)
    assert "access scope" in reading.error
    assert reading.read_until == reading.begins_at
    check = handler_of(shop).check_key()
    assert "read_shopify_payments_accounts" in check.problems[0]
    assert not check.blocks_payments
