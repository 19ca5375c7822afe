"""A second person pays in a browser where a buyer is still signed in."""

import re

import pytest

from orders.api.buyer.account.sessions import sign_in_url
from orders.core.buyers.address_books import read_book
from orders.models import Buyer, CheckoutSession, Consent
from tests.orders.api.mcp.test_guest_carts import CART, signed_in_tab
from tests.orders.api.mcp.test_guest_carts import guest as guest
from tests.protocols.guests import Chat, open_to_guests, tab_of
from tests.support.buyers.budgets import PAY_ON_PAGE, Assistant, pay_at_stripe, stocked
from tests.support.buyers.buyer import ADDRESS, EMAIL
from tests.support.buyers.buyer_accounts import sign_in
from tests.support.buyers.sign_in import BuyerBrowser, mailed_codes
from tests.support.shops.shop import open_shop

pytestmark = pytest.mark.slow

BOB = "bob@example.com"


@pytest.mark.sample("stripe-cart")
@pytest.mark.fast("stripe-cart")
@pytest.mark.parametrize("named_in", ["cart", "payment"])
@pytest.mark.parametrize("handler", ["stripe", "paypal"])
def test_another_email_keeps_its_card_order_and_address(stripe, handler, named_in):
    shop = stocked(open_shop("acme", handlers=(handler,)))
    open_to_guests(shop)
    buyer = {"email": BOB} if named_in == "cart" else {}
    cart, assistant = Chat(shop).call("create_checkout", **CART, buyer=buyer), Assistant.of(shop)
    tab, pay = tab_of(shop, cart), PAY_ON_PAGE[handler]
    sign_in(tab.client, assistant.connection.buyer)
    tab.go(tab.url)

    assert "not sent" in pay(tab, "succeed", email=BOB, budget="100.00")["error"]
    assert not pay(tab, "succeed", email=BOB, default_address=True)["error"]

    [order] = shop.orders()
    assert not Consent.objects.filter(checkout__merchant=shop.id).exists()
    assert assistant.call("list_orders")["data"] == []
    assert order["checkout_session_id"] not in tab.go(f"/account/{shop.id}")
    assert read_book(assistant.connection.buyer_id).entries == {}


@pytest.mark.extended
def test_the_page_asks_who_is_paying(acme, guest):
    assistant = Assistant.of(acme)
    tab = signed_in_tab(assistant, guest.call("create_checkout", **CART, buyer={"email": BOB}))
    assert ("Who is paying?" in tab.text, 'id="budget"' in tab.text) == (True, False)

    tab.submit(email=EMAIL)

    assert not pay_at_stripe(tab, "succeed", budget="100.00")["error"]
    assert assistant.pay_saved(assistant.new_cart())["status"] == "completed"


@pytest.mark.extended
def test_another_email_on_the_assistants_own_link_saves_no_card_or_address(acme, guest):
    assistant = Assistant.of(acme)
    tab = assistant.tab(assistant.cart(buyer={"email": BOB}))

    assert "not sent" in tab.pay(tab.card(), email=BOB, budget="100.00")["error"]
    assert not tab.pay(tab.card(), email=BOB, default_address=True)["error"]

    assert ("Who is paying?" in tab.text, "checkbox" in tab.text) == (True, False)
    assert not assistant.connection.consents.exists()
    assert read_book(assistant.connection.buyer_id).entries == {}


@pytest.mark.extended
def test_an_assistant_that_connected_later_does_not_get_the_order(acme, guest):
    cart, assistant = guest.call("create_checkout", **CART), Assistant.of(acme)
    tab = signed_in_tab(assistant, cart)

    tab.pay(tab.card())

    assert (len(acme.orders()), assistant.call("list_orders")["data"]) == (1, [])


def test_a_buyer_with_two_assistants_chooses_which_gets_the_budget(acme, guest):
    first, second = (Assistant.of(acme, name=name, host=f"{name}.example") for name in "ab")
    tab = signed_in_tab(first, guest.call("create_checkout", **CART))
    assert 'id="budget"' not in tab.text

    tab.go(tab.url + re.search(r'href="([^"#]*)[^"]*">a \(a.example', tab.text)[1])
    tab.submit(email=EMAIL, **ADDRESS)
    pay_at_stripe(tab, "succeed", budget="100.00")

    assert [each.connection.consents.count() for each in (first, second)] == [1, 0]


def test_a_tap_under_another_email_approves_no_address(acme, guest):
    assistant, address = Assistant.of(acme), ADDRESS | {"line1": "3 Hill Road"}
    assistant.grant()
    tab = assistant.tab(assistant.cart(buyer={"email": BOB}, shipping_address=address), saved=True)

    assert not tab.pay(email=BOB, default_address=True, approve_address=True)["error"]

    assert "Hill" not in str(read_book(assistant.connection.buyer_id).entries)
    assert "checkbox" not in tab.text


@pytest.mark.extended
@pytest.mark.parametrize(
    ("owner", "email", "locale"),
    [
        ("guest", BOB, "fr"),
        ("guest", EMAIL, "de"),
        (EMAIL, BOB, "fr"),
        (EMAIL, EMAIL, "de"),
        (BOB, EMAIL, "fr"),
    ],
)
def test_only_the_accounts_own_purchase_sets_its_language(acme, guest, owner, email, locale):
    ada, cart = Assistant.of(acme).connection.buyer, CART | {"locale": "de", "buyer": {}}
    account = Buyer.objects.filter(id=ada.id)
    account.update(locale="fr")
    chat = guest if owner == "guest" else Assistant.of(acme, owner)
    tab = tab_of(acme, chat.call("create_checkout", **cart))
    sign_in(tab.client, ada)

    tab.submit(email=email, **ADDRESS)
    assert account.get().locale == "fr"
    assert not tab.pay(tab.card(), email=email)["error"]

    assert account.get().locale == locale


@pytest.mark.parametrize("owner", ["guest", "assistant"])
def test_a_sign_in_from_another_persons_cart_keeps_the_language(acme, guest, owner):
    account = Buyer.objects.filter(id=Assistant.of(acme).connection.buyer_id)
    account.update(locale="fr")
    chat = guest if owner == "guest" else Assistant.of(acme, BOB)
    path = tab_of(acme, chat.call("create_checkout", **CART, buyer={"email": BOB})).url
    CheckoutSession.objects.filter(merchant=acme.id).update(locale="de")
    ada = BuyerBrowser(acme)

    ada.go(sign_in_url(acme.id, next_path=path))
    ada.submit("Code per E-Mail senden", email=EMAIL)
    ada.submit("Anmelden", code=mailed_codes(acme)[-1])

    assert account.get().locale == "fr"
