"""A buyer's note goes from the cart to the order, stays text, and is erased with the buyer."""

import csv
import io
from secrets import token_hex

import pytest
from django.core.management import call_command
from django.utils.html import escape

from orders.checkouts.sealed_carts import seal, unseal
from orders.models import CheckoutSession, Connection, Product
from tests.orders.api.buyer.test_own_carts import assistant, guest, offer_of  # noqa: F401
from tests.orders.erasure.scans import erase, everything, places
from tests.orders.revocations.conftest import Backup
from tests.protocols.acp import Acp
from tests.protocols.mcp import Mcp
from tests.support.buyers.buyer import ADDRESS, EMAIL, Tab, add_public_keys
from tests.support.shops.http_store import http_store  # noqa: F401
from tests.support.shops.shop import new_key
from tests.support.shops.stores import add_product, change_cart, create_cart, items, open_cart
from tests.support.shops.users import member_of, staff_of

NOTE = "=1+1 <b>Thistledown</b> 🎁\nLove, Bo"
SHOWN = escape(NOTE).replace("\n", "<br>")
CART = {"buyer": {"email": EMAIL}, "shipping_address": ADDRESS}


@pytest.fixture
def shop(acme):
    add_product(acme)
    add_public_keys(acme)
    return acme


def note_of(cart):
    return CheckoutSession.objects.get(id=cart).note


def test_a_gift_message_reaches_the_packer_and_is_erased(shop):
    mcp, manager = Mcp(shop), member_of(shop, "manager")
    cart = mcp.create(note="Thistledown", idempotency_key=new_key(), **CART)
    mcp.call("update_checkout", checkout_id=cart, note=NOTE, idempotency_key=new_key())
    assert mcp.complete(cart, new_key(), "pm_card_chargeDeclined")["error"]
    assert escape(NOTE) in Tab(shop, cart).response.content.decode()

    order_id = mcp.complete(cart, new_key())["order_id"]

    assert shop.order(order_id)["note"] == mcp.call("get_order", order_id=order_id)["note"] == NOTE
    assert SHOWN in Tab(shop, cart).response.content.decode()
    for path in (f"/orders/{order_id}", f"/orders/{order_id}/packing-slip"):
        assert SHOWN in manager.client.get(path).text
    assert SHOWN in staff_of("support").client.get(f"/admin/purchases/{order_id}/").text
    export = b"".join(manager.client.post("/orders/export").streaming_content).decode("utf-8-sig")
    assert [row["note"] for row in csv.DictReader(io.StringIO(export))] == [f"'{NOTE}"]
    shop.order_action(order_id, "ship", {})
    call_command("deliver_outbox", "--once")
    assert "idempotency_outboxevent.payload" in places(everything(), ["thistledown"])

    erase(shop.id, "--email", EMAIL, "--yes")

    assert places(everything(), ["thistledown"]) == set()
    assert shop.order(order_id)["note"] == "[erased]"


@pytest.mark.slow
class TestChanges:
    def test_it_is_kept_until_it_is_cleared(self, shop):
        cart, mcp = open_cart(shop, note=" a\r\nb\t\x1b\u2028c\n"), Mcp(shop)
        assert change_cart(shop, cart, line_items=items(MUG=3)).json()["note"] == "a\nb  \nc"
        assert mcp.call("update_checkout", checkout_id=cart, note=None, remove=[])["note"]

        assert "note" not in mcp.call("update_checkout", checkout_id=cart, remove=["note"])
        assert change_cart(shop, cart, note="🎁" * 500).json()["note"] == "🎁" * 500
        assert "note" not in change_cart(shop, cart, note=None).json()

    @pytest.mark.parametrize("note", ["x" * 501, 5, ["x"]])
    def test_it_is_a_short_text(self, shop, note):
        assert list(create_cart(shop, note=note).json()["errors"]) == ["note"]

    def test_it_alone_keeps_the_price_and_the_version_that_an_approval_names(self, shop):
        before = create_cart(shop).json()
        Product.objects.filter(merchant=shop.id).update(unit_amount=1)

        assert change_cart(shop, before["id"], note=NOTE).json() == before | {"note": NOTE}

    def test_an_agent_that_changes_it_takes_over_the_merchants_cart(self, shop):
        cart = open_cart(shop, role="merchant")

        assert change_cart(shop, cart, note=NOTE).json()["version"] == 2

        assert CheckoutSession.objects.get(id=cart).belongs_to_other_agent("agent:other")

    def test_it_is_hidden_in_an_order_that_another_person_placed(self, acme, assistant):  # noqa: F811
        order_id = acme.bought(note=NOTE, buyer={"email": EMAIL})
        Connection.objects.filter(id=assistant.connection.id).update(shares_orders=True)

        order = assistant.call("get_order", order_id=order_id)

        assert (order["shared"], "note" in order) == (True, False)

    def test_another_note_is_still_a_repeat(self, shop):
        first, second = (open_cart(shop, note=note, **CART) for note in ("For Al", "For Bo"))
        assert shop.complete(first, new_key()).status == 200

        assert shop.complete(second, new_key()).json()["code"] == "repeated_purchase"

    def test_only_the_merchant_changes_it_at_the_merchants_prices(self, shop):
        cart = shop.checkout(note="First")
        assert change_cart(shop, cart, note="Agent").status == 400
        assert change_cart(shop, cart, role="merchant", note="x", locale="de").status == 400
        tab = Tab(shop, cart, "merchant:default")
        assert ("First" in tab.submit(note="Page"), "<textarea" in tab.text) == (True, False)

        assert change_cart(shop, cart, role="merchant", note=NOTE).status == 200

        assert shop.complete(cart, new_key()).json()["note"] == NOTE
        assert change_cart(shop, cart, role="merchant", note="Late").status == 409

    def test_acp_sets_it_at_any_step_and_reports_one_that_is_too_long(self, shop):
        acp = Acp(shop)
        session = acp.create(order_notes="First").json()
        assert (session["messages"], note_of(session["id"])) == ([], "First")
        [message] = acp.update(session["id"], order_notes="x" * 501).json()["messages"]
        assert (message["param"], note_of(session["id"])) == ("$.order_notes", "First")

        paid = acp.complete(session["id"], order_notes=NOTE).json()

        assert (paid["messages"], shop.order(paid["order"]["id"])["note"]) == ([], NOTE)


@pytest.mark.slow
class TestCopies:
    @pytest.mark.extended
    def test_it_moves_with_the_items_to_a_guest_cart(self, acme, assistant):  # noqa: F811
        cart = assistant.cart(note="First")
        tab = Tab(acme, cart, assistant.connection.actor)
        tab.submit(note=NOTE)

        assert NOTE in tab.go(*offer_of(tab))
        assert note_of(cart) == ""

    @pytest.mark.extended("True")
    @pytest.mark.parametrize("is_in_backup", [True, False])
    def test_it_returns_after_a_restore(self, shop, is_in_backup):
        backup = Backup()
        cart = open_cart(shop, note="First", **CART)
        backup = Backup() if is_in_backup else backup
        change_cart(shop, cart, note=NOTE)
        order_id = shop.complete(cart, new_key()).json()["order_id"]

        backup.recover()

        assert shop.order(order_id)["note"] == NOTE

    def test_it_does_not_crowd_the_prices_out_of_a_sealed_cart(self, shop):
        checkout = CheckoutSession.objects.get(id=open_cart(shop))
        room, checkout.note = len(seal(checkout, {}, max_length=10_000)) + 50, token_hex(250)

        assert "line_items" in unseal(seal(checkout, {}, max_length=room), checkout.id)

    def test_an_http_store_gets_it(self, acme, http_store):  # noqa: F811
        http_store.connect(acme)
        acme.bought(note=NOTE)

        call_command("sync_stores", acme.id)

        [request] = http_store.received("order.create")
        assert request["order"]["note"] == NOTE
