"""Create, change, read and cancel sessions."""

from datetime import UTC, datetime, timedelta

import pytest
import time_machine
from django.utils import timezone

from orders.base.geography.addresses import address_lines
from orders.models import AgentSettings, Merchant, Product, Store
from orders.stores.connect import set_store
from tests.orders.api.acp.shops import add_code, add_shipping, charges, error, state, totals
from tests.protocols.acp import ADDRESS, Acp
from tests.support.shops.stores import add_product, change_cart, open_cart, stop_calling

pytestmark = pytest.mark.slow

NO_ADDRESS = "missing", "$.fulfillment_details.address"


def select(option_id, kind="shipping", item_ids=("li_1",)):
    option = {"type": kind, "option_id": option_id, "item_ids": item_ids}
    return {"selected_fulfillment_options": [option]}


def test_discovery_is_public_and_names_no_merchant(client):
    response = client.get("/.well-known/acp.json")

    assert response["Cache-Control"] == "public, max-age=3600"
    assert response.json()["api_base_url"] == "http://testserver/acp"
    assert response.json()["capabilities"].keys() == {"services", "extensions"}


class TestSession:
    def test_is_filled_in_step_by_step_and_paid(self, acp, acme, stripe):
        standard, express = add_shipping(acme)
        add_code(acme)
        AgentSettings.objects.create(
            merchant_id=acme.id,
            links={"terms": "https://acme.example/terms"},
            payment={"stripe": {"account_id": "acct_1"}},
        )
        buyer = {"email": "ada@example.com", "first_name": "Ada", "last_name": "Byron"}
        metadata = {"chat": "c1", "depth": {"n": 2**60}, "merchant_order_id": "1001"}
        details = {"address": ADDRESS | {"company": "Mill Ltd", "country": "us"}}

        created = acp.create(currency="USD", metadata=metadata)
        session_id = created.json()["id"]
        early = acp.complete(session_id)
        abroad = acp.update(
            session_id, fulfillment_details={"address": ADDRESS | {"country": "FR"}}
        )
        addressed = acp.update(session_id, fulfillment_details=details, buyer=buyer)
        unknown = acp.update(session_id, **select("pigeon"))
        acp.update(session_id, **select(express, item_ids=["MUG"]), discounts={"codes": ["ten"]})
        ready = acp.update(session_id, fulfillment_details={"phone_number": "+15035550100"}).json()
        token = stripe.shared_token(acme.account, max_amount=4116)
        paid = acp.complete(session_id, token).json()

        assert state(created) == state(early) == ["not_ready_for_payment", NO_ADDRESS]
        assert state(abroad)[1] == ("region_restricted", NO_ADDRESS[1])
        assert state(addressed) == ["ready_for_payment"]
        assert addressed.json()["selected_fulfillment_options"][0]["option_id"] == standard
        assert state(unknown)[1] == ("invalid", "$.selected_fulfillment_options")
        assert totals(ready) == {
            "items_base_amount": 3000,
            "items_discount": 300,
            "subtotal": 2700,
            "fulfillment": 1200,
            "tax": 216,
            "total": 4116,
        }
        assert totals(ready["line_items"][0])["total"] == 2916
        assert (ready["buyer"], ready["metadata"]) == (buyer, metadata)
        assert ready["fulfillment_details"] == details | {"phone_number": "+15035550100"}
        assert ready["links"] == [{"type": "terms_of_use", "url": "https://acme.example/terms"}]
        assert ready["capabilities"]["payment"]["handlers"][0]["config"]["merchant_id"] == "acct_1"
        assert paid["order"]["permalink_url"] == ready.pop("continue_url")
        assert paid == ready | {"status": "completed", "order": paid["order"]}
        assert paid == acp.get(session_id).json()
        order = acme.order(paid["order"]["id"])
        assert order["buyer"] == {"email": "ada@example.com", "name": "Ada Byron"}
        assert order["shipping_address"]["company"] == "Mill Ltd"
        assert order["shipping_address"]["line2"] == "Mill Ltd"
        assert address_lines(order["shipping_address"]).count("Mill Ltd") == 1
        assert order["shipping_address"]["phone"] == "+15035550100"
        assert order["metadata"] == {"chat": "c1"}

    def test_adds_repeated_items_and_ignores_their_prices(self, acp, acme):
        add_product(acme, "TEA", price=10, stock=None)
        items = [{"id": "MUG", "quantity": 2.0, "unit_amount": 1}, *[{"id": "TEA"}] * 150]

        session = acp.create(line_items=items).json()

        lines = [(line["id"], line["item"], line["quantity"]) for line in session["line_items"]]
        assert lines == [("li_1", {"id": "MUG"}, 2), ("li_2", {"id": "TEA"}, 150)]
        assert totals(session)["total"] == 4500
        unknown = acp.create(line_items=[*items, {"id": "NONE"}])
        assert error(unknown) == (400, "invalid", "$.line_items[151].id")

    @pytest.mark.fast
    def test_has_one_option_where_the_store_has_no_shipping(self, acp):
        session_id = acp.open()
        address = ADDRESS | {"country": "SG", "state": "", "postal_code": "238801"}
        details = {"email": "ada@example.com", "address": address}

        digital = acp.update(session_id, **select("digital", "digital"))
        shipped = acp.update(session_id, fulfillment_details=details, **select("standard"))

        assert state(digital) == state(shipped) == ["ready_for_payment"]
        assert [option["type"] for option in digital.json()["fulfillment_options"]] == ["digital"]
        assert shipped.json()["selected_fulfillment_options"][0]["option_id"] == "standard"
        assert shipped.json()["buyer"] == {"email": "ada@example.com"}

    def test_reports_out_of_stock_at_creation_and_completion(self, acp, acme):
        out_of_stock = ["not_ready_for_payment", ("out_of_stock", "$.line_items[0].quantity")]
        session_id = acp.open()
        Product.objects.filter(merchant=acme.id).update(stock=1)

        assert state(acp.create()) == out_of_stock
        assert state(acp.complete(session_id)) == out_of_stock
        assert state(acp.update(session_id, line_items=[{"id": "MUG"}])) == ["ready_for_payment"]
        assert charges(acme) == 0

    def test_reports_each_discount_code(self, acp, acme):
        add_code(acme)
        add_code(acme, "OLD", expires_at=datetime(2020, 1, 1, tzinfo=UTC))
        add_code(acme, "BIG", minimum_subtotal=9000)

        created = acp.create(coupons=["TEN", "OLD", "BIG", "NONE"])
        cleared = acp.update(created.json()["id"], discounts={"codes": []}).json()

        assert state(created) == [
            "ready_for_payment",
            ("discount_code_expired", "$.discounts.codes[1]"),
            ("discount_code_minimum_not_met", "$.discounts.codes[2]"),
            ("discount_code_invalid", "$.discounts.codes[3]"),
        ]
        discounts = created.json()["discounts"]
        assert [(entry["code"], entry["amount"]) for entry in discounts["applied"]] == [
            ("TEN", 300)
        ]
        assert [entry["code"] for entry in discounts["rejected"]] == ["OLD", "BIG", "NONE"]
        assert (totals(cleared)["total"], cleared["discounts"]["applied"]) == (3000, [])

    def test_warns_that_a_quote_id_has_no_effect(self, acp):
        session_id = acp.open(quote_id="q_1")

        assert state(acp.get(session_id)) == ["ready_for_payment", (None, "$.quote_id")]

    def test_in_a_currency_without_decimals(self, acp, acme):
        Merchant.objects.filter(id=acme.id).update(currency="jpy")

        paid = acp.complete(acp.open(currency="jpy")).json()

        assert (paid["status"], paid["currency"], totals(paid)["total"]) == (
            "completed",
            "jpy",
            3000,
        )
        assert error(acp.create()) == (400, "invalid", "$.currency")

    @pytest.mark.fast
    def test_shows_a_change_made_through_the_native_api(self, acp, acme):
        session_id = acp.open(fulfillment_details={"address": ADDRESS})

        change_cart(acme, session_id, shipping_address={"line1": "1 High St", "country": "GB"})
        session = acp.update(session_id, fulfillment_details={"name": "Ada"}).json()

        assert session["fulfillment_details"]["address"]["line_one"] == "1 High St"

    @pytest.mark.fast
    def test_at_the_merchants_own_prices(self, acp, acme):
        session_id = acme.checkout(discount_amount=100)

        assert error(acp.update(session_id, coupons=[])) == (400, "invalid_request")
        paid = acp.complete(session_id).json()
        assert (paid["status"], totals(paid)["discount"]) == ("completed", 100)

    def test_at_a_woocommerce_store(self, acme, woo):
        woo.add_product("MUG", "15.00", stock=10)
        woo.add_product("PDF", "9.00", virtual=True, downloadable=True)
        woo.add_shipping("Standard", "5.00")
        options, now = woo.credentials(), timezone.now()
        set_store(
            merchant_id=acme.id, kind="woocommerce", options=options, actor="system:t", now=now
        )
        stop_calling(Store.objects.filter(merchant=acme.id))
        acp = Acp(acme)

        buyer = {"email": "ada@example.com", "full_name": "Ada Byron"}
        created = acp.create(buyer=buyer)
        session_id = created.json()["id"]
        addressed = acp.update(session_id, fulfillment_details={"address": ADDRESS}).json()
        acp.update(session_id, **select(addressed["fulfillment_options"][0]["id"]))
        paid = acp.complete(session_id).json()

        assert state(created) == ["not_ready_for_payment", NO_ADDRESS]
        assert (paid["status"], totals(paid)["total"]) == ("completed", 3500)
        download = acp.create(line_items=[{"id": "PDF"}], buyer=buyer)
        assert state(download) == ["ready_for_payment"]


class TestEndedSession:
    def test_cannot_be_changed(self, acp):
        canceled, completed, expired = acp.open(), acp.open(), acp.open()
        first = acp.cancel(canceled, key="cancel")
        acp.complete(completed)

        assert state(first) == ["canceled"]
        assert acp.cancel(canceled, key="cancel").content == first.content
        with time_machine.travel(timezone.now() + timedelta(days=2)):
            assert state(acp.get(expired)) == ["expired"]
            for session_id, code in (
                (canceled, "checkout_canceled"),
                (completed, "checkout_already_completed"),
                (expired, "checkout_expired"),
            ):
                assert error(acp.cancel(session_id)) == (405, code)
                assert error(acp.update(session_id)) == (409, code)
                assert error(acp.complete(session_id)) == (409, code)


class TestAnotherAgent:
    def test_cannot_change_a_session_or_see_its_order(self, acp, acme, rival):
        session_id = acp.open(metadata={"chat": "c1"})
        other = Acp(acme, acme.another_key("agent", "other"))

        assert error(other.update(session_id, coupons=[])) == (404, "not_found")
        session_id = open_cart(acme, role="merchant")
        acp.update(session_id, line_items=[{"id": "MUG"}])
        assert error(other.complete(session_id)) == (403, "forbidden")
        acp.complete(session_id)
        session = other.get(session_id).json()
        assert (session["status"], session.keys() & {"order", "metadata"}) == ("completed", set())
        assert error(Acp(rival).get(session_id)) == (404, "not_found")
