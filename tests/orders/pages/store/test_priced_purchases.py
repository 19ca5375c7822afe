"""The purchase page of a checkout that the catalogue priced."""

import pytest

from orders.models import DiscountCode, Product, ShippingOption, TaxRate
from tests.orders.ui.spending.pages import ASYNC, section, text
from tests.support.shops.shop import new_key
from tests.support.shops.stores import add_product, change_cart, items, open_cart
from tests.support.spending.cards import run_outbox

pytestmark = pytest.mark.usefixtures("stripe")
ADDRESS = {"name": "Ada", "line1": "Weg 1", "city": "Köln", "postal_code": "50667", "country": "DE"}


@pytest.mark.extended
def test_shows_the_shipping_option_and_the_codes_that_applied(acme, manager):
    add_product(acme)
    ShippingOption.objects.create(merchant_id=acme.id, name="Pick-up", amount=0)
    DiscountCode.objects.create(merchant_id=acme.id, code="TEN", percent_off=10)
    checkout_id = open_cart(acme, shipping_address=ADDRESS, discount_codes=["ten", "OLD"])

    goods = section(manager.see(f"/orders/{checkout_id}"), "money")

    assert "Discount TEN -3.00 USD Shipping Pick-up 0.00 USD" in goods
    assert "OLD" not in goods


def test_shows_prices_that_include_tax_as_they_were_paid(acme, manager):
    add_product(acme, price=1000)
    TaxRate.objects.create(
        merchant_id=acme.id, country="DE", percentage=19, included_in_prices=True
    )
    checkout_id = open_cart(acme, items(MUG=3), shipping_address=ADDRESS)

    page = manager.see(f"/orders/{checkout_id}")

    assert "3 × 10.00 USD 30.00 USD" in section(page, "bought")
    assert "Payment Total 30.00 USD Includes tax 4.79 USD" in section(page, "money")


def test_lists_each_change_with_or_without_an_idempotency_key(acme, manager):
    add_product(acme)
    checkout_id, other_id = open_cart(acme), open_cart(acme)
    change_cart(acme, other_id, line_items=items(MUG=9))
    change_cart(acme, checkout_id, line_items=items(MUG=3))
    change_cart(acme, checkout_id, line_items=items(MUG=1), key=new_key())

    history = section(manager.see(f"/orders/{checkout_id}"), "history")

    assert history.count("Checkout changed") == 2
    assert history.index("The total is 15.00 USD.") < history.index("The total is 45.00 USD.")
    assert "Checkout created" in history


def test_explains_an_order_that_was_paid_after_the_catalogue_ran_out(acme, manager):
    add_product(acme, stock=2)
    checkout_id = open_cart(
        acme,
        shipping_address={
            "line1": "1 Mill Lane",
            "city": "London",
            "postal_code": "N1 9GU",
            "country": "GB",
        },
    )
    assert acme.complete(checkout_id, new_key(), headers=ASYNC).status == 202
    Product.objects.filter(merchant_id=acme.id).update(stock=0)
    run_outbox(acme)

    page = text(manager.see(f"/orders/{checkout_id}"))

    assert "The items are out of stock. Confirm the order when they are back in stock" in page
    assert "This order was paid after the stock ran out" in page
