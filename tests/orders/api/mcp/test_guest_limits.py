"""Limits on callers that the merchant has not chosen: guests and connected assistants."""

from contextlib import ExitStack

import pytest
from django.conf import settings
from django.utils import timezone

from orders.api import capacity
from orders.models import Store
from orders.stores.connect import set_store
from tests.protocols.guests import Chat, open_to_guests, tab_of
from tests.protocols.mcp import Mcp
from tests.support.buyers.budgets import Assistant, stocked
from tests.support.buyers.buyer import ADDRESS, EMAIL, add_public_keys
from tests.support.shops.shop import new_key
from tests.support.shops.stores import add_product, items, stop_calling

pytestmark = pytest.mark.slow

CART = {"line_items": items(MUG=1), "shipping_address": ADDRESS}


@pytest.fixture
def limit(acme, monkeypatch):
    open_to_guests(acme)
    monkeypatch.setattr(settings, "SARVEX_GUEST_MERCHANT_FACTOR", 2)
    return lambda name, value: monkeypatch.setattr(settings, f"SARVEX_{name}", value)


def guests(shop, count):
    return [Chat(shop, address=f"192.0.2.{number}") for number in range(count)]


def searches(chat, count):
    return [chat.call("find_products").get("error", {}).get("code") for _ in range(count)]


@pytest.mark.extended
def test_calls_are_limited_per_address_connection_and_merchant(acme, limit):
    limit("GUEST_RATE_LIMIT", 2)
    first, second, third = guests(acme, 3)

    assert searches(first, 4) == [None, None, "rate_limited", "rate_limited"]
    assert searches(second, 2) + searches(third, 2) == [None, None, None, "rate_limited"]
    assert "same arguments" in third.call("find_products")["next_step"]
    assert third.rpc("tools/list").status == 429
    assert searches(Assistant.of(acme), 3) == [None, None, "rate_limited"]
    assert searches(Mcp(acme), 3) == [None] * 3


@pytest.mark.extended
def test_requests_to_a_store_are_limited_but_retries_are_not(acme, woo, limit):
    woo.add_product("MUG", "15.00")
    options, now = woo.credentials(), timezone.now()
    set_store(merchant_id=acme.id, kind="woocommerce", options=options, actor="system:t", now=now)
    stop_calling(Store.objects.filter(merchant_id=acme.id))
    add_public_keys(acme)
    limit("GUEST_STORE_LIMIT", 3)
    guest, assistant = Chat(acme), Assistant.of(acme)

    tab = tab_of(acme, guest.call("create_checkout", **CART))  # a quote and a picture
    assert searches(guest, 2) == [None, "rate_limited"]
    assert guest.call("create_checkout", **CART)["error"]["code"] == "rate_limited"
    assert "too many attempts" in tab.submit(**ADDRESS, email=EMAIL)

    checkout_id = assistant.cart()
    assert {assistant.complete(checkout_id, new_key()).get("status") for _ in range(5)} == {
        "completed"
    }
    assert searches(assistant, 2) == [None, "rate_limited"]
    assert searches(Mcp(acme), 1) == [None]


def test_the_last_concurrency_slots_are_reserved_for_api_keys(acme, limit, monkeypatch):
    add_product(acme)
    slots = capacity.SlotPool(4)
    monkeypatch.setattr(capacity, "_request_slots", slots)

    with ExitStack() as stack:
        for owner in ("a", "b", "c"):
            stack.enter_context(slots.slot_for(owner))
        for chat in (Chat(acme), Assistant.of(acme)):
            assert chat.call("create_checkout", **CART)["error"]["code"] == "service_unavailable"
        assert Mcp(acme).create()


def test_free_orders_are_limited(acme, limit):
    add_product(acme, price=0)
    limit("GUEST_FREE_ORDER_LIMIT", 1)
    guest, assistant = Chat(acme), Assistant.of(acme)

    errors = [tab_of(acme, guest.call("create_checkout", **CART)).pay()["error"] for _ in range(2)]
    first, second = assistant.cart(), assistant.cart()
    results = [
        assistant.call("complete_checkout", checkout_id=id_) for id_ in (first, first, second)
    ]

    assert errors == ["", "There have been too many attempts. Try again later."]
    assert [result.get("status") for result in results] == ["completed", "completed", None]
    assert (results[2]["error"]["code"], len(acme.orders())) == ("rate_limited", 2)


@pytest.mark.fast
def test_a_new_cart_does_not_reset_the_limit_on_declines(acme, limit):
    stocked(acme)
    limit("AGENT_DECLINE_LIMIT", 1)
    first, second = (tab_of(acme, chat.call("create_checkout", **CART)) for chat in guests(acme, 2))

    first.pay(first.card("decline"))

    assert "too many attempts" in second.pay(second.card())["error"]


@pytest.mark.extended
def test_a_connection_gets_as_few_declines_as_an_address(acme, limit):
    stocked(acme)
    limit("CHECKOUT_DECLINE_LIMIT", 1)
    assistant = Assistant.of(acme)

    results = [assistant.complete(assistant.cart(), None, "pm_card_chargeDeclined") for _ in "1234"]

    codes = [result["error"]["code"] for result in results]
    assert codes == ["payment_declined"] * 3 + ["rate_limited"]


@pytest.mark.fast
def test_a_new_client_does_not_reset_the_buyers_declines(acme, limit):
    stocked(acme)
    limit("AGENT_DECLINE_LIMIT", 1)
    first, second = Assistant.of(acme), Assistant.of(acme, host="other.example")
    neighbour = Assistant.of(acme, "bob@example.com")

    first.complete(first.cart(), None, "pm_card_chargeDeclined")

    assert second.complete(second.cart(), None).get("error", {}).get("code") == "rate_limited"
    assert neighbour.complete(neighbour.cart(), None)["status"] == "completed"


def test_a_new_client_does_not_reset_the_buyers_calls(acme, limit):
    limit("GUEST_RATE_LIMIT", 2)
    searches(Assistant.of(acme), 2)

    assert searches(Assistant.of(acme, host="other.example"), 1) == ["rate_limited"]


def test_a_few_guests_calls_leave_a_bounded_reserve_for_the_others(acme, limit):
    limit("GUEST_RATE_LIMIT", 2)
    for subnet in range(6):
        searches(Chat(acme, address=f"2001:db8:0:{subnet}::1"), 2)

    assert [searches(chat, 1)[0] for chat in guests(acme, 4)] == [None] * 3 + ["rate_limited"]


@pytest.mark.extended
def test_a_few_guests_declines_leave_a_bounded_reserve_for_the_others(acme, limit):
    def is_refused(number, behaviour):
        tab = tab_of(acme, Chat(acme).call("create_checkout", **CART))
        tab.client.defaults["REMOTE_ADDR"] = f"192.0.2.{number}"
        return "too many attempts" in tab.pay(tab.card(behaviour))["error"]

    stocked(acme)
    limit("AGENT_DECLINE_LIMIT", 2)

    assert [is_refused(1, "decline") for _ in range(3)] == [False, False, True]
    assert (is_refused(2, "succeed"), len(acme.orders())) == (False, 1)
    assert [is_refused(number, "decline") for number in (3, 4, 5)] == [False, False, True]
