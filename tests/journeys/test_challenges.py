"""A buyer whose bank code never arrives, or is wrong, is never stuck."""

import pytest

from tests.journeys.test_paying import CHALLENGED, GOOD, charges, new_shop, pay
from tests.journeys.test_paying import buyer as buyer
from tests.support.buyers.buyer import ADDRESS, EMAIL
from tests.support.shops.stores import create_cart, stock_of
from tests.support.shops.users import member_of


def back_from_the_bank(buyer, handler):
    shop = new_shop(buyer.url, handler)
    cart = create_cart(shop, shipping_address=ADDRESS, buyer={"email": EMAIL}).json()
    buyer.page.goto(cart["buyer_url"])
    pay(buyer, handler, CHALLENGED)
    if handler == "stripe":
        buyer.press("Close")
    else:
        buyer.see("Complete authentication")
        buyer.page.go_back()
    buyer.see("No code from your bank?")
    return shop, cart


@pytest.mark.sample("stripe")
@pytest.mark.parametrize("handler", ["stripe", "adyen"])
def test_the_buyer_cancels_the_payment_and_changes_card(buyer, handler):
    shop, _ = back_from_the_bank(buyer, handler)
    buyer.examine()

    buyer.press("Cancel this payment")
    if handler == "adyen":
        buyer.see("Cancelling your payment")
        shop.deliver_events()
    buyer.see("The payment was cancelled")
    pay(buyer, handler, GOOD)

    buyer.see("Order confirmed")
    assert charges(shop) == [3000]


@pytest.mark.extended
def test_the_page_follows_a_failure_elsewhere_and_the_buyer_gives_up(buyer, stripe):
    shop, _ = back_from_the_bank(buyer, "stripe")

    stripe.authenticate(shop.operations()[0]["reference"], succeed=False)

    buyer.see("No money was taken")
    buyer.see("Cancel this purchase").click()
    buyer.press("Yes, cancel it")
    buyer.see("Checkout cancelled")
    assert (charges(shop), stock_of(shop)) == ([], (10, 0))


@pytest.mark.extended
def test_a_manager_cancels_the_payment(buyer):
    shop, cart = back_from_the_bank(buyer, "stripe")
    member_of(shop, "manager").enter(buyer)
    buyer.page.goto(f"{buyer.url}/orders/{cart['id']}")

    buyer.follow("Cancel payment")
    buyer.examine()
    buyer.press("Cancel payment")

    buyer.see("The payment was cancelled.")
    assert stock_of(shop) == (10, 0)
