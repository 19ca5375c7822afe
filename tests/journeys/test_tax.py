"""A German shop finds its missing Austrian rates in Setup, sells there, and reads Month end."""

import pytest
from django.utils import timezone

from tests.journeys.browser import WIDTHS
from tests.orders.models.balances import a_balance_transaction
from tests.orders.printing.reading import buyer_path
from tests.orders.reports.test_offline_tax import MUGS, pay_another_way
from tests.support.shops.german_shop import add, buy, open_roastery
from tests.support.shops.months import end_month, month
from tests.support.shops.users import member_of
from tests.support.shops.vat_shop import units


@pytest.mark.extended
@pytest.mark.parametrize("size", WIDTHS)
def test_a_shop_files_two_rates_in_two_countries(visit, acme, stripe, size):
    browser = visit(size=size)
    browser.act_as(member_of(open_roastery(acme), "manager"))

    def inspect(name, text):
        browser.see(text)
        browser.show(f"tax-{name}")
        browser.examine()

    for tax_class, percentage, warning in (
        ("", "20", "no tax rate for Austria"),
        ("Reduced", "10", "has no rate in AT"),
    ):
        browser.go("/orders/setup?step=tax")
        inspect("setup", warning)
        browser.follow("Add a tax rate")
        browser.choose("Country", "Austria")
        browser.fill("Tax class (optional)", tax_class)
        browser.fill("Rate in percent", percentage)
        for label in ("Prices include this tax", "Tax shipping too"):
            browser.page.get_by_label(label).check()
        browser.press("Save")
        browser.see("The tax rate is saved.")
    browser.go("/orders/store/tax-rates")
    inspect("rates", "AT (reduced)")

    pay_another_way(acme, stripe, buy(acme), MUGS)
    order = buy(acme, "AT", capture="manual", discount_codes=["TEN"])
    charged = {"line_items": units(2, 1), "shipping_amount": 480}
    assert acme.order_action(order.id, "capture", charged).status == 200

    browser.go(buyer_path(order.id))
    inspect("order", "10% on 27.90 EUR")
    browser.go(f"{buyer_path(order.id)}/receipt")
    inspect("receipt", "27.90 EUR")
    browser.go(f"/orders/month-end?month={timezone.now():%Y-%m}")
    inspect("month", "27.90 EUR")
    browser.see("Tax to report")


@pytest.mark.extended
@pytest.mark.parametrize("size", WIDTHS)
def test_a_shop_corrects_a_tax_class_without_a_rate(visit, acme, size):
    add(open_roastery(acme), "products", sku="TEA", name="Tea", unit_amount=500, tax_class="7%")
    browser = visit(size=size)
    browser.act_as(member_of(acme, "manager"))

    browser.go("/orders/store/products")
    browser.show("tax-class-list")
    browser.examine()
    browser.follow("Show only these products")
    browser.follow("Tea")
    browser.show("tax-class-form")
    browser.examine()
    browser.choose("Tax class (optional)", "reduced")
    browser.press("Save")

    assert "without a rate" not in browser.text


@pytest.mark.extended
@pytest.mark.parametrize("size", WIDTHS)
def test_a_shop_assigns_a_refund_after_its_month_has_ended(visit, acme, stripe, size):
    order = buy(open_roastery(acme))
    acme.order_action(order.id, "refund", {"amount": 1800})
    end_month(acme)
    elsewhere = {"payment": "pi_of_the_site", "currency": "eur", "made_at": timezone.now()}
    a_balance_transaction(merchant=order.merchant, **elsewhere)
    browser = visit(size=size)
    browser.act_as(member_of(acme, "manager"))

    def inspect(name, text):
        browser.see(text)
        browser.show(f"journal-{name}")
        browser.examine()

    browser.go("/orders/month-end")
    inspect("unassigned", "No items were chosen")
    browser.follow(order.name)
    browser.see("No items were chosen for")
    assert acme.order_action(order.id, "assign", MUGS).status == 200

    browser.go(f"/orders/month-end?month={month()}")
    inspect("correction", "Other activity")
    browser.go(f"{buyer_path(order.id)}/receipt")
    inspect("receipt", "Tax correction")
