"""A guest signs in before paying, and the cart joins the account."""

import pytest
from django.conf import settings
from django.utils import timezone

from orders.buyers.connections import disconnect
from orders.models import CheckoutSession, Consent, Order
from tests.orders.platforms.commands import run
from tests.protocols.guests import Chat, open_to_guests, tab_of
from tests.protocols.models import code_of
from tests.support.buyers.budgets import Assistant, _come_back, pay_at_stripe, stocked
from tests.support.buyers.buyer import ADDRESS, EMAIL
from tests.support.buyers.buyer_accounts import sign_in
from tests.support.shops.shop import open_shop
from tests.support.shops.stores import items

pytestmark = pytest.mark.slow

CART = {"line_items": items(MUG=2), "shipping_address": ADDRESS}


@pytest.fixture
def guest(acme, monkeypatch):
    monkeypatch.setattr(settings, "SENDS_MAIL", True)
    open_to_guests(stocked(acme))
    return Chat(acme)


def signed_in_tab(assistant, cart):
    tab = tab_of(assistant.shop, cart)
    assert "/sign-in?next=" in tab.text
    sign_in(tab.client, assistant.connection.buyer)
    tab.go(tab.url)
    return tab


@pytest.mark.sample("False")
@pytest.mark.parametrize("reads_cart", [True, pytest.param(False, marks=pytest.mark.fast)])
def test_the_old_link_offers_a_budget(acme, guest, reads_cart):
    cart = guest.call("create_checkout", **CART)
    assistant = Assistant.of(acme)
    if reads_cart:
        assistant.call("get_checkout", checkout_id=cart["id"])
    tab = signed_in_tab(assistant, cart)

    assert 'id="budget"' in tab.text
    assert not pay_at_stripe(tab, "succeed", budget="100.00")["error"]

    [order] = assistant.call("list_orders")["data"]
    assert assistant.pay_saved(assistant.new_cart(1))["status"] == "completed"
    assert order["number"] in tab_of(acme, cart).text
    for chat in (guest, assistant):
        order_id = chat.call("get_checkout", checkout_id=cart["id"])["order_id"]
        assert chat.call("get_order", order_id=order_id)["number"] == order["number"]
    disconnect(assistant.connection.id, actor="system:test", now=timezone.now())
    assert code_of(guest.call("get_checkout", checkout_id=cart["id"])) == "not_found"
    assert ADDRESS["line1"] not in tab_of(acme, cart).text


@pytest.mark.extended
def test_a_budget_pays_for_it_and_the_open_page_does_not_pay_again(acme, guest):
    cart, assistant = guest.call("create_checkout", **CART), Assistant.of(acme)
    tab = tab_of(acme, cart)
    assistant.grant()

    assert assistant.pay_saved(cart["id"])["status"] == "completed"
    tab.pay(tab.card())

    assert len(acme.operations()) == 2


@pytest.mark.fast
def test_its_secret_gives_nobody_else_the_budget(acme, guest):
    cart, assistant = guest.call("create_checkout", **CART), Assistant.of(acme)
    assistant.grant()
    assert "last4" in str(assistant.call("get_checkout", checkout_id=cart["id"]))
    stranger = Assistant.of(acme, "eve@example.com")

    for chat in (guest, stranger):
        changed = chat.call("update_checkout", checkout_id=cart["id"], line_items=items(MUG=5))
        assert code_of(changed) == "forbidden"
        assert "last4" not in str(chat.call("get_checkout", checkout_id=cart["id"]))
    rejected = stranger.pay_saved(cart["id"])
    assert (code_of(rejected), "last4" in str(rejected)) == ("forbidden", False)
    assert code_of(stranger.call("get_mandate", checkout_id=cart["id"])) == "forbidden"


@pytest.mark.extended
def test_an_earlier_assistant_does_not_see_it_but_the_account_does(acme, guest):
    assistant = Assistant.of(acme)
    tab = signed_in_tab(assistant, guest.call("create_checkout", **CART))

    tab.pay(tab.card())

    assert assistant.call("list_orders")["data"] == []
    assert acme.orders()[0]["checkout_session_id"] in tab.go(f"/account/{acme.id}")


def test_a_cart_with_another_email_does_not_join(acme, guest):
    cart = guest.call("create_checkout", **CART, buyer={"email": EMAIL})
    friend = Assistant.of(acme, "bob@example.com")
    friend.call("get_checkout", checkout_id=cart["id"])

    pay_at_stripe(tab_of(acme, cart), "succeed")

    assert (len(acme.orders()), friend.call("list_orders")["data"]) == (1, [])


def test_the_budget_goes_only_to_the_assistant_that_the_page_named(acme, guest):
    tab = signed_in_tab(Assistant.of(acme), guest.call("create_checkout", **CART))
    Assistant.of(acme, host="other.example")

    assert "Reload" in tab.pay(tab.card(), budget="100.00")["error"]
    assert not Consent.objects.filter(checkout__merchant=acme.id).exists()


def test_joining_keeps_an_approval_at_paypal(stripe):
    shop = stocked(open_shop("acme", handlers=("paypal",)))
    open_to_guests(shop)
    cart = Chat(shop).call("create_checkout", **CART)
    tab = tab_of(shop, cart)
    approval_url = tab.pay()["url"]
    Assistant.of(shop).call("get_checkout", checkout_id=cart["id"])

    _come_back(tab, approval_url, choice="complete")

    assert len(shop.orders()) == 1


@pytest.mark.extended
def test_erasing_the_account_covers_its_guest_carts(acme, guest):
    unpaid, assistant = guest.call("create_checkout", **CART), Assistant.of(acme)
    assistant.call("get_checkout", checkout_id=unpaid["id"])
    tab = signed_in_tab(assistant, guest.call("create_checkout", **CART))
    tab.pay(tab.card())
    # In 0.5.0, a session also claimed an order with another email.
    Order.objects.filter(merchant=acme.id).update(buyer={"email": "ada@work.example"})

    run("erase_buyer", acme.id, "--email", EMAIL, "--force", "--yes")

    carts = CheckoutSession.objects.filter(merchant=acme.id)
    assert ADDRESS["line1"] not in str(list(carts.values_list("shipping_address")))
