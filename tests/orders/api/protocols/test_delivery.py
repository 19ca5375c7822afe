"""Estimates, pickup and downloads through UCP, ACP, MCP and the buyer's page."""

import pytest

from orders.models import ShippingOption, TaxRate
from tests.orders.api.acp.shops import state, totals
from tests.protocols import acp as acp_client
from tests.protocols.acp import Acp
from tests.protocols.ucp import ADDRESS, Ucp, cart, stock_shop
from tests.support.buyers import buyer
from tests.support.buyers.buyer import EMAIL, Tab, add_public_keys
from tests.support.shops.stores import add_download, add_pickup, items, open_cart

pytestmark = pytest.mark.slow

METHOD = "$.fulfillment.methods[0]"
DOCK = {"line1": "2 Dock Road", "state": "MA", "country": "US"}
DETAILS = "$.fulfillment_details.address"


@pytest.fixture
def shop(acme):
    acme.options = stock_shop(acme) | {"Workshop": add_pickup(acme, address=DOCK)}
    add_download(acme)
    add_public_keys(acme)
    return acme


def problems(document):
    return [(message["code"], message["path"]) for message in document["messages"]]


def method(document):
    return document["fulfillment"]["methods"][0]


class TestUcp:
    @pytest.mark.extended
    def test_estimates_tax_and_shipping_without_a_street(self, shop):
        ucp = Ucp.of(shop)

        created = ucp.create(cart(address=ADDRESS | {"street_address": ""})).json()

        assert totals(created) == {"subtotal": 3000, "fulfillment": 500, "tax": 240, "total": 3740}
        assert "`street_address`" in created["messages"][0]["content"]
        assert ucp.complete(created["id"]).json()["status"] == "incomplete"
        wrong = ucp.update(created["id"], cart(address=ADDRESS | {"address_region": "CY"})).json()
        path = f"{METHOD}.destinations[0].address_region"
        assert problems(wrong) == [("address_undeliverable", path)]

    def test_ignores_a_region_where_the_catalogue_needs_no_address(self, acme):
        stock_shop(acme, ships=False)

        created = Ucp.of(acme).create(cart(address={"address_country": "US"})).json()

        assert created["status"] == "ready_for_complete"
        path = f"{METHOD}.destinations[0].street_address"
        assert problems(created) == [("address_not_saved", path)]

    def test_collects_only_from_a_location_that_the_platform_selects(self, shop):
        ucp, workshop = Ucp.of(shop), shop.options["Workshop"]
        created = ucp.create(cart(address=ADDRESS)).json()
        group, available = method(created)["groups"][0], created["fulfillment"]["available_methods"]
        assert [option["title"] for option in group["options"]] == ["Standard", "Express"]
        assert [entry["type"] for entry in available] == ["shipping", "pickup"]

        def update(**fields):
            return ucp.update(created["id"], cart() | {"fulfillment": {"methods": [fields]}}).json()

        unselected = update(type="pickup")
        assert problems(unselected) == [("missing", f"{METHOD}.selected_destination_id")]
        assert [location["id"] for location in method(unselected)["destinations"]] == [workshop]
        assert ucp.complete(created["id"]).json()["status"] == "incomplete"
        groups = method(update(selected_destination_id=workshop))["groups"]
        assert totals(update(type="shipping", groups=groups))["fulfillment"] == 500
        update(type="pickup", selected_destination_id=workshop)
        order = ucp.order(ucp.complete(created["id"]).json()["order"]["id"]).json()
        assert totals(order)["total"] == 3240
        assert order["fulfillment"]["expectations"][0]["method_type"] == "pickup"

    def test_reports_that_the_store_has_no_pickup(self, acme):
        stock_shop(acme, ships=False)

        created = Ucp.of(acme).create(cart() | {"fulfillment": {"methods": [{"type": "pickup"}]}})

        assert problems(created.json()) == [("invalid", f"{METHOD}.type")]

    def test_sells_a_download_for_an_email_and_a_region(self, shop):
        ucp, body = Ucp.of(shop), cart(address={"address_country": "US"}, EBOOK=1)
        created = ucp.create(body).json()
        assert problems(created) == [("missing", "$.buyer.email")]

        ucp.update(created["id"], body | {"buyer": {"email": EMAIL}})

        order = ucp.order(ucp.complete(created["id"]).json()["order"]["id"]).json()
        assert totals(order)["total"] == 1080
        assert order["fulfillment"]["expectations"][0]["method_type"] == "digital"


class TestAcp:
    def test_names_its_own_field(self, shop):
        address = acp_client.ADDRESS | {"line_one": ""}

        created = Acp(shop).create(fulfillment_details={"address": address})

        assert state(created) == ["not_ready_for_payment", ("missing", f"{DETAILS}.line_one")]
        assert totals(created.json())["total"] == 3740

    def test_offers_pickup_without_selecting_it(self, shop):
        acp, workshop = Acp(shop), shop.options["Workshop"]
        abroad = acp_client.ADDRESS | {"country": "FR", "postal_code": "75001"}

        created = acp.create(fulfillment_details={"address": abroad}).json()

        [option] = created["fulfillment_options"]
        assert (option["type"], option["location"]["name"]) == ("pickup", "Workshop")
        assert "selected_fulfillment_options" not in created
        choice = [{"type": "pickup", "option_id": workshop, "item_ids": ["li_1"]}]
        acp.update(created["id"], selected_fulfillment_options=choice)
        completed = acp.complete(created["id"]).json()
        assert completed["status"] == "completed"
        assert completed["selected_fulfillment_options"] == choice

    def test_shows_a_download_as_digital_even_with_an_address(self, shop):
        acp, details = Acp(shop), {"address": acp_client.ADDRESS}

        created = acp.create(line_items=[{"id": "EBOOK"}], fulfillment_details=details)

        assert state(created) == ["not_ready_for_payment", ("missing", "$.buyer.email")]
        assert [option["type"] for option in created.json()["fulfillment_options"]] == ["digital"]
        assert state(acp.complete(created.json()["id"], buyer={"email": EMAIL})) == ["completed"]


class TestBuyersPage:
    @pytest.mark.extended
    def test_asks_only_for_the_email_of_an_untaxed_download(self, shop):
        TaxRate.objects.filter(merchant=shop.id).delete()
        tab = Tab(shop, open_cart(shop, items(EBOOK=1)))

        assert "Order confirmed" in tab.go(tab.pay(tab.card())["url"])
        assert shop.orders()[0]["buyer"] == {"email": EMAIL}

    @pytest.mark.extended
    def test_needs_no_street_for_a_taxed_download(self, shop):
        tab = Tab(shop, open_cart(shop, items(EBOOK=1)))

        assert "Pay 10.80 USD" in tab.submit(email=EMAIL, name="Ada", country="US", line1="")
        assert "Ship to" not in tab.go(tab.pay(tab.card())["url"])

    def test_explains_an_agents_address_and_shows_the_corrected_one(self, shop):
        tab = Tab(shop, open_cart(shop, shipping_address={"line1": "1 Main St", "country": "US"}))
        assert "Add the city, state and postal code" in tab.text
        wrong = buyer.ADDRESS | {"postal_code": "2134"}
        assert "Check your postal code" in tab.submit(email=EMAIL, **wrong)

        tab.submit(email=EMAIL, **buyer.ADDRESS)

        assert "Boston, MA 02134<br>United States" in tab.go(tab.pay(tab.card())["url"])

    def test_keeps_the_pickup_while_it_asks_for_the_state(self, shop):
        TaxRate.objects.filter(merchant=shop.id).delete()
        ShippingOption.objects.filter(id=shop.options["Express"]).update(states=["NY"])
        tab = Tab(shop, open_cart(shop, shipping_option=add_pickup(shop)))
        details = {"email": EMAIL, "name": "Ada", "country": "US", "line1": ""}

        assert "Add the street address" not in tab.submit(**details)
        assert "Pay 30.00 USD" in tab.submit(**details, state="NY")

    @pytest.mark.extended
    def test_offers_pickup_where_nothing_is_shipped(self, shop):
        tab = Tab(shop, open_cart(shop))
        tab.submit(email=EMAIL, name="Ada", country="SG", line1="1 Quay", postal_code="238801")
        assert "Workshop" in tab.text
        assert not tab.can_pay
        assert 'aria-pressed="true"' not in tab.text
        assert "shipping_options" not in tab.text

        tab.submit(shipping_option=shop.options["Workshop"])

        assert "<dt>Pickup</dt><dd>Workshop<br>2 Dock" in tab.go(tab.pay(tab.card())["url"])
