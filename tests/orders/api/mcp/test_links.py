"""The receipt's link in results, and links that a buyer pastes in place of an id."""

from datetime import timedelta
from urllib.parse import quote

import pytest
from django.test import Client

from idempotency.delivery import deliver_due
from orders.api.mcp import advice
from orders.api.mcp.links import without_link
from orders.models import Connection, Merchant
from tests.orders.mails.conftest import mails as mails
from tests.protocols.guests import Chat, open_to_guests, tab_of
from tests.protocols.models import Model, code_of, suggested_call
from tests.support.buyers.budgets import Assistant, pay_at_stripe, stocked
from tests.support.buyers.buyer import ADDRESS, EMAIL
from tests.support.shops.stores import items

pytestmark = pytest.mark.slow

CART = {"line_items": items(MUG=2), "shipping_address": ADDRESS}
CHECKOUT, ORDER = "cs_" + "a" * 32, "b" * 24
WHOLE_ID = f"{CHECKOUT}_secret_{'c' * 48}"
URL = f"https://shop.example/buyer/{WHOLE_ID}"


@pytest.fixture
def guest(acme):
    open_to_guests(stocked(acme))
    return Chat(acme)


def guests_order(guest):
    cart = guest.call("create_checkout", **CART)
    pay_at_stripe(tab_of(guest.shop, cart), "succeed")
    return guest.call("get_checkout", checkout_id=cart["id"])


@pytest.mark.fast
@pytest.mark.parametrize(
    ("pasted", "read"),
    [
        (URL, WHOLE_ID),
        (URL.replace("/cs_", "/"), WHOLE_ID),
        (f"{URL}/receipt?lang=de#top", WHOLE_ID),
        (f"It is here: <{URL}>.", WHOLE_ID),
        (f"[My order]({URL})".replace("_", r"\_"), WHOLE_ID),
        (f"https://scanner.example/?url={quote(URL, safe='')}&data=1", WHOLE_ID),
        (URL.removeprefix("https://"), WHOLE_ID),
        (f"https://shop.example/buyer/pay/{CHECKOUT}/visit_secret_12", CHECKOUT),
        (f"https://shop.example/account/acme?order={ORDER}", ORDER),
        ("#1043", "#1043"),
    ],
)
def test_reads_a_link_as_mails_and_chats_write_it(pasted, read):
    assert without_link({"order_id": pasted}) == {"order_id": read}


class TestAPastedLink:
    def test_of_a_guests_order_works_in_a_new_chat(self, acme, guest):
        paid = guests_order(guest)

        for chat in (Chat(acme), Assistant.of(acme)):
            for name in (paid["order_url"], paid["receipt_url"], paid["id"], paid["order_id"]):
                order = chat.call("get_order", order_id=name)
                assert order["order_url"] == paid["order_url"]
                assert chat.call("get_checkout", checkout_id=name)["order_id"] == order["order_id"]
        request = guest.call("request_cancellation", order_id=paid["order_url"])["request"]
        assert request["status"] == "pending"

    def test_of_an_unpaid_cart_leads_to_the_cart(self, guest):
        url = guest.call("create_checkout", **CART)["buyer_url"]

        assert suggested_call(guest.call("get_order", order_id=url)).tool == "get_checkout"
        assert guest.call("get_checkout", checkout_id=url)["status"] == "open"

    def test_of_another_callers_order_reveals_nothing_and_leads_to_its_page(self, acme, guest):
        owner = Assistant.of(acme)
        paid = owner.complete(owner.cart(), None)
        others = (URL, "https://shop.example/checkout/order-received/1043/?key=wc_order_1")
        tools = {"get_order": "order_id", "request_cancellation": "order_id"}
        tools |= {"get_checkout": "checkout_id", "cancel_checkout": "checkout_id"}

        for chat in (guest, Assistant.of(acme, "eve@example.com"), Model(acme)):
            for tool, name in tools.items():
                results = [chat.call(tool, **{name: url}) for url in (paid["order_url"], *others)]
                assert {code_of(result) for result in results} == {"not_found"}
                assert results[0]["error"]["message"] == results[1]["error"]["message"]
                [step] = {result["next_step"] for result in results}
                assert advice.OPEN_LINK in step

    @pytest.mark.extended
    def test_leads_a_guest_to_sign_in_and_then_to_the_order(self, acme, guest, mails):
        owner, other = Assistant.of(acme), Assistant.of(acme, name="Other", host="other.example")
        paid = owner.complete(owner.cart(), None)
        named = {"order_id": paid["order_url"]}

        assert suggested_call(guest.call("get_order", **named)).tool == "sign_in"
        assert guest.send("sign_in").status == 401
        assert owner.call("get_order", **named)["order_id"] == paid["order_id"]
        assert f"/account/{acme.id}" in other.call("get_order", **named)["next_step"]
        Connection.objects.filter(id=other.connection.id).update(shares_orders=True)
        shared = other.call("get_order", **named)
        assert (shared["order_id"], "receipt_url" in shared) == (paid["order_id"], False)
        assert other.call("get_order", order_id=shared["order_url"]) == shared

    def test_pays_once_like_its_id(self, acme, guest):
        model = Model(acme)
        cart = model.call("create_checkout", **CART)

        assert model.complete(cart["buyer_url"], "a") == model.complete(cart["id"], "b")
        assert len(acme.provider().payments()) == 1


class TestTheReceipt:
    def test_is_linked_in_every_result_once_money_is_captured(self, acme):
        model, checkout_id = Model(acme), acme.checkout(capture="manual", buyer={"email": EMAIL})
        order_id = model.complete(checkout_id, "k")["order_id"]

        def results():
            return [
                model.complete(checkout_id, "k"),
                model.call("get_checkout", checkout_id=checkout_id),
                model.call("get_order", order_id=order_id),
                model.status("k"),
            ]

        assert "receipt" not in str(results())
        acme.order_action(order_id, "capture")
        [listed] = model.call("list_orders", email=EMAIL)["data"]
        for result in results():
            assert result["receipt_url"] == listed["receipt_url"]
            assert advice.RECEIPT in result["next_step"]
        assert "35.00" in Client().get(listed["receipt_url"]).text

    @pytest.mark.parametrize(
        ("buyer", "sends_receipts", "is_sent"),
        [({"email": EMAIL}, True, True), ({"email": EMAIL}, False, False), ({}, True, False)],
    )
    def test_is_called_emailed_only_once_it_was(self, acme, mails, buyer, sends_receipts, is_sent):
        Merchant.objects.filter(id=acme.id).update(sends_receipts=sends_receipts)
        model = Model(acme)
        paid = model.complete(acme.checkout(buyer=buyer), "k")
        assert advice.NOT_EMAILED in paid["next_step"]

        deliver_due(time_limit=timedelta(minutes=1), for_senders=True)

        step = model.call("get_order", order_id=paid["order_id"])["next_step"]
        assert (advice.EMAILED in step, advice.NOT_EMAILED in step) == (is_sent, not is_sent)
        assert model.complete(paid["checkout_id"], "k") == paid
