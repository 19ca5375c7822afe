"""The month-end report, as a page and a file."""

from __future__ import annotations

import html
import re
from datetime import UTC, date, datetime, timedelta
from decimal import Decimal

import pytest
from django.utils import timezone

from orders.accounting.refund_records import read_account
from orders.handlers.balance import BalanceCoverage
from orders.handlers.stripe import StripeHandler
from orders.models import BalanceReading, DailyRollup, Merchant, Order, Product
from orders.reports.month_report import month_report
from orders.reports.period_totals import read_period, totals_of
from orders.reports.rollups import roll_up
from tests.orders.models.balances import a_balance_transaction
from tests.orders.models.rows import a_checkout, an_order
from tests.orders.reports.test_period_totals import JULY, JUNE, june, refund
from tests.orders.ui.test_exports import csv_rows, download_export
from tests.support.shops.users import member_of, staff_of
from tests.support.shops.vat_shop import buy_items, stock_shelves, units
from tests.support.spending.payouts import new_payee

pytestmark = pytest.mark.slow

ALL_TIME = {"since": "2020-01-01", "until": "2100-01-01"}


class Estimating(StripeHandler):
    balance_coverage = BalanceCoverage(limits="Interchange is estimated.", is_exact=False)


@pytest.fixture
def merchant(acme):
    Merchant.objects.filter(id=acme.id).update(created_at=datetime(2025, 1, 1, tzinfo=UTC))
    return Merchant.objects.get(id=acme.id)


def sold(merchant, at, currency="usd", **fields):
    """Record a sale of 35.00 that includes 5.00 of tax."""
    items = [{"sku": "TEE", "name": "Tee", "quantity": 1, "unit_amount": 3000}]
    amounts = {"line_items": items, "amount_subtotal": 3000, "tax_amount": 500}
    checkout = a_checkout(merchant=merchant, currency=currency, **amounts)
    fields = {"payment_handler": "stripe", "currency": currency, "line_items": items, **fields}
    return an_order(checkout=checkout, created_at=at, **fields)


def read(merchant, until=JULY, **fields):
    fields = {"begins_at": merchant.created_at, "due_at": until, **fields}
    BalanceReading.objects.create(merchant=merchant, handler="stripe", read_until=until, **fields)


def june_at(merchant):
    [currency] = month_report(merchant, date(2025, 6, 1), now=timezone.now()).currencies
    return currency.total.figures


def page_text(shop, query="?month=2025-06"):
    page = member_of(shop, "viewer").see(f"/orders/month-end{query}")
    return " ".join(html.unescape(re.sub(r"<[^>]+>", " ", page)).split())


def downloaded(shop, **form):
    url = f"/orders/month-end?month={timezone.now():%Y-%m}"
    delimiter = ";" if form else ","
    return csv_rows(member_of(shop, "viewer").client.post(url, form), delimiter=delimiter)


def test_opens_on_last_month_in_the_merchants_time_zone(acme, merchant):
    Merchant.objects.filter(id=acme.id).update(time_zone="Etc/GMT-9")
    first = (timezone.now() + timedelta(hours=9)).replace(day=1, hour=0, minute=0, second=0)
    midnight = first - timedelta(hours=9)
    sold(merchant, midnight - timedelta(minutes=1))
    sold(merchant, midnight + timedelta(minutes=1))

    text = page_text(acme, "")

    assert f"Month end: {first - timedelta(days=1):%B %Y}" in text
    assert "Payments 1 Sales 35.00 USD" in text
    assert "Fees Not reported Net Unknown Tax collected 5.00 USD" in text
    assert "Bank payouts Not reported" in text
    assert "have not been read for this month yet" in text
    assert "including sales made without Sarvex" in text


def test_rejects_a_bad_month_and_a_download_without_the_permission(acme):
    url = f"/admin/purchases/month-end/?merchant={acme.id}&month="
    support = staff_of("support")

    assert "Choose a month." in support.see(f"{url}2025-13", status=400)
    assert "Download CSV" not in support.see(f"{url}2025-06")
    assert support.client.post(f"{url}2025-06").status_code == 403


@pytest.mark.parametrize(
    ("reading", "row", "expected"),
    [
        ({}, {}, ["Fees 1.31 USD Net 33.69 USD Tax", "Bank payouts 0.00 USD"]),
        (
            {"until": june(10), "error": "Stripe responded with 403."},
            {},
            [
                "1.31 USD incomplete",
                "up to 10 Jun 2025, 12:00",
                "failed: Stripe responded with 403",
            ],
        ),
        (
            {"begins_at": june(2)},
            {},
            ["1.31 USD incomplete", "before 2 Jun 2025, 12:00 are missing"],
        ),
        ({}, {"fee": 0, "is_fee_known": False}, ["Fees Not reported", "did not state the fees"]),
        ({}, {"currency": "eur"}, ["Fees Not reported", "Stripe reported nothing in USD"]),
    ],
)
def test_says_where_a_providers_data_is_incomplete(acme, merchant, reading, row, expected):
    sold(merchant, june(2))
    a_balance_transaction(merchant=merchant, made_at=june(2), **row)
    read(merchant, **reading)

    text = page_text(acme)

    assert [phrase for phrase in expected if phrase not in text] == []


def test_marks_estimated_fees_in_every_report(acme, merchant, settings):
    settings.PAYMENT_HANDLERS = {"stripe": f"{__name__}.Estimating"}
    sold(merchant, june(2))
    a_balance_transaction(merchant=merchant, made_at=june(2))
    read(merchant)
    days = {"since": "2025-06-01", "until": "2025-06-30"}

    text = page_text(acme)
    *_, note = csv_rows(download_export("viewer", acme, file="money-movements", **days))

    assert "Fees 1.31 USD incomplete" in text
    assert text.count("Interchange is estimated.") == 1
    assert note["date"] == "Not complete: Stripe: Interchange is estimated."
    assert not totals_of(read_period(merchant, **JUNE))[0].total.fees_complete


def test_a_live_merchants_test_orders_have_no_tax(merchant):
    sold(merchant, june(2), livemode=True)
    refund(sold(merchant, june(2), livemode=False), 3500, june(3)).update(livemode=False)
    merchant.is_live = True

    figures = june_at(merchant)

    assert (figures["sales"].amount, figures["tax"].amount) == (3500, 500)


def test_tax_follows_partial_captures_and_bounced_refunds(merchant):
    sold(merchant, june(1), captured_at=june(2), amount_captured=700)
    refund(sold(merchant, june(2)), 1400, june(3)).update(reversed_at=JULY)
    refund(sold(merchant, june(2)), 3500, june(3)).update(reversed_at=june(4))

    figures = june_at(merchant)

    assert (figures["tax_collected"].amount, figures["tax_refunded"].amount) == (1100, 200)


def test_the_rollups_of_an_earlier_release_are_ignored_and_deleted(merchant):
    refund(sold(merchant, june(2)), 700, june(3))
    day = {"day": date(2025, 6, 2), "ends_at": june(3, 0), "last_at": june(2), "time_zone": "UTC"}
    for source in ("payments", "balance"):
        DailyRollup.objects.create(
            merchant=merchant, source=source, count=1, amount=1, fee=1, **day
        )
    assert june_at(merchant)["tax"] == (400, True)

    roll_up(merchant, now=JULY)

    assert june_at(merchant)["tax"] == (400, True)
    assert set(DailyRollup.objects.filter(merchant=merchant).values_list("source")) == {("booked",)}


@pytest.mark.extended
def test_a_refund_returns_the_tax_of_its_own_items(acme, stripe):
    stock_shelves(acme)
    Product.objects.filter(merchant=acme.id, sku="TEE").update(taxable=False)
    order_id = buy_items(acme)
    for quantities in ((0, 1), (1, 0)):
        assert (
            acme.order_action(order_id, "refund", {"line_items": units(*quantities)}).status == 200
        )
    acme.refund_in_dashboard(stripe, order_id, 1000)
    acme.post_events(stripe)
    order = Order.objects.get(id=order_id)
    taxes = [Decimal(item_refund.tax) / 100 for item_refund in read_account(order).refunds]

    stripe_row, total, *_ = downloaded(acme)
    movements = csv_rows(download_export("viewer", acme, file="money-movements", **ALL_TIME))

    assert taxes[0] == 0 < taxes[1]
    assert Decimal(total["tax_refunded"]) == Decimal(stripe_row["tax_refunded"]) == sum(taxes)
    assert [-Decimal(row["sales_tax"]) for row in movements[1:]] == taxes
    assert sum(Decimal(row["sales_tax"]) for row in movements) == Decimal(total["tax"])


def test_a_converted_sale_keeps_its_tax_and_an_unknown_fee_stays_empty(acme, merchant):
    order = sold(merchant, june(2), currency="eur")
    refund(order, 700, june(3)).update(reference="re_1")
    fields = {"merchant": merchant, "payment": order.payment_reference}
    a_balance_transaction(gross=7000, made_at=june(2), fee=0, is_fee_known=False, **fields)
    a_balance_transaction(
        reference="txn_2", kind="refund", source="re_1", gross=-1470, made_at=june(3), **fields
    )
    read(merchant, until=timezone.now())

    rows = csv_rows(download_export("viewer", acme, file="money-movements", **ALL_TIME))

    columns = ("fee", "sales_tax", "sale_currency", "sale_currency_tax")
    assert [[row[name] for name in columns] for row in rows] == [
        ["", "10.00", "EUR", "5.00"],
        ["1.31", "-2.10", "EUR", "-1.00"],
    ]


def test_supplier_payouts_name_their_payee_and_invoice_apart_from_bank_payouts(acme, stripe):
    acme.bought()
    assert new_payee(acme).pay("INV-7").status in (200, 201)
    [bank_payout] = stripe.pay_out(acme.account)

    _, total, supplier, *_ = downloaded(acme, numbers="comma")

    assert int(total["bank_payouts"].replace(",", "")) == bank_payout["amount"]
    assert (supplier["type"], supplier["amount"]) == ("supplier_payout", "25,00")
    payout_rows = [supplier]
    for file in ("operations", "money-movements"):
        rows = csv_rows(download_export("viewer", acme, file=file, **ALL_TIME))
        payout_rows += [row for row in rows if row["payout_type"] == "Supplier payout"]
    payees = [(row["payee"], row["invoice_reference"]) for row in payout_rows]
    assert payees == [("Northwind Printing", "INV-7")] * 3
    assert "INV-7 Northwind Printing" in page_text(acme, f"?month={timezone.now():%Y-%m}")


@pytest.mark.extended
def test_files_that_refer_to_an_order_have_its_number(acme):
    order = acme.order(acme.bought())

    for file in ("operations", "money-movements", "audit-log"):
        rows = csv_rows(download_export("viewer", acme, file=file, **ALL_TIME))
        assert {row["order_number"] for row in rows if row["order_id"]} == {order["number"]}
