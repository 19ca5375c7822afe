"""Braintree's fields on accounts with and without 3-D Secure."""

import json

from tests.buyer import EMAIL
from tests.journeys.test_paying import CHALLENGED, GOOD, charges, new_shop, pay
from tests.journeys.test_paying import buyer as buyer
from tests.orders.handlers.braintree.steps import sent_inputs
from tests.stores import create_cart


def test_a_failed_challenge_then_an_account_with_only_a_postal_code_check(buyer):
    shop = new_shop(buyer.url, "braintree")
    buyer.page.goto(create_cart(shop).json()["buyer_url"])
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
