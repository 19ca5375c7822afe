"""The budget box after a failed payment, and the confirmation after a successful one."""

import re

import pytest

from tests.orders.buyers.test_succession import chosen, grant
from tests.support.buyers.budgets import Assistant, stocked
from tests.support.shops.shop import open_shop

pytestmark = pytest.mark.slow


def box(page):
    is_ticked = bool(re.search(r'id="save"[^>]* checked', page))
    return is_ticked, re.search(r'id="budget"[^>]* value="(.*?)"', page)[1]


@pytest.mark.extended
@pytest.mark.parametrize("handler", ["stripe", "adyen", "braintree", "paypal"])
def test_a_decline_keeps_the_choice_and_the_confirmation_names_it(stripe, handler):
    assistant = Assistant.of(stocked(open_shop("acme", handlers=(handler,))))
    cart = assistant.cart(1)
    assert box(assistant.tab(cart).text) == (False, "50.00")

    assert assistant.buyer_pays(cart, "decline", budget="100")["error"]
    assert box(assistant.tab(cart).text) == (True, "100.00")

    assistant.buyer_pays(cart, budget="100")
    assert "100.00 USD a month" in assistant.tab(cart).text


def test_the_last_attempt_decides(acme):
    grant(Assistant.of(stocked(acme), host="other.example"))
    assistant = Assistant.of(acme)
    cart = assistant.cart(1)

    assistant.buyer_pays(cart, "decline", budget="70", replaces="none")
    assert chosen(assistant.tab(cart).text) == "none"

    assistant.buyer_pays(cart, "decline")
    assert not box(assistant.tab(cart).text)[0]

    assistant.buyer_pays(cart)
    assert "a month" not in assistant.tab(cart).text
