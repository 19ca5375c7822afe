"""A buyer sends a gift, reuses its address, and manages addresses on the account page."""

import re

import pytest

from orders.api.buyer.account.sessions import cookie_name, cookie_value
from tests.journeys.test_paying import GOOD, enter_card, pay
from tests.journeys.test_paying import buyer as buyer
from tests.orders.buyers.test_addresses import MOTHER, buyer_orders, default_of, more
from tests.support.buyers.budgets import Assistant, stocked
from tests.support.buyers.buyer import ADDRESS


@pytest.mark.extended
def test_only_the_buyer_makes_an_address_the_default(buyer, acme):
    assistant = Assistant.of(stocked(acme))
    cookie = {"name": cookie_name(acme.id), "value": cookie_value(assistant.connection.buyer)}
    buyer.page.context.add_cookies([cookie | {"url": buyer.url}])
    buyer.page.goto(buyer.url + assistant.tab(assistant.cart(1, shipping_address=MOTHER)).link)
    pay(buyer, "stripe", GOOD)
    buyer.see("Order confirmed")
    assert default_of(assistant) is None

    buyer_orders(assistant, ADDRESS, default_address=False)
    buyer.page.goto(buyer.url + assistant.tab(more(assistant)["id"]).link)
    buyer.examine()
    buyer.press(re.compile("^Ada Buyer"))
    buyer.page.get_by_role("checkbox", name="default address").check()
    buyer.page.locator("[name=repeat_of]").check()  # the same mug as the last order
    buyer.examine()
    enter_card(buyer, GOOD)
    buyer.press("Buy again")
    buyer.see("Order confirmed")
    assert default_of(assistant)["line1"] == ADDRESS["line1"]

    buyer.page.goto(f"{buyer.url}/account/{acme.id}")
    buyer.press("Make default")
    buyer.see("Your change is saved.")
    buyer.examine()
    assert default_of(assistant) == MOTHER
