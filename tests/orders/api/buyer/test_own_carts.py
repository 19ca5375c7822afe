"""A second person learns who will see the order, and can move its items to a cart of their own."""

import re
from datetime import timedelta
from functools import partial
from urllib.parse import urlencode

import pytest
import time_machine
from django.utils import timezone

from orders.api.protocols import caches
from orders.checkouts.repeats import AGENT, find_repeat
from orders.models import AgentSettings, CheckoutSession, Product
from tests.orders.api.mcp.test_guest_carts import CART, signed_in_tab
from tests.orders.api.mcp.test_guest_carts import guest as guest
from tests.protocols.models import code_of
from tests.support.buyers.budgets import Assistant
from tests.support.buyers.buyer import ADDRESS, EMAIL, Tab
from tests.support.buyers.buyer_accounts import a_buyer
from tests.support.database.threads import at_once
from tests.support.shops.shop import new_key
from tests.support.shops.stores import open_cart

pytestmark = pytest.mark.slow

BOB = "bob@example.com"
BOBS_HOME = ADDRESS | {"name": "Bob Other", "line1": "3 Hill Road"}
WHO_SEES, OFFER = "will see this order", "Use a cart of my own"


@pytest.fixture
def assistant(acme, guest):
    return Assistant.of(acme)


def offer_of(tab):
    """Return the request that the offer's button sends."""
    url, token = re.search(
        r'action="([^"]*/own-cart)".*?value="(\w+)"', tab.text, re.DOTALL
    ).groups()
    return url, "POST", urlencode({"token": token})


def statuses(shop):
    return sorted(CheckoutSession.objects.filter(merchant=shop.id).values_list("status", flat=True))


class TestTheNotice:
    @pytest.mark.extended
    @pytest.mark.parametrize("browser", ["signed_out", "owner", "other_account"])
    def test_names_the_assistant_and_its_account(self, acme, assistant, browser):
        buyer = {"owner": assistant.connection.buyer, "other_account": a_buyer(acme, BOB)}
        cart = assistant.cart(buyer={"email": BOB}, shipping_address=BOBS_HOME)

        tab = Tab(acme, cart, assistant.connection.actor, buyer=buyer.get(browser))

        assert tab.text.count(f"{assistant.connection.label} and the account") == 1
        assert (WHO_SEES in tab.text, OFFER in tab.text) == (True, True)
        assert "not saved to that account" not in tab.text
        assert (EMAIL in tab.text) == (browser == "owner")

    @pytest.mark.extended
    def test_is_not_shown_to_the_owner_or_a_guest(self, acme, guest, assistant):
        guests_cart = guest.call("create_checkout", **CART)

        for tab in (assistant.tab(assistant.cart()), signed_in_tab(assistant, guests_cart)):
            assert (WHO_SEES in tab.text, OFFER in tab.text) == (False, False)

    @pytest.mark.extended
    def test_covers_a_guest_assistants_cart_under_another_email(self, guest, assistant):
        tab = signed_in_tab(assistant, guest.call("create_checkout", **CART, buyer={"email": BOB}))
        assert WHO_SEES in tab.text

        tab.go(*offer_of(tab))

        assert (tab.asks_for_address, WHO_SEES in tab.text) == (True, False)

    @pytest.mark.extended
    def test_has_no_offer_at_a_shop_without_guests(self, acme, assistant):
        tab = assistant.tab(assistant.cart(), signed_in=False)
        page, offer = tab.url, offer_of(tab)
        AgentSettings.objects.filter(merchant=acme.id).update(accepts_guests=False)
        caches.clear_all()

        tab.go(*offer)

        assert (tab.url, WHO_SEES in tab.text, OFFER in tab.text) == (page, True, False)
        assert statuses(acme) == ["open"]

    def test_has_no_offer_if_the_merchant_set_the_prices(self, acme, assistant):
        tab = Tab(acme, acme.checkout(buyer={"email": BOB}), buyer=assistant.connection.buyer)
        assert (WHO_SEES in tab.text, OFFER in tab.text) == (True, False)

        tab.go(f"{tab.url}/own-cart", "POST", "token=abc")

        assert statuses(acme) == ["open"]


class TestTheOwnCart:
    @pytest.mark.sample("True")
    @pytest.mark.parametrize("signed_in", [pytest.param(True, marks=pytest.mark.fast), False])
    def test_is_hidden_from_the_first_person(self, acme, assistant, signed_in):
        assistant.grant()
        cart = assistant.cart(locale="en-GB", buyer={"email": EMAIL, "name": "Ada Buyer"})
        tab = assistant.tab(cart, signed_in=signed_in)
        tab.submit(email=BOB, **BOBS_HOME)

        tab.go(*offer_of(tab))

        own = CheckoutSession.objects.get(merchant=acme.id, status="open")
        assert (own.buyer, own.shipping_address, own.locale) == ({}, None, "")
        assert [(line["sku"], line["quantity"]) for line in own.line_items] == [("MUG", 2)]
        assert not re.search(f"{EMAIL}|Ada|Main Street|Helper|Sign in", tab.text)
        tab.submit(email=BOB, **BOBS_HOME)
        assert not tab.pay(tab.card(), email=BOB)["error"]
        assert len(acme.orders()) == 2
        assert code_of(assistant.call("get_checkout", checkout_id=own.id)) == "not_found"
        assert len(assistant.call("list_orders")["data"]) == 1
        assert not re.search("Bob|bob@|Hill", str(assistant.call("get_checkout", checkout_id=cart)))
        assert own.id not in assistant.tab(cart).go(f"/account/{acme.id}")

    @pytest.mark.extended
    def test_ends_the_first_cart(self, acme, assistant):
        assistant.grant()
        cart = assistant.cart()
        tab = assistant.tab(cart, signed_in=False)

        tab.go(*offer_of(tab))

        assert code_of(assistant.pay_saved(cart)) == "checkout_canceled"
        assert ADDRESS["line1"] in str(assistant.call("get_checkout", checkout_id=cart))

    def test_is_made_once_by_repeated_clicks(self, acme, assistant):
        tab = assistant.tab(assistant.cart(), signed_in=False)
        click = partial(tab.send, "POST", *offer_of(tab)[::2])

        responses = [*at_once(click, click, click), click()]

        [link] = {response.headers["Location"] for response in responses}
        tab.go(link)
        assert (tab.asks_for_address, statuses(acme)) == (True, ["canceled", "open"])

    def test_cannot_be_reached_from_another_copy_of_the_page(self, acme, assistant):
        tab = assistant.tab(assistant.cart(), signed_in=False)
        first = offer_of(tab)
        tab.go(tab.url)
        tab.go(*offer_of(tab))

        assert "Checkout cancelled" in tab.go(*first)
        assert statuses(acme) == ["canceled", "open"]

    @pytest.mark.sample("challenge")
    @pytest.mark.parametrize("card", ["succeed", "challenge"])
    def test_is_refused_once_a_payment_has_begun(self, acme, assistant, card):
        cart = assistant.cart()
        tab, owner = assistant.tab(cart, signed_in=False), assistant.tab(cart)
        owner.pay(owner.card(card))

        tab.go(*offer_of(tab))

        assert (tab.url, len(statuses(acme))) == (tab.link, 1)

    @pytest.mark.extended
    def test_counts_as_a_guests_request(self, acme, assistant, settings):
        tabs = [assistant.tab(assistant.cart(), signed_in=False) for _ in range(2)]
        settings.SARVEX_GUEST_RATE_LIMIT = 1

        for tab in tabs:
            tab.go(*offer_of(tab))

        assert ("too many attempts" in tab.text, tab.can_pay) == (True, True)
        assert statuses(acme) == ["canceled", "open", "open"]

    def test_leaves_the_first_cart_open_if_it_cannot_be_priced(self, acme, assistant):
        tab = assistant.tab(assistant.cart(), signed_in=False)
        Product.objects.filter(merchant=acme.id).update(sku="CUP")

        tab.go(*offer_of(tab))

        assert ('id="notice"' in tab.text, statuses(acme)) == (True, ["open"])


def test_the_assistant_is_not_told_to_buy_moved_items_again(assistant):
    assistant.grant()
    cart = assistant.cart()
    tab = assistant.tab(cart, signed_in=False)

    tab.go(*offer_of(tab))

    for result in (assistant.call("get_checkout", checkout_id=cart), assistant.pay_saved(cart)):
        assert "may have paid for its items in another cart" in str(result)


class TestBuyingMovedItemsAgain:
    def move(self, tab, *, pays=True):
        tab.go(*offer_of(tab))
        tab.submit(email=BOB, **BOBS_HOME)
        assert "Moved to another cart" not in tab.text
        assert not (pays and tab.pay(tab.card(), email=BOB)["error"])

    @pytest.mark.sample("False")
    @pytest.mark.parametrize("pays", [True, False])
    def test_needs_a_confirmation_that_reveals_no_payment(self, acme, assistant, pays):
        assistant.grant()
        self.move(assistant.tab(assistant.cart(), signed_in=False), pays=pays)
        cart = assistant.cart()

        refusal = assistant.pay_saved(cart)

        assert code_of(refusal) == "repeated_purchase"
        assert "may have been paid there: " in str(refusal)
        assert "You have a recent payment" not in str(refusal)
        assert "Moved to another cart" in assistant.tab(cart).text
        assert len(acme.orders()) == 1 + pays
        assert assistant.pay_again(cart)["status"] == "completed"

    @pytest.mark.extended
    def test_ends_the_confirmation_of_an_earlier_order(self, assistant):
        assistant.grant()
        assistant.pay_saved(first := assistant.cart())
        self.move(assistant.tab(assistant.cart(), signed_in=False))

        result = assistant.pay_saved(assistant.cart(), repeat_of=first)

        assert code_of(result) == "repeated_purchase"
        assert ("already ordered" in str(result), "were moved" in str(result)) == (True, True)
        assert "See the earlier purchase" in assistant.tab(assistant.cart()).text

    @pytest.mark.extended
    def test_is_refused_at_an_address_that_was_typed_on_the_page(self, assistant):
        assistant.grant()
        tab = assistant.tab(assistant.cart(), signed_in=False)
        tab.submit(email=EMAIL, **BOBS_HOME)
        self.move(tab)

        cart = assistant.call(
            "get_checkout", checkout_id=assistant.cart(shipping_address=BOBS_HOME)
        )

        assert "were moved" in cart["next_step"]

    @pytest.mark.extended
    def test_is_refused_for_an_api_key_and_that_buyer_only(self, acme, assistant):
        buyer = {"email": EMAIL}

        def complete(**details):
            cart = open_cart(acme, **{"buyer": buyer, "shipping_address": ADDRESS} | details)
            return acme.complete(cart, new_key())

        tab = Tab(acme, open_cart(acme, buyer=buyer, shipping_address=ADDRESS))
        tab.submit(email=EMAIL, **ADDRESS)
        offer = f"{tab.url}/own-cart", "POST", "token=abc"
        tab.go(*offer)

        assert complete().json()["code"] == "repeated_purchase"
        assert complete(buyer={"email": BOB}, shipping_address=BOBS_HOME).status == 200

    def test_is_found_by_street_if_the_new_cart_has_no_email(self, acme, assistant):
        tab = Tab(acme, open_cart(acme, buyer={"email": EMAIL}, shipping_address=ADDRESS))
        tab.submit(email=EMAIL, name="Ada B.")
        tab.go(f"{tab.url}/own-cart", "POST", "token=abc")

        result = acme.complete(open_cart(acme, shipping_address=ADDRESS), new_key())

        assert result.json().get("code") == "repeated_purchase"

    @pytest.mark.extended
    def test_is_free_after_a_day(self, acme, assistant):
        assistant.grant()
        self.move(assistant.tab(assistant.cart(), signed_in=False), pays=False)

        with time_machine.travel(timezone.now() + timedelta(hours=25)):
            cart = CheckoutSession.objects.get(id=open_cart(acme, shipping_address=ADDRESS))
            found = find_repeat(cart, AGENT, actor=assistant.connection.actor, now=timezone.now())

        assert found is None
        assert find_repeat(cart, AGENT, actor=assistant.connection.actor, now=timezone.now())


@pytest.mark.sample("buyer2-False")
@pytest.mark.parametrize("types_email", [True, False])
@pytest.mark.parametrize("buyer", [{"email": EMAIL}, {"name": "Ada Buyer"}, {}])
def test_an_api_keys_cart_moves_only_with_its_own_email(acme, assistant, buyer, types_email):
    tab = Tab(acme, open_cart(acme, buyer=buyer, shipping_address=ADDRESS))
    if types_email:
        tab.submit(email=BOB, **BOBS_HOME)

    tab.go(f"{tab.url}/own-cart", "POST", "token=abc")

    is_moved = "email" in buyer and not types_email
    assert statuses(acme) == (["canceled", "open"] if is_moved else ["open"])
