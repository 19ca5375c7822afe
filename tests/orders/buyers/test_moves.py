"""The default address after an order that went to it is sent elsewhere."""

import pytest
from django.test import Client

from orders.core.buyers.address_confirmations import confirmation_path
from tests.orders.buyers.test_addresses import MOTHER, buyer_orders, default_of, is_approved
from tests.orders.order_requests.test_addresses import buyer_decides
from tests.orders.order_requests.test_pages import link_of, requests_of
from tests.support.buyers.budgets import Assistant, stocked
from tests.support.buyers.buyer import ADDRESS as HOME
from tests.support.buyers.buyer_accounts import sign_in
from tests.support.buyers.order_requests import decide
from tests.support.shops.users import filled_in

pytestmark = pytest.mark.slow

NEW_HOME = HOME | {"line1": "9 Pier Street", "state": "MA"}
NOTICE = "becomes your default address"


@pytest.fixture
def assistant(acme):
    return Assistant.of(stocked(acme))


@pytest.fixture
def order_id(assistant):
    return buyer_orders(assistant, HOME, budget="200", default_address=True)


def ask(assistant, order_id, address):
    result = assistant.call("request_address_change", order_id=order_id, shipping_address=address)
    return result["request"]


@pytest.mark.extended("move")
@pytest.mark.parametrize(
    ("address", "action", "default"),
    [(NEW_HOME, "confirm", NEW_HOME), (NEW_HOME, "confirm_once", HOME), (MOTHER, "confirm", HOME)],
    ids=["move", "this order only", "gift"],
)
def test_only_a_confirmed_move_changes_it(acme, assistant, order_id, address, action, default):
    request = ask(assistant, order_id, address)
    assert (NOTICE in Client().get(confirmation_path(request["id"])).text) == (address == NEW_HOME)
    assert decide(acme, request, "accept").status == 409
    buyer_decides(request, action)
    assert default_of(assistant) == HOME

    assert decide(acme, request, "accept").status == 200

    assert default_of(assistant) == default
    assert [each for each in (HOME, address) if is_approved(assistant, each)] == [default]


@pytest.mark.sample("choice1-default1")
@pytest.mark.parametrize(("choice", "default"), [({}, NEW_HOME), ({"once": "on"}, HOME)])
def test_a_signed_in_buyer_moves_on_the_order_page(acme, assistant, order_id, choice, default):
    browser, link = Client(), link_of(order_id, assistant.connection.actor)
    sign_in(browser, assistant.connection.buyer)
    page = browser.get(link).text
    browser.post(f"{link}/requests", filled_in(page) | NEW_HOME | {"type": "address"} | choice)

    assert decide(acme, requests_of(acme, order_id)[0], "accept").status == 200

    assert default_of(assistant) == default
    assert NOTICE in page


def test_a_redirected_gift_leaves_it(acme, assistant, order_id):
    request = ask(assistant, buyer_orders(assistant, MOTHER, 2, default_address=False), NEW_HOME)
    buyer_decides(request)

    assert decide(acme, request, "accept").status == 200

    assert (default_of(assistant), is_approved(assistant, NEW_HOME)) == (HOME, False)


def test_a_merchant_cannot_choose_it(acme, assistant, order_id):
    path, body = f"/merchants/{acme.id}/orders/{order_id}/requests", {"shipping_address": NEW_HOME}
    request = acme.call(
        "POST", path, body | {"type": "address"}, role="merchant", key="move"
    ).json()

    assert decide(acme, request, "accept").status == 200

    assert (default_of(assistant), is_approved(assistant, NEW_HOME)) == (None, False)
