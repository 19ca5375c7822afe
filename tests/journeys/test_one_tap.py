"""A buyer follows a link from a chat on another site, and the bank challenges the saved card."""

import re

import pytest
from django.http import HttpResponse

from orders.api.buyer.account.sessions import start_session
from orders.core.buyers.buyer_links import buyer_url
from tests.journeys.test_assistant import buyer as buyer
from tests.orders.buyers.test_budgets import ELSEWHERE
from tests.support.buyers.budgets import Assistant, stocked
from tests.support.shops.shop import open_shop


def open_link(buyer, assistant):
    page, response = buyer.page, HttpResponse()
    start_session(response, assistant.connection.buyer)
    [session] = response.cookies.values()
    cookie = {"name": session.key, "value": session.value, "sameSite": session["samesite"]}
    page.context.add_cookies([cookie | {"url": buyer.url}])
    cart = assistant.cart(shipping_address=ELSEWHERE)
    link = buyer_url(cart, actor=assistant.connection.actor, base_url=buyer.url)
    page.goto(f'data:text/html,<a href="{link}">Open</a>')
    page.get_by_role("link").click()


@pytest.mark.sample("adyen")
@pytest.mark.parametrize("handler", ["adyen", "braintree"])
def test_one_tap_leads_through_3d_secure(buyer, handler):
    shop = stocked(open_shop("acme", handlers=(handler,)))
    assistant = Assistant.of(shop)
    assistant.grant("20", "challenge_later")
    if handler == "adyen":
        shop.provider().configure(needs_browser_info=True, skips_cvc=True)

    open_link(buyer, assistant)
    buyer.see("Visa ending in")
    buyer.examine()
    buyer.press(re.compile("^Pay "))
    buyer.press("Complete authentication")

    buyer.see("Order confirmed")
    assert len(shop.orders()) == 2


def test_a_tap_that_the_account_rejects_gives_way_to_the_card_fields(buyer):
    assistant = Assistant.of(stocked(open_shop("acme", handlers=("adyen",))))
    assistant.grant("20")

    open_link(buyer, assistant)
    buyer.press(re.compile("^Pay "))

    buyer.see("One-tap approval is unavailable")
    buyer.see("Card number")
    buyer.examine()
