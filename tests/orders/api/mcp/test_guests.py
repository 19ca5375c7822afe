"""A guest builds a cart, the buyer pays on the page, and nobody else sees either."""

import json
from urllib.parse import urlsplit

import pytest
from django.conf import settings

from orders.core.buyers.buyer_links import buyer_url
from tests.orders.platforms.commands import run
from tests.protocols.guests import Chat, open_to_guests, tab_of
from tests.support.buyers.budgets import SAVED, Assistant
from tests.support.buyers.buyer import ADDRESS, add_public_keys
from tests.support.shops.stores import add_product, items, open_cart, stock_of
from tests.support.spending.mandates import new_mandate

pytestmark = pytest.mark.slow

CARD = {"handler": "stripe", "token": "pm_card_visa"}
CART = {"line_items": items(MUG=2), "shipping_address": ADDRESS}


@pytest.fixture
def guest(acme, monkeypatch):
    monkeypatch.setattr(settings, "SENDS_MAIL", True)
    add_product(acme)
    add_public_keys(acme)
    open_to_guests(acme)
    return Chat(acme)


def pay(shop, cart):
    tab = tab_of(shop, cart)
    assert not tab.pay(tab.card())["error"]


def code_of(result):
    return result["error"]["code"]


def plain(handle):
    return handle.partition("_secret_")[0]


class TestAGuest:
    @pytest.mark.fast
    def test_buys_through_the_link_and_reads_the_order(self, acme, guest, stripe):
        assert "sign_in" in guest.instructions()
        [product] = guest.call("find_products")["data"]
        checkout_id = guest.create(items(**{product["sku"]: 1}))
        cart = guest.call("update_checkout", checkout_id=checkout_id, **CART)
        assert (cart["checkout_id"], cart["amount_total"]) == (checkout_id, 3000)
        assert "`buyer_url`" in cart["next_step"]
        assert stock_of(acme) == (10, 0)

        tab = tab_of(acme, cart)
        card = tab.card()
        tab.pay(card), tab.pay(card), tab.pay(tab.card())

        order_id = guest.call("get_checkout", checkout_id=checkout_id)["order_id"]
        order = guest.call("get_order", order_id=order_id)
        assert (order["amount_total"], order["order_id"]) == (3000, order_id)
        assert [row["order_id"] for row in acme.orders()] == [plain(order_id)]
        assert code_of(guest.call("request_cancellation", order_id=plain(order_id))) == "not_found"
        requested = guest.call("request_cancellation", order_id=order_id)
        assert (requested["order_id"], requested["request"]["status"]) == (order_id, "pending")
        assert [row["type"] for row in acme.operations()] == ["charge"]
        assert code_of(guest.call("get_order", order_id=plain(order_id))) == "not_found"
        assert guest.call("cancel_checkout", checkout_id=guest.create())["status"] == "canceled"

    @pytest.mark.extended
    def test_shares_nothing_with_another_chat(self, acme, guest):
        first = guest.call("create_checkout", **CART, idempotency_key="1")
        pay(acme, first)
        order_id = guest.call("get_checkout", checkout_id=first["checkout_id"])["order_id"]

        second = guest.call("create_checkout", **CART, idempotency_key="1")
        status = guest.call("get_request_status", idempotency_key="1")

        assert second["status"] == "open"
        assert "get_checkout" in status["next_step"]
        assert plain(first["checkout_id"]) not in json.dumps([second, status])
        secret = second["checkout_id"].removeprefix(plain(second["checkout_id"]))
        for suffix in ("", secret):
            checkout = guest.call("get_checkout", checkout_id=plain(first["checkout_id"]) + suffix)
            order = guest.call("get_order", order_id=plain(order_id) + suffix)
            assert code_of(checkout) == code_of(order) == "not_found"

    def test_reaches_no_other_checkout_even_with_its_link(self, acme, rival, guest):
        add_product(rival)
        open_to_guests(rival)
        others = [Chat(rival).create(), "cs__secret_", "é_secret_é"]
        for checkout_id, actor in (
            (acme.checkout(), "merchant:default"),
            (open_cart(acme, role="merchant"), "agent:x@guests"),
            (open_cart(acme), "agent:default"),
            (plain(guest.create()), "merchant:default"),
        ):
            link = urlsplit(buyer_url(checkout_id, actor=actor, base_url="")).path
            others += [checkout_id, link.removeprefix("/buyer/")]

        for tool in ("get_checkout", "update_checkout", "cancel_checkout"):
            assert {code_of(guest.call(tool, checkout_id=id_)) for id_ in others} == {"not_found"}
        assert code_of(guest.call("get_order", order_id=acme.bought())) == "not_found"

    def test_has_no_account_tools_where_buyers_cannot_sign_in(self, acme, guest):
        run("set_agent_settings", acme.id, "--buyers=off")
        checkout_id = guest.create()

        paid = guest.call("complete_checkout", checkout_id=checkout_id, payment=CARD)

        assert (code_of(paid), acme.operations()) == ("forbidden", [])
        assert "`buyer_url`" in paid["next_step"]
        assert code_of(guest.call("get_mandate", mandate_id=new_mandate(acme))) == "forbidden"
        text = json.dumps([guest.tools(), guest.instructions(), paid])
        for name in ("sign_in", "list_orders", "get_mandate", "complete_checkout"):
            assert name not in text


class TestSigningIn:
    @pytest.mark.fast
    def test_is_requested_in_the_form_that_each_client_acts_on(self, acme, guest):
        chatgpt = Chat(acme, headers={"User-Agent": "openai-mcp/1.0.0"})
        saved = {"checkout_id": guest.create(), "payment": SAVED}
        calls = {"sign_in": {}, "list_orders": {}, "get_mandate": {}, "complete_checkout": saved}
        tools = chatgpt.tools()

        for tool, arguments in calls.items():
            response, result = guest.send(tool, **arguments), chatgpt.send(tool, **arguments).json()
            [challenge] = result["result"]["_meta"]["mcp/www_authenticate"]
            assert (response.status, result["result"]["isError"]) == (401, True)
            assert "resource_metadata=" in response.headers["WWW-Authenticate"]
            for name in ("resource_metadata=", "error=", "error_description="):
                assert name in challenge
            assert tools[tool]["securitySchemes"] == [{"type": "oauth2", "scopes": ["shop"]}]
        schemes = tools["create_checkout"]["_meta"]["securitySchemes"]
        assert [scheme["type"] for scheme in schemes] == ["noauth", "oauth2"]
        assert "sign_in" not in Chat(acme, acme.keys["agent"]).tools()

    @pytest.mark.extended
    def test_keeps_the_guests_carts_readable(self, acme, guest):
        paid = guest.call("create_checkout", **CART)
        pay(acme, paid)
        assistant = Assistant.of(acme)

        assert assistant.call("sign_in")["signed_in"]
        read = assistant.call("get_checkout", checkout_id=paid["checkout_id"])
        assert assistant.call("get_order", order_id=read["order_id"])["amount_total"] == 3000
        assert "as a guest" in assistant.call("list_orders")["next_step"]
        again = assistant.call("complete_checkout", checkout_id=paid["checkout_id"], payment=CARD)
        assert "do not pay again" in again["next_step"]
        assert [row["type"] for row in acme.operations()] == ["charge"]
        keyed = Chat(acme, acme.keys["agent"])
        assert "error" in keyed.call("get_checkout", checkout_id=paid["checkout_id"])


def test_hidden_completion_is_not_listed_called_or_mentioned(acme, guest):
    run("set_agent_settings", acme.id, "--complete-checkout=off")

    for token in (None, acme.keys["agent"], Assistant.of(acme).token):
        chat = Chat(acme, token)
        cart = chat.call("create_checkout", **CART)
        rejected = chat.call("complete_checkout", checkout_id=cart["checkout_id"], payment=CARD)
        mandates = token and chat.call("get_mandate")

        assert code_of(rejected) == "forbidden"
        outputs = [
            chat.tools(),
            chat.instructions(),
            cart,
            rejected,
            mandates,
            chat.send("x").json(),
        ]
        assert "complete_checkout" not in json.dumps(outputs)
    assert acme.operations() == []
