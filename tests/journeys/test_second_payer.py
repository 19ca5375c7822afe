"""A second person opens a cart that another person's assistant has made."""

import re
from urllib.parse import urlsplit

import pytest
from playwright.sync_api import expect

from orders.models import CheckoutSession
from tests.journeys.test_paying import GOOD, charges, enter_card
from tests.journeys.test_paying import buyer as buyer
from tests.journeys.test_payment_page import (
    ORDER,
    STORED,
    enter_address,
    roastery,
    see_total,
    sign_in,
)
from tests.protocols.guests import Chat, open_to_guests
from tests.support.buyers.budgets import Assistant
from tests.support.shops.stores import items

BOB = "bob@example.com"


def open_cart(visitor, chat, **fields):
    cart = chat.call("create_checkout", **{"line_items": items(BEANS=1)} | fields)
    visitor.go(urlsplit(cart["buyer_url"]).path)
    return cart["id"]


@pytest.mark.parametrize("is_signed_in", [False, pytest.param(True, marks=pytest.mark.extended)])
def test_they_pay_in_a_cart_of_their_own(buyer, is_signed_in):
    shop = roastery(buyer)
    open_to_guests(shop)
    assistant = Assistant.of(shop)
    if is_signed_in:
        sign_in(buyer, assistant)
    cart = open_cart(buyer, assistant)
    if is_signed_in:
        enter_address(buyer, BOB)
        buyer.page.keyboard.press("Tab")
        see_total(buyer, "19.80")
    notice = buyer.see("will see this order")
    if not is_signed_in:  # the page saves an address as soon as it is typed
        assert notice.bounding_box()["y"] < buyer.page.locator("#email").bounding_box()["y"]
    buyer.examine()
    buyer.show(f"who-sees-{'signed-in' if is_signed_in else 'signed-out'}")

    buyer.press_twice("Use a cart of my own")

    expect(buyer.page).to_have_url(re.compile(f"/buyer/pay/(?!{cart})"))
    enter_card(buyer, GOOD)
    assert buyer.page.input_value("#email") == ""
    enter_address(buyer, BOB)
    buyer.page.keyboard.press("Tab")
    see_total(buyer, "19.80")
    assert len(buyer.words) <= 120, buyer.words
    buyer.press(ORDER)
    buyer.see("Order confirmed")
    assert (charges(shop), assistant.call("list_orders")["data"]) == ([1980], [])
    assert CheckoutSession.objects.filter(merchant=shop.id).count() == 2
    assert not re.search("Roth|Ring|bob@", str(assistant.call("get_checkout", checkout_id=cart)))


@pytest.mark.extended
def test_a_second_cart_asks_about_a_shared_item(buyer):
    shop = roastery(buyer)
    open_to_guests(shop)
    details = {"shipping_address": STORED, "buyer": {"email": BOB}}
    open_cart(buyer, Chat(shop), **details)
    enter_card(buyer, GOOD)
    buyer.press(ORDER)
    buyer.see("Order confirmed")

    open_cart(buyer, Chat(shop), line_items=items(BEANS=2), **details)
    enter_card(buyer, GOOD)
    buyer.press(ORDER)

    tick = buyer.page.get_by_role("checkbox", name="Already ordered")
    tick.check()
    assert len(charges(shop)) == 1
    buyer.press(ORDER)
    buyer.see("Order confirmed")
    assert len(charges(shop)) == 2
