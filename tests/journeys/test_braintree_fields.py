"""Braintree's fields on accounts with and without 3-D Secure."""

import json

import pytest

from orders.api.buyer.account.sessions import cookie_name, cookie_value
from tests.journeys.test_paying import CHALLENGED, GOOD, charges, new_shop, pay
from tests.journeys.test_paying import buyer as buyer
from tests.orders.handlers.braintree.steps import sent_inputs
from tests.support.buyers.budgets import Assistant, stocked
from tests.support.buyers.buyer import ADDRESS, EMAIL
from tests.support.shops.shop import open_shop
from tests.support.shops.stores import create_cart


@pytest.mark.extended
def test_a_failed_challenge_then_an_account_with_only_a_postal_code_check(buyer):
    shop = new_shop(buyer.url, "braintree")
    buyer.page.goto(create_cart(shop, shipping_address=ADDRESS).json()["buyer_url"])
    buyer.fill("Email", EMAIL)
    pay(buyer, "braintree", CHALLENGED)
    buyer.press("Fail authentication")
    buyer.see("No money")

    shop.provider().configure(three_d_secure=False, postal_code=True)
    buyer.page.reload()
    buyer.fill("Email", EMAIL)
    pay(buyer, "braintree", GOOD)
    buyer.see("Check your billing postal code.")
    buyer.page.keyboard.type("02134\n")
    buyer.see("Order confirmed")

    assert charges(shop) == [3000]
    risk = sent_inputs(shop.provider())[-1]["transaction"]["riskData"]
    assert "correlation_id" in json.loads(risk["deviceData"])
    assert "Mozilla" in risk["customerBrowser"]
    assert risk["customerIp"] == "127.0.0.1"


def test_saving_a_card_requests_a_challenge_and_the_bank_can_ask_again(buyer):
    assistant = Assistant.of(stocked(open_shop("acme", handlers=("braintree",))))
    owner = assistant.connection.buyer
    cookie = {"name": cookie_name(owner.merchant_id), "value": cookie_value(owner)}
    buyer.page.context.add_cookies([cookie | {"url": buyer.url}])
    buyer.page.goto(buyer.url + assistant.tab(assistant.cart(1)).link)
    buyer.page.get_by_role("checkbox", name="a monthly budget").check()

    pay(buyer, "braintree", "4000 0027 6000 3184")
    buyer.press("Complete authentication")
    buyer.see("Order confirmed")

    result = assistant.pay_saved(assistant.new_cart(2))
    assert result["error"]["code"] == "payment_requires_action"
    assert result["buyer_url"]
    assert charges(assistant.shop) == [1500]
