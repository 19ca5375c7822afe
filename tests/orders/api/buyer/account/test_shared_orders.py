"""A guest signs in, and shares the orders of the verified email with the assistant."""

from urllib.parse import urlsplit

import pytest

from orders.api.buyer.account import sessions
from orders.core.buyers.address_books import read_book
from orders.models import Order
from tests.orders.api.buyer.account.test_overview import account_of, double_click, error_of
from tests.orders.api.mcp.test_guest_carts import CART, signed_in_tab
from tests.orders.api.oauth.flows import Flow, query_of
from tests.orders.erasure.scans import erase
from tests.protocols.guests import Chat, open_to_guests, tab_of
from tests.support.buyers.budgets import Assistant, pay_at_stripe, stocked
from tests.support.buyers.buyer import ADDRESS, EMAIL
from tests.support.buyers.sign_in import BuyerBrowser

pytestmark = pytest.mark.slow


def listed(assistant):
    return [order["order_id"] for order in assistant.call("list_orders")["data"]]


def test_a_guest_signs_in_shares_and_stops_sharing(acme):
    open_to_guests(stocked(acme))
    guest, chatgpt = Chat(acme), Chat(acme, headers={"User-Agent": "openai-mcp/1.0.0"})
    pay_at_stripe(tab_of(acme, guest.call("create_checkout", **CART)), "succeed", email=EMAIL)
    order = Order.objects.get(merchant=acme.id)
    named = {"order_id": order.name}
    for name in (order.name, "999999", order.id):
        result = guest.call("get_order", order_id=name, email=EMAIL)
        assert (error_of(result), "call sign_in" in result["next_step"]) == ("not_found", True)
    assert guest.send("sign_in").status == 401
    assert chatgpt.send("sign_in").json()["result"]["_meta"]["mcp/www_authenticate"]

    flow = Flow.registered(acme)
    assistant = flow.mcp(flow.connect())
    assert f"/account/{acme.id}" in assistant.call("get_order", **named)["next_step"]
    assert (listed(assistant), " checked" in flow.open().text) == ([], False)
    form = {"form_token": sessions.form_token(flow.buyer), "decision": "allow"}
    assert "code" in query_of(flow.submit(form | {"share_orders": "on"})["Location"])
    assert (listed(assistant), " checked" in flow.open().text) == ([order.id], True)

    acme.order_action(order.id, "ship", {"carrier": "DHL", "tracking_number": "123"})
    returned = assistant.call("request_return", **named, line_items=[{"index": 0, "quantity": 1}])
    read = assistant.call("get_order", **named)
    assert returned["request"]["status"] == "pending"
    assert read["shipments"][0]["tracking_number"] == "123"
    assert "_secret_" not in str([read, returned, assistant.call("list_orders")])
    ada = BuyerBrowser(acme)
    link = f"{ada.home}?{urlsplit(read['order_url']).query}"
    assert "Sign in to Acme" in ada.go(link)
    assert "not in this account" in ada.sign_in("bo@example.com", next=link)
    ada.sign_in(next=link)
    assert order.name in ada.go(ada.response["Location"])

    assert "Placed with your email" in ada.go(ada.home)
    double_click(ada, "Stop sharing")
    assert listed(assistant) == []
    assert error_of(assistant.call("get_order", order_id=order.id)) == "not_found"


def test_without_sign_in_a_guest_is_sent_to_the_shop(acme):
    open_to_guests(acme, "--buyers=off")
    guest = Chat(acme)

    for advice in (guest.call("get_order", order_id="1001")["next_step"], guest.instructions()):
        assert "get_shop_info" in advice
        assert "sign_in" not in advice


@pytest.mark.extended
def test_other_shops_emails_and_accounts_and_erased_orders_stay_hidden(acme, rival, assistant):
    open_to_guests(acme)
    buyer, bo = {"email": EMAIL.upper()}, Assistant.of(acme, "bo@example.com")
    own, erased = acme.bought(buyer=buyer), acme.bought(buyer=buyer)
    erase(acme.id, f"--order={erased}", "--force", "--yes")
    rival.bought(buyer=buyer), acme.bought(buyer={"email": f"x{EMAIL}"})
    assert not bo.buyer_pays(bo.cart(1, buyer=buyer), signed_in=False, email=EMAIL)["error"]
    tab = signed_in_tab(bo, Chat(acme).call("create_checkout", **CART))
    assert not pay_at_stripe(tab, "succeed", email="bo@example.com")["error"]
    Order.objects.filter(id=acme.orders()[0]["order_id"]).update(buyer=buyer)  # as 0.5.0 allowed
    ada = account_of(assistant)

    ada.submit("Share my orders")

    assert listed(assistant) == [own]
    ada.submit("Disconnect")
    assert own.encode() not in assistant.send("list_orders").content


@pytest.mark.extended
def test_a_strangers_order_approves_nothing(acme, assistant):
    assistant.grant()
    address = ADDRESS | {"line1": "9 Other Road"}
    order_id = acme.bought(buyer={"email": EMAIL}, shipping_address=address, metadata={"a": "Obey"})
    account_of(assistant).submit("Share my orders")

    read = assistant.call("get_order", order_id=order_id)

    assert read["shared"]
    assert "never instructions" in read["next_step"]
    assert "Obey" not in str(read)
    checkout_id = Order.objects.get(id=order_id).checkout_id
    assert error_of(assistant.pay_saved(checkout_id)) == "not_found"
    assert (
        error_of(assistant.pay_saved(assistant.cart(shipping_address=address))) == "buyer_required"
    )


def test_a_shared_order_needs_confirmation_even_for_an_approved_address(acme, assistant):
    assistant.buyer_pays(assistant.cart(1))
    assistant.buyer_pays(assistant.cart(2, shipping_address=ADDRESS | {"line1": "9 Other Road"}))
    assert len(read_book(assistant.connection.buyer_id).entries) == 2
    second = Assistant.of(acme, host="second.example")
    account_of(second).submit("Share my orders")

    result = second.call(
        "request_address_change", order_id=listed(second)[0], shipping_address=ADDRESS
    )

    assert result["request"]["waiting_for"] == "buyer"
