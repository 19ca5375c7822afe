"""The budget pays a second cart while the buyer still has the first link open."""

import re

from orders.api.buyer.account.sessions import cookie_name, cookie_value
from orders.core.buyer_links import buyer_url
from tests.journeys.test_assistant import buyer as buyer
from tests.support.buyers.budgets import Assistant, stocked


def test_the_page_stops_the_payment_and_then_buys_again(buyer, acme):
    assistant = Assistant.of(stocked(acme))
    assistant.grant()
    session = {"name": cookie_name(acme.id), "value": cookie_value(assistant.connection.buyer)}
    buyer.page.context.add_cookies([session | {"url": buyer.url}])
    buyer.go(buyer_url(assistant.cart(), actor=assistant.connection.actor, base_url=""))
    assistant.pay_saved(assistant.cart())

    buyer.press(re.compile("^Pay "))

    buyer.see("already ordered for you")
    assert len(acme.orders()) == 2
    buyer.examine()
    buyer.press(re.compile("^Buy again"))
    buyer.see("Order confirmed")
    assert len(acme.orders()) == 3
