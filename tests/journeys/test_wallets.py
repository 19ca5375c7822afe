"""A wallet's sheet opens on the buyer's tap, and waits for them."""

import re

from orders.models import ShippingOption
from tests.journeys.test_paying import buyer as buyer
from tests.journeys.test_paying import charges, new_shop
from tests.support.buyers.buyer import ADDRESS, EMAIL
from tests.support.shops.stores import create_cart


def test_a_german_buyer_closes_the_sheet_and_then_approves_slowly(buyer):
    shop = new_shop(buyer.url, "stripe")
    cart = create_cart(shop, shipping_address=ADDRESS, buyer={"email": EMAIL}, locale="de")
    buyer.page.clock.install()
    buyer.page.goto(cart.json()["buyer_url"])
    buyer.see("Kartennummer")
    buyer.page.get_by_label("Apple Pay").check()

    buyer.page.click("#submit-payment")
    buyer.press("Abbrechen und zurück")
    buyer.see("ohne zu bezahlen")
    buyer.page.click("#submit-payment")
    buyer.page.clock.fast_forward("05:00")
    with buyer.page.expect_navigation():
        buyer.press("Zahlung freigeben")

    assert charges(shop) == [3000]


def test_a_wallet_never_shows_another_total_than_is_charged(buyer):
    shop = new_shop(buyer.url, "stripe")
    for name, amount in (("Standard", 500), ("Express", 1200)):
        ShippingOption.objects.create(merchant_id=shop.id, name=name, amount=amount)
    cart = create_cart(shop, shipping_address=ADDRESS, buyer={"email": EMAIL})
    buyer.page.goto(cart.json()["buyer_url"])
    buyer.page.get_by_label("Apple Pay").check()
    buyer.page.evaluate("window.failElementsUpdate = true")

    buyer.press(re.compile("Express"))
    buyer.press("Pay 42.00 USD")
    buyer.see("The card form is unavailable")
    assert not buyer.page.locator("dialog[data-amount]").count()

    buyer.page.evaluate("window.failElementsUpdate = false")
    buyer.press("Pay 42.00 USD")
    buyer.see("Your wallet did not open")
    buyer.press("Pay 42.00 USD")
    assert buyer.page.locator("dialog[data-amount]").get_attribute("data-amount") == "4200"
    with buyer.page.expect_navigation():
        buyer.press("Approve payment")
    assert charges(shop) == [4200]
