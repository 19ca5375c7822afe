"""A buyer or an assistant asks for another address."""

import pytest
from django.test import Client

from orders.core.buyers.address_books import read_book
from orders.core.buyers.address_confirmations import confirmation_path
from orders.models import Order
from orders.models.address_books import address_id_of
from orders.webhooks.publish import publish_events
from tests.orders.erasure.scans import erase, everything, places
from tests.orders.order_requests.test_pages import decision_path, link_of, requests_of
from tests.protocols.models import StrictModel
from tests.support.buyers.budgets import Assistant, stocked
from tests.support.buyers.buyer import ADDRESS as HOME
from tests.support.buyers.buyer_accounts import a_buyer, sign_in
from tests.support.buyers.order_requests import OFFICE, ask_for_address, current, decide, requested
from tests.support.shops.users import filled_in, member_of
from tests.support.shops.vat_shop import ADDRESS, BUYER, buy_items

pytestmark = pytest.mark.slow


def buyer_decides(request, action="confirm"):
    response = Client().post(confirmation_path(request["id"]), {"action": action})
    return Client().get(response["Location"])


def paid_order(assistant, mugs, address):
    cart = assistant.cart(mugs, shipping_address=address)
    assert not assistant.buyer_pays(cart)["error"]
    return Order.objects.get(checkout=cart).id


@pytest.mark.fast
def test_a_new_address_needs_the_buyer_and_then_the_merchant(acme):
    order_id = buy_items(acme)
    request = ask_for_address(acme, order_id).json()
    assert ask_for_address(acme, order_id).json()["id"] == request["id"]
    path = confirmation_path(request["id"])
    assert "7 Wharf Road" in Client().get(path).text
    assert Client().post(f"{path}0", {"action": "confirm"}).status_code == 404
    assert path not in Client().get(link_of(order_id)).text
    assert (request["waiting_for"], decide(acme, request, "accept").status) == ("buyer", 409)

    assert "You have confirmed" in buyer_decides(request).text
    assert acme.order(order_id)["shipping_address"] == ADDRESS
    [hold] = acme.order(order_id)["shipping_holds"]
    assert [decide(acme, request, "accept").json()["status"] for _ in range(2)] == ["accepted"] * 2

    order = acme.order(order_id)
    assert (order["shipping_address"], order["amount_refunded"]) == (ADDRESS | OFFICE, 0)
    assert (hold["code"], order["shipping_holds"]) == ("address_requested", [])
    entries = [entry["mutation_type"] for entry in acme.mutations(order_id=order_id)]
    assert entries.count("update_shipping") == 1


@pytest.mark.extended
def test_an_assistant_needs_no_confirmation_of_an_approved_address(acme):
    assistant, other = Assistant.of(stocked(acme)), HOME | {"line1": "9 Pier Street"}
    paid_order(assistant, 1, other)
    order_id = paid_order(assistant, 3, HOME)

    results = [
        assistant.call("request_address_change", order_id=order_id, shipping_address=address)
        for address in (HOME | {"line1": "1 New Street"}, other)
    ]

    assert [result["request"]["waiting_for"] for result in results] == ["buyer", "merchant"]


@pytest.mark.parametrize("is_approved", [True, False])
def test_the_old_address_stays_approved_only_if_the_new_one_is_too(acme, is_approved):
    assistant, other = Assistant.of(stocked(acme)), HOME | {"line1": "9 Pier Street"}
    order_id = paid_order(assistant, 3, HOME)
    if is_approved:
        paid_order(assistant, 1, other)
    result = assistant.call("request_address_change", order_id=order_id, shipping_address=other)
    buyer_decides(result["request"])

    assert decide(acme, result["request"], "accept").status == 200

    assert (address_id_of(HOME) in read_book(assistant.connection.buyer_id).entries) == is_approved


def test_the_order_page_confirms_an_address_only_in_its_buyers_session(acme):
    assistant, browser = Assistant.of(stocked(acme)), Client()
    order_id, buyer = paid_order(assistant, 1, HOME), assistant.connection.buyer
    link, new = link_of(order_id, assistant.connection.actor), HOME | {"line1": "9 Pier Street"}

    def send(**headers):
        form = filled_in(browser.get(link).text) | new | {"type": "address"}
        assert browser.post(f"{link}/requests", form, headers=headers).status_code == 303
        return requests_of(acme, order_id)[0]

    assert send()["waiting_for"] == "buyer"
    sign_in(browser, a_buyer(acme, "other@example.com"))
    assert send()["waiting_for"] == "buyer"
    sign_in(browser, buyer)
    assert send(sec_fetch_site="same-site")["waiting_for"] == "buyer"
    assert decide(acme, send(), "accept").status == 200
    assert read_book(buyer.id).default_id == address_id_of(new)


@pytest.mark.fast
def test_a_confirmation_is_for_one_address(acme):
    order_id = buy_items(acme)
    first, second = (ask_for_address(acme, order_id, line1=f"{n} Quay").json() for n in (1, 2))

    assert "is closed" in buyer_decides(first).text
    assert current(acme, second)["waiting_for"] == "buyer"
    buyer_decides(second)
    assert ask_for_address(acme, order_id, line1="3 Quay").status == 409
    assert "is closed" in buyer_decides(second, "reject").text
    assert decide(acme, second, "accept").status == 409


@pytest.mark.extended
def test_address_requests_never_block_a_cancellation(acme):
    order_id = buy_items(acme)
    responses = [ask_for_address(acme, order_id, line1=f"{n} Quay") for n in range(6)]
    assert [response.status for response in responses] == [201] * 5 + [409]

    assert decide(acme, requested(acme, order_id), "accept").json()["amount"] == 5492
    assert current(acme, responses[4].json())["status"] == "closed"


@pytest.mark.fast
def test_the_address_must_be_usable_and_in_time(acme):
    order_id = buy_items(acme)
    assert "another country" in ask_for_address(acme, order_id, country="FR").json()["detail"]
    assert ask_for_address(acme, order_id, postal_code="1").status == 400
    assert ask_for_address(acme, order_id, **ADDRESS).status == 409
    assert acme.order_action(order_id, "requests", {"type": "address"}).status == 400
    model = StrictModel(acme)
    result = model.call("request_address_change", order_id=order_id, shipping_address=OFFICE)
    assert "Contact the merchant to confirm" in result["next_step"]
    buyer_decides(result["request"])

    acme.order_action(order_id, "ship", {"despite_holds": ["address_requested"]})

    assert decide(acme, result["request"], "accept").status == 409
    assert "has shipped" in ask_for_address(acme, order_id).json()["detail"]


def test_without_email_the_merchant_asks_the_buyer_and_corrects_the_order(acme):
    order_id, shipper = buy_items(acme), member_of(acme, "shipper")
    request = ask_for_address(acme, order_id).json()
    assert "has not confirmed" in shipper.see(f"/orders/{order_id}")

    acme.order_action(order_id, "shipping", {"shipping_address": ADDRESS | OFFICE})

    assert "has the new address" in shipper.do(decision_path(request, "accept"))


@pytest.mark.usefixtures("alone")
def test_the_address_is_erased_everywhere(acme):
    order_id, fragments = buy_items(acme), ["Heron Yard", "E8 3PH"]
    request = ask_for_address(acme, order_id, line1=fragments[0], postal_code=fragments[1]).json()
    acme.order_action(order_id, "ship", {"despite_holds": ["address_requested"]})
    while publish_events():
        pass
    assert "orders_orderrequest.shipping_address" in places(everything(), fragments)

    erase(acme.id, "--email", BUYER["email"], "--yes")

    assert places(everything(), fragments) == set()
    assert current(acme, request)["status"] == "closed"
