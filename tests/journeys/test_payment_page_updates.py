"""The payment page's inputs keep their meaning while the order changes around them."""

import json
import re
from datetime import timedelta

import pytest
from django.utils import timezone
from playwright.sync_api import expect

from orders.api.buyer.payment.tickets import new_ticket
from orders.core.buyers.buyer_links import BuyerLink
from orders.models import CheckoutSession, Product
from tests.journeys.test_card_forms import hold
from tests.journeys.test_paying import CHALLENGED, GOOD, at_bank, charges, enter_card
from tests.journeys.test_paying import buyer as buyer
from tests.journeys.test_payment_page import (
    CHANGED,
    ORDER,
    STORED,
    apply_code,
    enter_address,
    open_page,
    roastery,
    see_total,
    sign_in,
)
from tests.support.buyers.budgets import Assistant
from tests.support.buyers.buyer import EMAIL
from tests.support.shops.german_shop import add
from tests.support.shops.stores import add_pickup, change_cart, items, open_cart


def open_addressed(buyer, shop):
    """Open a cart of 19.80 EUR that lacks only its payment."""
    cart = open_cart(shop, items(BEANS=1), shipping_address=STORED, buyer={"email": EMAIL})
    open_page(buyer, cart)
    return cart


def order_of(buyer, shop):
    buyer.press(ORDER)
    buyer.see("Order confirmed")
    [order] = shop.orders()
    return order


@pytest.mark.extended
class TestCountry:
    def test_stays_when_a_pickup_lengthens_the_list(self, buyer):
        shop = roastery(buyer)
        add_pickup(shop, address={"line1": "Markt 2", "postal_code": "53111", "country": "DE"})
        open_page(buyer, open_cart(shop, items(BEANS=1)))
        buyer.page.select_option("#id_country", "DE")

        buyer.press(re.compile("^Workshop"))

        expect(buyer.page.locator("#id_country option[value=FR]")).to_be_attached()
        assert buyer.page.input_value("#id_country") == "DE"

    def test_stays_after_its_address_was_rejected(self, buyer):
        shop, page = roastery(buyer), buyer.page
        add(shop, "shipping-options", name="Courier", amount=1200, countries=["DE"])
        open_addressed(buyer, shop)
        enter_card(buyer, GOOD)
        buyer.press(re.compile("^Courier"))
        see_total(buyer, "27.00")
        buyer.see("Change").click()
        page.select_option("#id_country", "AT")
        buyer.fill("City", "Wien")

        apply_code(buyer)
        see_total(buyer, "25.50")
        buyer.press(ORDER)
        buyer.see("Check your postal code")
        buyer.fill("Postal code", "1010")
        buyer.press(ORDER)
        buyer.see("Choose another delivery option")
        buyer.press(re.compile("^DHL"))
        see_total(buyer, "")

        austria = {"city": "Wien", "postal_code": "1010", "country": "AT"}
        assert order_of(buyer, shop)["shipping_address"] == STORED | austria


class TestEmail:
    def test_is_the_one_shown_after_the_agent_changes_it(self, buyer):
        shop = roastery(buyer)
        cart = open_addressed(buyer, shop)
        enter_card(buyer, GOOD)
        buyer.press(re.compile("^Express"))
        see_total(buyer, "24.00")
        change_cart(shop, cart, buyer={"email": "right@example.com"})

        buyer.press(ORDER)
        buyer.see("right@example.com")

        assert order_of(buyer, shop)["buyer"]["email"] == "right@example.com"

    @pytest.mark.extended
    def test_is_the_accounts_once_the_buyer_says_so(self, buyer):
        shop = roastery(buyer)
        sign_in(buyer, Assistant.of(shop))
        open_page(buyer, open_cart(shop, items(BEANS=1), shipping_address=STORED))
        buyer.fill("Email", "other@example.com")
        apply_code(buyer)

        buyer.press(f"I am {EMAIL}")
        expect(buyer.page.get_by_text("Who is paying?")).to_be_hidden()
        buyer.page.reload()
        enter_card(buyer, GOOD)

        assert order_of(buyer, shop)["buyer"]["email"] == EMAIL

    @pytest.mark.extended
    def test_reaches_the_store_before_a_code(self, buyer):
        shop = roastery(buyer)
        sign_in(buyer, Assistant.of(shop))
        open_page(buyer, cart := open_cart(shop, items(BEANS=1), shipping_address=STORED))

        apply_code(buyer)

        buyer.see("Code TEN applied")
        assert CheckoutSession.objects.get(id=cart).buyer == {"email": EMAIL}


@pytest.mark.extended
class TestTyping:
    def test_continues_at_the_caret_while_the_address_is_saved(self, buyer):
        shop, page = roastery(buyer), buyer.page
        open_page(buyer, open_cart(shop, items(BEANS=1)))
        enter_card(buyer, GOOD)
        enter_address(buyer)
        saving = hold(buyer, page.url)
        page.click("#id_line1")
        page.keyboard.press("End")

        saving().continue_()
        see_total(buyer, "19.80")
        page.keyboard.type("2")

        assert page.input_value("#id_line1") == "Ring 12"

    def test_stays_if_it_began_before_the_scripts_loaded(self, buyer):
        shop, script = roastery(buyer), hold(buyer, "**/draft.js")
        link = BuyerLink.of(open_cart(shop, items(BEANS=1)), "agent:default")
        buyer.page.goto(buyer.url + link.path, wait_until="commit")
        buyer.fill("Email", EMAIL)

        script().continue_()

        buyer.see("Card number")
        assert buyer.page.input_value("#email") == EMAIL

    def test_a_billing_address_returns_whole_after_a_reload(self, buyer):
        shop, page = roastery(buyer, "adyen"), buyer.page
        open_addressed(buyer, shop)
        page.uncheck("#billing-same")
        page.fill("#billing-line1", "Weg 9")
        buyer.see("Change").click()
        page.fill("#id_city", "Hamburg")
        buyer.press(re.compile("^Express"))
        see_total(buyer, "24.00")

        page.reload()

        expect(page.locator("#billing-line1")).to_have_value("Weg 9")
        assert page.input_value("#billing-city") == "Berlin"


@pytest.mark.extended
class TestNotStuck:
    def test_a_failed_challenge_replaces_an_earlier_notice(self, buyer):
        shop = roastery(buyer)
        open_addressed(buyer, shop)
        enter_card(buyer, CHALLENGED)
        Product.objects.filter(merchant=shop.id).update(unit_amount=2000)
        buyer.press(ORDER)
        buyer.see(CHANGED)

        buyer.press(ORDER)
        at_bank(buyer, "Fail authentication")

        buyer.see("No money was taken")

    def test_a_token_that_never_comes_locks_the_address_but_not_paypal(self, buyer):
        shop, page = roastery(buyer, "stripe", "paypal"), buyer.page
        token = hold(buyer, "**/confirmation_tokens")
        page.clock.install()
        open_addressed(buyer, shop)
        enter_card(buyer, GOOD)
        buyer.press(ORDER)
        token()
        assert page.locator("#delivery").evaluate("section => section.inert")
        page.clock.fast_forward("00:50")
        buyer.see("pay another way")

        buyer.follow("PayPal")

        buyer.see("You then pay with PayPal")

    def test_fields_that_did_not_load_are_reported_again(self, buyer):
        buyer.page.route("**/stripe.js", lambda route: route.fulfill(status=403))
        open_addressed(buyer, roastery(buyer, "stripe", "paypal"))
        buyer.see("did not load")
        buyer.follow("PayPal")
        buyer.see("You then pay with PayPal")

        buyer.follow("Card or bank")

        buyer.see("did not load")

    def test_a_wallet_opens_at_the_second_press_after_an_edit(self, buyer):
        shop = roastery(buyer)
        open_addressed(buyer, shop)
        buyer.page.get_by_label("Apple Pay").check()
        buyer.see("Change").click()
        buyer.fill("Address", "Ring 12")

        buyer.press(ORDER)
        buyer.see("Press the button again")
        buyer.press(ORDER)
        buyer.press("Approve payment")

        buyer.see("Order confirmed")
        assert charges(shop) == [1980]

    def test_a_renewed_url_keeps_its_method(self, buyer):
        cart = open_addressed(buyer, roastery(buyer, "stripe", "paypal"))
        expired = new_ticket(BuyerLink.of(cart, "agent:default"), now=timezone.now() - timedelta(1))
        url = json.dumps(f"{expired.path}?method=paypal")
        buyer.page.evaluate(f"history.replaceState(null, '', {url})")

        buyer.press(re.compile("^Express"))

        see_total(buyer, "24.00")
        buyer.see("You then pay with PayPal")
