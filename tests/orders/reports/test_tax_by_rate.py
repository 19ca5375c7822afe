"""Month end's tax by country and rate, and its agreement with receipts and Money movements."""

from datetime import timedelta
from decimal import Decimal

import pytest
from django.db import connection
from django.template.loader import render_to_string
from django.test import Client
from django.test.utils import CaptureQueriesContext
from django.utils import timezone

from orders.mails.receipts import receipt
from orders.models import DailyRollup, Merchant, Order
from orders.reports.month_report import month_report
from orders.reports.rollups import roll_up
from tests.orders.printing.reading import buyer_path, text_of
from tests.orders.reconciliation.test_stores import connect
from tests.orders.reports.test_month_end import ALL_TIME, downloaded, page_text
from tests.orders.ui.test_exports import csv_rows, download_export
from tests.support.shops.german_shop import add_rate, buy, open_roastery
from tests.support.shops.vat_shop import units

pytestmark = pytest.mark.slow


@pytest.fixture
def shop(acme, stripe):
    return open_roastery(acme)


def reported_rates(shop):
    """Return the file's net sales and tax by country and rate, which must add up to its total."""
    rows = downloaded(shop)
    [total] = [row for row in rows if row["type"] == "total"]
    rates = [row for row in rows if row["type"] == "tax_rate"]
    for column in ("tax_collected", "tax_refunded", "tax_disputed", "tax"):
        assert sum(Decimal(row[column]) for row in rates) == Decimal(total[column])
    net = Decimal(total["sales"]) - Decimal(total["refunds"]) - Decimal(total["disputes"])
    assert sum(Decimal(row["net_sales"]) + Decimal(row["tax"]) for row in rates) == net
    return [(r["country"], r["tax_rate"] or r["notes"], r["net_sales"], r["tax"]) for r in rates]


def receipts(order):
    """Return the printed receipt, the buyer's page and the mail."""
    path, order = buyer_path(order.id), Order.objects.get(id=order.id)
    mail = render_to_string(
        "mails/receipt.txt", receipt(order).context | {"merchant": order.merchant}
    )
    pages = [text_of(Client().get(url)) for url in (f"{path}/receipt", path)]
    return [*pages, " ".join(mail.replace(":", "").split())]


@pytest.mark.extended
def test_splits_a_month_by_country_and_rate(shop):
    assert shop.order_action(buy(shop).id, "refund", {"line_items": units(0, 1)}).status == 200
    buy(shop, discount_codes=["TEN"])
    buy(shop, "AT")
    add_rate(shop, "AT", "20")
    buy(shop, "AT"), buy(shop, "AT")
    shop.bought(currency="eur", tax_amount=665, shipping_address=None)

    assert reported_rates(shop) == [
        ("AT", "20", "88.00", "17.60"),
        ("AT", "No tax", "52.80", "0.00"),
        ("DE", "19", "24.20", "4.60"),
        ("DE", "7", "58.87", "4.13"),
        ("", "Rate not stated", "35.00", "6.65"),
    ]
    text = page_text(shop, f"?month={timezone.now():%Y-%m}")
    assert "Germany 19% 24.20 EUR 4.60 EUR 6.04 EUR 1.44 EUR 0.00 EUR" in text


@pytest.mark.extended
def test_a_woocommerce_order_has_its_stores_rates(acme, stripe, woo):
    woo.add_tax_rate("19")
    woo.add_tax_rate("7", tax_class="reduced-rate")
    woo.add_product("BEANS", "15.00", tax_class="reduced-rate")
    woo.add_product("MUG", "9.00")
    woo.add_shipping("Post", "5.00")
    connect(acme, woo)

    assert acme.order_action(buy(acme).id, "refund", {"line_items": units(1)}).status == 200

    assert reported_rates(acme) == [("DE", "19", "23.00", "4.37"), ("DE", "7", "15.00", "1.05")]


@pytest.mark.extended
def test_refunds_of_everything_leave_nothing_at_any_rate(shop):
    order = buy(shop, discount_codes=["TEN"])
    for body in ({"amount": 333}, {"shipping_amount": 101}, {"amount": 4355}):
        assert (
            shop.order_action(order.id, "refund", body | {"despite_unassigned": True}).status == 200
        )
        reported_rates(shop)

    assert reported_rates(shop) == [("DE", "19", "0.00", "0.00"), ("DE", "7", "0.00", "0.00")]


@pytest.mark.sample("False")
@pytest.mark.parametrize("is_won", [pytest.param(False, marks=pytest.mark.fast), True])
def test_a_dispute_has_the_same_tax_as_in_money_movements(shop, stripe, is_won):
    order = buy(shop)
    assert shop.order_action(order.id, "refund", {"line_items": units(0, 2)}).status == 200
    dispute = stripe.dispute(order.payment_reference, account=shop.account)
    shop.post_events(stripe)
    if is_won:
        stripe.move_dispute(dispute["id"], "won")
        shop.post_events(stripe)

    rates = reported_rates(shop)

    movements = csv_rows(download_export("viewer", shop, file="money-movements", **ALL_TIME))
    tax = sum(Decimal(row["sale_currency_tax"] or 0) for row in movements)
    assert sum(Decimal(row[-1]) for row in rates) == tax
    net = [("1.51", "0.29"), ("30.84", "2.16")] if is_won else [("0.00", "0.00")] * 2
    assert [row[2:] for row in rates[:2]] == net


@pytest.mark.extended
def test_rollups_store_the_rates(shop):
    shop.order_action(buy(shop).id, "refund", {"amount": 500})
    merchant, later = Merchant.objects.get(id=shop.id), timezone.now() + timedelta(days=20)
    expected = reported_rates(shop)

    roll_up(merchant, now=later)

    assert DailyRollup.objects.filter(merchant=merchant, source="booked").exists()
    assert reported_rates(shop) == expected


@pytest.mark.extended
def test_more_orders_cost_no_more_queries(shop):
    merchant, counts = Merchant.objects.get(id=shop.id), []
    for _ in range(3):
        shop.order_action(buy(shop).id, "refund", {"amount": 500})
        with CaptureQueriesContext(connection) as queries:
            month_report(merchant, timezone.now().date(), now=timezone.now())
        counts.append(len(queries))

    assert counts[1] == counts[2]


class TestPartialCapture:
    @pytest.mark.fast
    def test_by_amount_has_its_share_of_each_rate(self, shop):
        order = buy(shop, capture="manual")

        assert shop.order_action(order.id, "capture", {"amount": 2640}).status == 200

        printed, *others = receipts(order)
        for text in (printed, *others):
            assert "Reduction -26.40 EUR Total 26.40 EUR Includes tax 2.65 EUR" in text.replace(
                "−", "-"
            )
        assert reported_rates(shop) == [("DE", "19", "8.33", "1.57"), ("DE", "7", "15.42", "1.08")]
        assert "7% 15.42 EUR 1.08 EUR Tax (DE) 19% 8.33 EUR 1.57 EUR" in printed
        assert all("7% on 15.42 EUR 1.08 EUR" in text for text in others)

    @pytest.mark.extended
    @pytest.mark.parametrize("is_assigned_later", [False, True])
    def test_by_item_lists_only_the_captured_items(self, shop, is_assigned_later):
        order = buy(shop, capture="manual", discount_codes=["TEN"])

        if is_assigned_later:
            assert shop.order_action(order.id, "capture", {"amount": 2700}).status == 200
            assert len(reported_rates(shop)) == 2
            uncaptured = {"line_items": units(0, 2), "shipping_amount": 480}
            assert shop.order_action(order.id, "assign", uncaptured).status == 200
        else:
            beans = {"line_items": units(2), "shipping_amount": 0}
            assert shop.order_action(order.id, "capture", beans).status == 200

        for text in receipts(order):
            assert "30.00 EUR Discount (TEN) -3.00 EUR" in text.replace("−", "-")
            assert "Total 27.00 EUR Includes tax 1.77 EUR" in text
            assert not any(phrase in text for phrase in ("18.00", "19%", "Reduction"))
        assert reported_rates(shop) == [("DE", "7", "25.23", "1.77")]

    @pytest.mark.extended
    def test_of_an_order_with_tax_on_top_adds_up(self, shop):
        mugs = [{"sku": "MUG", "name": "Mug", "quantity": 3, "unit_amount": 1000}]
        amounts = {"tax_amount": 551, "discount_amount": 100, "shipping_amount": 0}
        order_id = shop.bought(currency="eur", capture="manual", line_items=mugs, **amounts)

        assert shop.order_action(order_id, "capture", {"line_items": units(2)}).status == 200

        order = Order.objects.get(id=order_id)
        prices = receipt(order).context["prices"]
        assert [(line.quantity, line.amount) for line in prices.lines] == [(2, 2000)]
        assert [row.label for row in prices.sums] == ["Discount", "Tax"]
        assert 2000 + sum(row.amount for row in prices.sums) == order.amount_captured
        assert prices.sums[-1].text == f"{reported_rates(shop)[0][-1]} EUR"
