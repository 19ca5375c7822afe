"""Delivery addresses of a connected assistant's orders. The shop has no shipping or tax rates."""

import re
from functools import partial

import pytest
from django.db import transaction
from django.utils import timezone

from orders.buyers.connections import disconnect
from orders.core.buyers.address_books import approve_paid_address
from orders.erasure.erase_buyer import erase_buyer
from orders.erasure.selection import Selection
from orders.models import AddressBook, CheckoutSession, Order, Product, ShippingOption
from tests.orders.api.buyer.account.test_overview import account_of, double_click
from tests.protocols.guests import Chat, open_to_guests
from tests.protocols.models import code_of
from tests.support.buyers.address_books import upgrade_books
from tests.support.buyers.budgets import PAY_ON_PAGE, Assistant, _come_back, pay_at_stripe, stocked
from tests.support.buyers.buyer import ADDRESS, EMAIL, Tab
from tests.support.buyers.buyer_accounts import a_buyer
from tests.support.database.threads import at_once
from tests.support.shops.shop import new_key, open_shop
from tests.support.shops.stores import change_cart, items, open_cart

pytestmark = pytest.mark.slow

MOTHER = ADDRESS | {"name": "Anne Buyer", "line1": "2 Side Street"}
CORRECTED = ADDRESS | {"line1": "11 Main Street"}
NAMELESS = {name: value for name, value in ADDRESS.items() if name != "name"}
ASK = "Ask the buyer"


@pytest.fixture
def assistant(acme):
    return Assistant.of(stocked(acme))


def buyer_orders(assistant, address, mugs=1, **fields):
    cart = assistant.cart(mugs, shipping_address=address)
    assert not assistant.buyer_pays(cart, **fields)["error"]
    return Order.objects.get(checkout=cart).id


def more(assistant, mugs=3, **arguments):
    return assistant.call("create_checkout", line_items=items(MUG=mugs), **arguments)


def default_of(assistant):
    return more(assistant)["shipping_address"]


def is_approved(assistant, address):
    return '{"handler": "saved"}' in more(assistant, 5, shipping_address=address)["next_step"]


def correct(shop, order_id, address):
    assert shop.order_action(order_id, "shipping", {"shipping_address": address}).status == 200


class TestTheDefault:
    @pytest.mark.fast
    def test_stays_after_a_gift(self, assistant):
        buyer_orders(assistant, ADDRESS, budget="100", default_address=True)
        buyer_orders(assistant, MOTHER, default_address=False)

        assert assistant.pay_again(more(assistant)["id"])["order"]["shipping_address"] == ADDRESS

    @pytest.mark.extended
    @pytest.mark.parametrize("handler", PAY_ON_PAGE)
    def test_is_set_by_a_first_order_only_if_the_buyer_opts_in(self, stripe, handler):
        assistant = Assistant.of(stocked(open_shop("acme", handlers=(handler,))))
        buyer_orders(assistant, MOTHER, default_address=False)
        assert default_of(assistant) is None

        buyer_orders(assistant, ADDRESS, default_address=True)

        assert default_of(assistant) == ADDRESS

    def test_keeps_its_recipient_after_a_gift_to_the_same_house(self, assistant):
        assistant.grant()
        buyer_orders(assistant, ADDRESS | {"name": "A Lodger"}, 2)

        assert default_of(assistant) == ADDRESS

    def test_is_asked_for_among_several_and_chosen_on_the_account_page(self, assistant):
        assistant.grant()
        buyer_orders(assistant, MOTHER)

        cart = more(assistant)
        rejected = assistant.pay_saved(cart["id"])

        assert (cart["shipping_address"], code_of(rejected)) == (None, "buyer_required")
        assert ASK in cart["next_step"]
        assert ASK in rejected["next_step"]
        double_click(account_of(assistant), "Make default")
        assert default_of(assistant) == ADDRESS

    @pytest.mark.extended
    def test_needs_a_session_and_a_successful_payment(self, assistant):
        assistant.grant()
        cart = assistant.cart(shipping_address=MOTHER)

        assert assistant.buyer_pays(cart, "decline", default_address=True)["error"]
        assert not assistant.buyer_pays(cart, signed_in=False, default_address=True)["error"]

        assert (default_of(assistant), is_approved(assistant, MOTHER)) == (ADDRESS, False)

    def test_cannot_be_chosen_by_an_assistant_that_hands_over_paypals_link(self, stripe):
        assistant = Assistant.of(stocked(open_shop("acme", handlers=("paypal",))))
        assistant.grant()
        cart = assistant.cart(shipping_address=MOTHER)
        url = assistant.tab(cart, signed_in=False).pay(default_address=True)["url"]

        assert not _come_back(assistant.tab(cart), url, choice="complete")["error"]

        assert (default_of(assistant), is_approved(assistant, MOTHER)) == (ADDRESS, False)


class TestTheAddresses:
    @pytest.mark.extended
    def test_a_removed_one_returns_only_when_the_buyer_pays_again(self, assistant):
        assistant.grant()
        earlier = more(assistant)["id"]

        assert "Main Street" not in double_click(account_of(assistant), "Remove address")

        assert default_of(assistant) is None
        assert code_of(assistant.pay_saved(earlier)) == "buyer_required"
        buyer_orders(assistant, ADDRESS, 2)
        assert is_approved(assistant, ADDRESS)

    @pytest.mark.extended
    def test_outlast_a_connection_but_are_hidden_from_an_unused_one(self, acme, assistant):
        buyer_orders(assistant, ADDRESS, default_address=True)
        disconnect(assistant.connection.id, actor="system:test", now=timezone.now())
        again = Assistant.of(acme)
        cart = more(again)

        assert "Main Street" not in f"{cart} {again.tab(cart['id'], signed_in=False).text}"
        assert "Main Street" in again.tab(cart["id"]).text
        buyer_orders(again, MOTHER, budget="100")
        assert (default_of(again), is_approved(again, ADDRESS)) == (ADDRESS, True)

    @pytest.mark.extended
    def test_include_a_guests_cart_that_the_buyer_paid_signed_in(self, acme, assistant):
        assistant.grant()
        open_to_guests(acme)
        cart = more(Chat(acme), 2, shipping_address=MOTHER)
        row = CheckoutSession.objects.get(id=cart["id"].partition("_secret_")[0])

        pay_at_stripe(Tab(acme, row.id, row.pricing["agent"], buyer=a_buyer(acme)), "succeed")

        assert is_approved(assistant, MOTHER)
        correct(acme, row.orders.get().id, CORRECTED)
        assert not is_approved(assistant, MOTHER)

    def test_exclude_one_that_changed_after_its_payment(self, assistant):
        charge = assistant.grant().charges().get()
        charge.purchase.shipping_address = MOTHER
        charge.purchase.version += 1

        with transaction.atomic():
            approve_paid_address(charge)

        assert not is_approved(assistant, MOTHER)

    def test_concurrent_payments_each_add_theirs(self, assistant):
        at_once(
            *(partial(buyer_orders, assistant, address) for address in (ADDRESS, MOTHER, CORRECTED))
        )

        assert account_of(assistant).response.text.count(">Remove address<") == 3

    @pytest.mark.fast
    def test_another_buyer_cannot_change_them(self, acme, assistant):
        assistant.grant()
        other = Assistant.of(acme, "eve@example.com")
        buyer_orders(other, MOTHER, default_address=False)
        address_id = re.search(r'"address" value="(\w+)', account_of(assistant).response.text)[1]

        account_of(other).submit("Remove address", address=address_id)
        assert "no longer" in account_of(other).submit("Make default", address=address_id)

        assert (default_of(assistant), default_of(other)) == (ADDRESS, None)


class TestACorrection:
    @pytest.mark.sample("buyer")
    @pytest.mark.parametrize("payer", [pytest.param("buyer", marks=pytest.mark.fast), "budget"])
    def test_revokes_the_mistyped_address(self, acme, assistant, payer):
        order_id = buyer_orders(assistant, ADDRESS, budget="200")
        if payer == "budget":
            order_id = assistant.pay_again(assistant.cart(2))["order_id"]

        correct(acme, order_id, CORRECTED)

        assert default_of(assistant) is None
        assert code_of(assistant.pay_again(assistant.cart(3))) == "buyer_required"
        assert not is_approved(assistant, CORRECTED)

    def test_of_the_recipient_keeps_the_default(self, acme, assistant):
        correct(acme, buyer_orders(assistant, ADDRESS | {"name": "Ada Buyre"}), ADDRESS)

        assert default_of(assistant) == ADDRESS


class TestAParcel:
    @pytest.mark.fast
    def test_needs_a_recipient_and_an_address_for_a_budget(self, assistant):
        assistant.grant()
        cart = assistant.cart(shipping_address=NAMELESS)
        assert code_of(assistant.pay_saved(cart)) == "buyer_required"

        assistant.call("update_checkout", checkout_id=cart, remove=["shipping_address"])

        assert code_of(assistant.pay_saved(cart)) == "buyer_required"

    @pytest.mark.sample("None")
    @pytest.mark.parametrize("address", [pytest.param(None, marks=pytest.mark.fast), NAMELESS])
    def test_needs_a_recipient_and_an_address_on_the_page_but_not_with_a_token(self, acme, address):
        cart = open_cart(stocked(acme), shipping_address=ADDRESS)
        tab = Tab(acme, cart)
        change_cart(acme, cart, shipping_address=address)

        tab.go(tab.pay(tab.card(), version=2)["url"])

        assert (acme.orders(), tab.can_pay, "Full name" in tab.text) == ([], False, True)
        assert acme.complete(cart, new_key()).json()["order_id"]

    @pytest.mark.sample("download")
    @pytest.mark.parametrize("kind", ["download", "pickup"])
    def test_is_not_a_download_or_a_pickup(self, acme, assistant, kind):
        buyer_orders(assistant, MOTHER, budget="100", default_address=False)
        choice = {}
        if kind == "download":
            Product.objects.filter(merchant=acme.id).update(requires_shipping=False)
        else:
            option = {"name": "Workshop", "amount": 0, "countries": ["US"], "pickup": True}
            choice["shipping_option"] = ShippingOption.objects.create(
                merchant_id=acme.id, **option
            ).id

        cart = more(assistant, **choice)

        assert ASK not in cart["next_step"]
        assert assistant.tab(cart["id"]).can_pay
        assert assistant.pay_again(cart["id"])["order"]["shipping_address"] is None


@pytest.mark.sample("history2-None-approved2")
@pytest.mark.parametrize(
    ("history", "default", "approved"),
    [
        ((), ADDRESS, [ADDRESS]),
        (("gift",), None, [ADDRESS, MOTHER]),
        (("correction", "gift"), None, [MOTHER]),
    ],
)
def test_an_upgraded_account_gets_its_addresses_from_its_orders(
    acme, assistant, history, default, approved
):
    order_id = buyer_orders(assistant, ADDRESS, budget="100")
    if "correction" in history:
        correct(acme, order_id, CORRECTED)
    if "gift" in history:
        buyer_orders(assistant, MOTHER)
    earlier = assistant.cart(4)

    upgrade_books(acme)

    advice = assistant.call("get_checkout", checkout_id=earlier)["next_step"]
    assert ('{"handler": "saved"}' in advice) is (ADDRESS in approved)
    assert default_of(assistant) == default
    assert [address for address in (ADDRESS, MOTHER) if is_approved(assistant, address)] == approved


@pytest.mark.sample("address1-None")
@pytest.mark.parametrize(("address", "default"), [(ADDRESS, ADDRESS), (MOTHER, None)])
def test_an_upgraded_accounts_only_address_is_no_default_if_it_was_for_a_gift(
    acme, assistant, address, default
):
    cart = assistant.cart(shipping_address=address, buyer={"name": "ada"})
    assert not assistant.buyer_pays(cart, budget="100")["error"]

    upgrade_books(acme)

    assert default_of(assistant) == default


def test_an_erasure_removes_an_orders_address_or_all_of_an_account(acme, assistant):
    assistant.grant()
    anne = {"email": "anne@example.com"}
    assert not assistant.buyer_pays(assistant.cart(shipping_address=MOTHER, buyer=anne), **anne)[
        "error"
    ]
    erase = partial(erase_buyer, force=True, actor="system:test", now=timezone.now())
    books = AddressBook.objects.filter(buyer__merchant=acme.id)

    erase(Selection(merchant_id=acme.id, email="anne@example.com"))
    assert [entry["address"] for entry in books.get().entries.values()] == [ADDRESS]

    erase(Selection(merchant_id=acme.id, email=EMAIL))
    assert books.values_list("entries", "removed", "default_id").get() == ({}, {}, "")
