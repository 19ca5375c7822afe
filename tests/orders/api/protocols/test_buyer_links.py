"""An agent without a payment token gives the buyer a link, and then finds the order."""

from dataclasses import replace

import pytest

from orders.core.buyers.buyer_links import read_link
from tests.idempotency.rows import backdate_responses
from tests.protocols.entry_points import ENTRY_POINTS, Mcp, Rest, session_result
from tests.protocols.mcp import result_of
from tests.protocols.ucp import Ucp
from tests.support.buyers.buyer import Tab, add_public_keys
from tests.support.shops.shop import BASKET, new_key, open_shop
from tests.support.shops.stores import add_product
from tests.support.spending.mandates import change_mandate, new_mandate

pytestmark = pytest.mark.slow


@pytest.fixture(params=["rest", "mcp", "ucp", "acp"])
def agent(request, acme):
    add_product(acme, stock=None)
    return ENTRY_POINTS[request.param](acme)


@pytest.fixture
def card_form(acme):
    add_public_keys(acme)


def complete_without_payment(agent, checkout_id):
    if isinstance(agent, Mcp):
        return agent._call("complete_checkout", checkout_id=checkout_id)
    path = f"/{checkout_id}/complete"
    if isinstance(agent, Rest):
        return agent._result(agent.shop.call("POST", f"/checkout{path}", {}, key=new_key()))
    prefix = "/checkout-sessions" if isinstance(agent.client, Ucp) else ""
    return session_result(agent.client.call("POST", prefix + path, {}, key=new_key()))


def offers_page(result):
    return b"pay at http://testserver/buyer/" in result.response.content


def document_of(result):
    document = result.response.json()
    return result_of(result.response) if "jsonrpc" in document else document


def link_of(agent, checkout_id):
    return document_of(agent.read(checkout_id))["buyer_url" if agent.has_fields else "continue_url"]


def test_each_caller_gets_its_own_link(acme, agent):
    other = type(agent)(replace(acme, keys={"agent": acme.another_key("agent", "other")}))
    checkout_id = acme.checkout()

    links = [
        read_link(link_of(caller, checkout_id).split("/buyer/")[1]) for caller in (agent, other)
    ]

    assert [link.checkout_id for link in links] == [checkout_id] * 2
    assert [link.is_for("agent:other") for link in links] == [False, True]


def test_an_operator_gets_no_link(acme):
    operator, checkout_id = replace(acme, keys={"agent": acme.keys["operator"]}), acme.checkout()

    assert [link_of(protocol(operator), checkout_id) for protocol in (Rest, Mcp)] == [None, None]


def test_a_merchant_does_not_get_the_agents_link_with_its_order(acme):
    merchant = Ucp.of(replace(acme, keys={"agent": acme.keys["merchant"]}))

    order = merchant.order(acme.bought()).json()

    assert read_link(order["permalink_url"].rpartition("/")[2]).is_for("merchant:default")


def test_a_checkout_needs_no_public_url(acme):
    response = acme.call("POST", "/checkout", BASKET, role="merchant", headers={"Host": "web_1"})

    assert (response.status, response.json()["buyer_url"]) == (201, None)


@pytest.mark.fast
def test_a_replay_keeps_its_link_until_the_window_ends(acme, settings):
    def create():
        return acme.call("POST", "/checkout", BASKET, role="merchant", key="k")

    first = create()
    settings.SARVEX_URL = "https://pay.example"
    assert create().content == first.content

    backdate_responses(settings.SARVEX_REPLAY_WINDOW, merchant=acme.id)

    assert create().json()["buyer_url"].startswith("https://pay.example/buyer/")


@pytest.mark.sample("mcp", "ucp")
def test_an_agent_without_a_token_hands_over_the_link_and_finds_the_order(acme, agent, card_form):
    checkout_id = agent.open()
    link = link_of(agent, checkout_id)
    released = {"Rest": 400, "Mcp": 200, "Ucp": 200, "Acp": 400}[type(agent).__name__]

    without_payment, with_empty_token = (
        complete_without_payment(agent, checkout_id),
        agent.complete(checkout_id, ""),
    )

    assert without_payment.response.status == released
    for result in (without_payment, with_empty_token):
        assert result.code in ("invalid_request", "missing")
        assert f"pay at {link} ".encode() in result.response.content
        assert not agent.has_fields or document_of(result)["buyer_url"] == link

    tab = Tab(acme, checkout_id)
    tab.go(link)
    tab.pay(tab.card())

    [order] = acme.orders()
    paid = document_of(agent.read(checkout_id))
    assert (paid.get("order_id") or paid["order"]["id"]) == order["order_id"]
    assert not offers_page(complete_without_payment(agent, checkout_id))


def test_a_page_without_a_form_is_not_offered(agent):
    checkout_id = agent.open()

    result = complete_without_payment(agent, checkout_id)

    assert b"cannot take payments" in result.response.content
    assert not offers_page(result)
    assert not offers_page(agent.complete(checkout_id, "pm_card_chargeDeclined"))


@pytest.mark.sample("rest")
def test_a_decline_offers_the_page_without_changing_its_replay(agent, card_form):
    checkout_id = agent.open()

    first, retry = (agent.complete(checkout_id, "pm_card_chargeDeclined", key="k") for _ in "12")

    assert document_of(first) == document_of(retry)
    if isinstance(agent, Rest):
        assert first.response.headers["Link"] == f'<{link_of(agent, checkout_id)}>; rel="payment"'
    else:
        assert offers_page(first)


@pytest.mark.sample("rest")
def test_a_mandate_error_offers_the_page_only_if_that_helps(acme, agent, card_form):
    small, stopped, checkout_id = new_mandate(acme, max_total=1), new_mandate(acme), agent.open()
    change_mandate(acme, stopped, "suspend")

    assert offers_page(agent.complete(checkout_id, header=small))
    assert not offers_page(agent.complete(checkout_id, header=stopped))


def test_a_page_that_applies_the_mandate_is_not_offered_after_its_error(stripe):
    shop = open_shop("acme", handlers=("braintree",))
    agent, checkout_id = Rest(shop), shop.checkout()

    result = agent.complete(checkout_id, shop.token(), header=new_mandate(shop, max_total=1))

    assert (result.code, offers_page(result)) == ("mandate_limit_exceeded", False)
    assert offers_page(complete_without_payment(agent, checkout_id))


@pytest.mark.parametrize("has_form", [True, False])
def test_next_step_mentions_the_page_only_if_it_takes_payments(acme, has_form):
    if has_form:
        add_public_keys(acme)

    next_step = document_of(Mcp(acme).read(acme.checkout()))["next_step"]

    assert ("buyer_url" in next_step) == has_form
