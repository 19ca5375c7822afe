"""The month-end report equals the books of all five simulators."""

from __future__ import annotations

from collections import Counter
from datetime import timedelta
from decimal import Decimal

import pytest
import requests
from django.utils import timezone

from orders.handlers.registry import label_of
from orders.handlers.shop_pay import charges
from orders.models import Merchant
from tests.orders.ui.test_exports import csv_rows
from tests.support.runner.timeouts import TEST_TIMEOUT
from tests.support.shops.shop import open_shop
from tests.support.shops.users import member_of

pytestmark = pytest.mark.slow

HANDLERS = ("stripe", "paypal", "adyen", "braintree", "shop_pay")
LATEST_REPORT = timedelta(days=7)
# The column of each kind of entry, and the sign that it has there.
COLUMNS = {
    "charge": ("sales", 1),
    "refund": ("refunds", -1),
    "dispute": ("disputes", -1),
    "fee": ("fees", -1),
    "payout": ("bank_payouts", -1),
}


def trade(shop, stripe, handler):
    """Sell twice for 42.00 with 7.00 of tax, refund 12.00, have one disputed, and pay out."""
    control = shop.provider(handler)
    refunded, disputed = (shop.buy(handler=handler, tax_amount=700) for _ in range(2))
    shop.catch_up(handler)
    assert shop.order_action(refunded, "refund", {"amount": 1200}).status in (200, 202)
    control.dispute(shop.order(disputed)["payment"]["reference"])
    shop.catch_up(handler)
    if handler == "stripe":
        stripe.pay_out(shop.account)
    else:
        control.act("pay_out")
    shop.catch_up(handler)


def entries_of(shop, stripe, handler):
    if handler != "stripe":
        return shop.provider(handler).act("books")["entries"]
    url = f"{stripe.base_url}/v1/balance_transactions?limit=100"
    rows = requests.get(url, auth=(shop.account, ""), timeout=TEST_TIMEOUT).json()["data"]
    return [row | {"kind": row["reporting_category"], "gross": row["amount"]} for row in rows]


def books_of(shop, stripe, handler):
    books = Counter()
    for entry in entries_of(shop, stripe, handler):
        column, sign = COLUMNS[entry["kind"]]
        books[column] += sign * entry["gross"]
        books["fees"] += entry["fee"]
    return books


def test_the_report_equals_each_providers_books(stripe, monkeypatch):
    monkeypatch.setattr(charges, "POLL_DELAYS", (0, 0))
    shop, now = open_shop("acme", handlers=HANDLERS), timezone.now()
    Merchant.objects.filter(id=shop.id).update(created_at=now - LATEST_REPORT)
    stripe.shift_clock(-LATEST_REPORT.total_seconds())
    for handler in HANDLERS:
        trade(shop, stripe, handler)
    stripe.reset_clock()

    # The providers' dates are a week before Sarvex's, which can be in the month before.
    months, viewer = {f"{at:%Y-%m}" for at in (now - LATEST_REPORT, now)}, member_of(shop, "viewer")
    files = [csv_rows(viewer.client.post(f"/orders/month-end?month={month}")) for month in months]

    def reported(provider, column):
        rows = [row for file in files for row in file if row["provider"] == provider]
        return int(sum(Decimal(row[column] or 0) for row in rows) * 100)

    totals = Counter()
    for handler in HANDLERS:
        books = books_of(shop, stripe, handler)
        assert len(+books) == 5, handler
        books["tax"] = 1400 - 200 - 700
        assert {column: reported(label_of(handler), column) for column in books} == books, handler
        totals.update(books)
    assert {column: reported("All providers", column) for column in totals} == totals
