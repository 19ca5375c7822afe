"""On a phone, each bank method is paid, refused, abandoned and finished late."""

import re

import pytest

from tests.journeys.test_paying import GOOD, charges, new_shop, pay
from tests.journeys.test_paying import buyer as buyer
from tests.support.buyers.bank_payments import CURRENCIES, NAMES, open_at_bank, sell_in
from tests.support.buyers.buyer import ADDRESS, EMAIL
from tests.support.shops.stores import create_cart, stock_of

each_method = pytest.mark.parametrize("method", CURRENCIES)


def open_page(buyer, method, *handlers):
    shop = sell_in(new_shop(buyer.url, "stripe", *handlers), CURRENCIES[method])
    cart = create_cart(shop, shipping_address=ADDRESS, buyer={"email": EMAIL}).json()
    buyer.page.goto(cart["buyer_url"])
    return shop, cart


def go_to_bank(buyer, method):
    shop, cart = open_page(buyer, method)
    buyer.page.get_by_role("radio", name=NAMES[method]).check()
    if method == "blik":
        buyer.fill("BLIK code", "123456")
    buyer.press(re.compile("^Pay "))
    buyer.see("Confirm this BLIK payment" if method == "blik" else "Authorise payment")
    return shop, cart


def answer(buyer, shop, method, *, succeed):
    """Answer on the bank's page, or for BLIK in the bank's app."""
    if method == "blik":
        shop.provider().sandbox.authenticate(*open_at_bank(shop), succeed=succeed)
    else:
        buyer.press("Authorise payment" if succeed else "Fail payment")


def go_back(buyer, method):
    if method != "blik":
        buyer.page.go_back()
    buyer.see("Pay another way?")


@pytest.mark.sample("ideal", "blik")
@each_method
def test_paid(buyer, method):
    shop, _ = go_to_bank(buyer, method)

    answer(buyer, shop, method, succeed=True)

    buyer.see("Order confirmed")
    buyer.see(f"Paid with {NAMES[method]}")
    assert charges(shop) == [3000]


@pytest.mark.sample("ideal")
@each_method
def test_refused_and_then_paid_by_card(buyer, method):
    shop, _ = go_to_bank(buyer, method)

    answer(buyer, shop, method, succeed=False)
    buyer.see(f"Your {NAMES[method]} payment was not completed. No money was taken.")
    pay(buyer, "stripe", GOOD)

    buyer.see("Order confirmed")
    assert charges(shop) == [3000]


@pytest.mark.extended
@each_method
def test_abandoned(buyer, stripe, method):
    shop, cart = go_to_bank(buyer, method)
    buyer.page.goto("about:blank")

    stripe.shift_clock(3600)
    stripe.reset_clock()
    shop.deliver_events()

    assert (charges(shop), stock_of(shop)) == ([], (10, 0))
    buyer.page.goto(cart["buyer_url"])
    buyer.see(f"Your {NAMES[method]} payment was not completed.")


@pytest.mark.sample("twint")
@each_method
def test_finished_late_after_going_back(buyer, stripe, method):
    shop, _ = go_to_bank(buyer, method)
    go_back(buyer, method)
    buyer.examine()
    assert not buyer.page.get_by_role("button").count()  # neither to pay nor to cancel

    shop.let_time_pass(45 * 60)
    buyer.page.reload()
    stripe.authenticate(*open_at_bank(shop), late=True)

    buyer.see("Order confirmed")
    assert charges(shop) == [3000]


def test_the_buyer_goes_back_and_pays_by_card_while_the_banks_page_is_open(buyer):
    shop, _ = go_to_bank(buyer, "ideal")
    old_page = buyer.page.context.new_page()
    old_page.goto(buyer.page.url)

    go_back(buyer, "ideal")
    buyer.show("bank-payment-open")
    buyer.follow("Cancel it at your bank")
    buyer.press("Fail payment")
    pay(buyer, "stripe", GOOD)
    buyer.see("Order confirmed")
    old_page.get_by_role("button", name="Authorise payment").click()

    old_page.get_by_text("Order confirmed").first.wait_for()
    assert charges(shop) == [3000]


@pytest.mark.extended
def test_the_choice_says_that_banks_are_offered_and_the_page_stays_short(buyer):
    open_page(buyer, "ideal", "paypal")

    buyer.see("iDEAL")
    buyer.show("bank-methods")

    assert buyer.page.locator("#methods a").all_inner_texts() == ["Card or bank", "PayPal"]
    assert len(buyer.words) <= 120
