"""A pickup is taxed at its own address, and needs none from the buyer."""

import pytest

from orders.accounting.taxed_country import taxed_country
from orders.models import CheckoutSession, Merchant, ShippingOption, TaxRate
from orders.stores.catalogue.tax_warnings import tax_warnings
from tests.orders.api.acp.shops import totals
from tests.orders.pages.store.rows import BASE, form_of, submit
from tests.orders.ui.spending.pages import text
from tests.protocols import ucp
from tests.protocols.acp import Acp
from tests.protocols.mcp import Mcp
from tests.support.buyers.buyer import EMAIL, Tab, add_public_keys
from tests.support.shops.shop import new_key
from tests.support.shops.stores import add_download, add_pickup, add_product, create_cart, items
from tests.support.shops.users import member_of

pytestmark = pytest.mark.slow

BONN = {"line1": "Markt 2", "city": "Bonn", "postal_code": "53111", "country": "DE"}
BASEL = {"line1": "Freie Strasse 1", "city": "Basel", "postal_code": "4001", "country": "CH"}
MUG = items(MUG=1)


def save_option(shop, option_id="", **body):
    path = f"/merchants/{shop.id}/shipping-options/{option_id}"
    return shop.call("POST", path, body, role="merchant")


def add_rate(shop, region, percentage):
    place = {"country": region[:2], "state": region[3:]}
    TaxRate.objects.create(
        merchant_id=shop.id, **place, percentage=percentage, included_in_prices=True
    )


def country_of(cart, order_address=None):
    return taxed_country(CheckoutSession.objects.get(id=cart["id"]), order_address)


@pytest.fixture
def shop(acme, stripe):
    """Sells a mug for 119.00 including VAT, by post in Germany or from a counter in Bonn."""
    add_product(acme, price=11_900)
    add_rate(acme, "AT", 20)
    add_rate(acme, "DE", 19)
    acme.post_id = save_option(acme, name="Post", amount=500, countries=["DE"]).json()["id"]
    counter = {"name": "Counter", "amount": 0, "countries": ["DE"], "pickup": True}
    acme.counter = save_option(acme, **counter, address=BONN).json()["id"]
    return acme


class TestCheckout:
    @pytest.mark.sample("{'country': 'US'}")
    @pytest.mark.parametrize(
        "address", [BASEL, None, {"country": "AT"}, {"country": "US"}], ids=str
    )
    def test_is_taxed_in_bonn_wherever_the_buyer_lives(self, shop, address):
        cart = create_cart(shop, MUG, shipping_option=shop.counter, shipping_address=address).json()

        assert (cart["tax_amount"], cart["messages"]) == (1900, [])
        assert shop.complete(cart["id"], new_key()).json()["amount_total"] == 11_900
        assert country_of(cart, address) == "DE"

    def test_offers_the_pickup_where_the_shop_does_not_deliver(self, shop):
        cart = create_cart(shop, MUG, shipping_address=BASEL).json()

        [option] = cart["shipping_options"]
        assert (option["address"], option["description"]) == (BONN, "Markt 2, 53111 Bonn")
        assert cart["shipping_option"] is None
        assert "choose a pickup" in cart["messages"][0]["message"]

    def test_still_lists_the_deliveries_to_the_buyer(self, shop):
        cart = create_cart(shop, MUG, shipping_option=shop.counter, shipping_address=BONN).json()

        assert [option["name"] for option in cart["shipping_options"]] == ["Post", "Counter"]

    @pytest.mark.parametrize(
        ("place", "tax"),
        [
            ({"country": "US", "state": "New York"}, 1082),
            ({"country": "MC"}, 1983),
            ({"country": "ES", "postal_code": "35002"}, 0),
            ({"country": "DE", "postal_code": "27498"}, 0),
        ],
    )
    def test_finds_the_rate_of_the_pickups_region(self, shop, place, tax):
        for region, percentage in (("US-NY", 10), ("FR", 20), ("ES", 21)):
            add_rate(shop, region, percentage)
        save_option(shop, shop.counter, address={"line1": "1 Quay"} | place)

        cart = create_cart(shop, MUG, shipping_option=shop.counter, shipping_address=BONN).json()

        assert (cart["tax_amount"], cart["messages"]) == (tax, [])

    def test_taxes_a_download_alone_at_the_buyers_address(self, shop):
        add_download(shop)
        choices = {"shipping_option": shop.counter, "shipping_address": BASEL}

        cart = create_cart(shop, items(EBOOK=1), **choices).json()

        assert (cart["tax_amount"], country_of(cart)) == (0, "CH")

    @pytest.mark.fast
    @pytest.mark.parametrize("address", [BASEL, BONN, None], ids=["abroad", "home", "none"])
    def test_does_not_offer_a_pickup_without_an_address(self, shop, address):
        ShippingOption.objects.filter(id=shop.counter).update(address=None, countries=[])

        cart = create_cart(shop, MUG, shipping_option=shop.counter, shipping_address=address).json()

        assert "Counter" not in [option["name"] for option in cart["shipping_options"]]
        assert shop.complete(cart["id"], new_key()).status != 200
        assert not shop.provider().payments()


class TestTaxedCountry:
    def test_stays_when_the_pickup_moves(self, shop):
        cart = create_cart(shop, MUG, shipping_option=shop.counter).json()
        shop.complete(cart["id"], new_key())

        save_option(shop, shop.counter, address=BASEL)

        assert country_of(cart) == "DE"

    def test_of_a_parcel_ignores_the_pickups_on_offer(self, shop):
        save_option(shop, shop.counter, address=BASEL)

        assert country_of(create_cart(shop, MUG, shipping_address=BONN).json(), BASEL) == "DE"

    @pytest.mark.parametrize(("address", "country"), [(BASEL, "CH"), (None, "")])
    def test_falls_back_to_the_order(self, address, country):
        assert taxed_country(CheckoutSession(), address) == country


class TestWithoutTheBuyersAddress:
    def test_mcp(self, shop):
        mcp = Mcp(shop)

        cart = mcp.call("create_checkout", line_items=MUG, shipping_option=shop.counter)

        assert cart["tax_amount"] == 1900
        assert mcp.complete(cart["checkout_id"], new_key())["status"] == "completed"

    def test_acp(self, shop):
        acp = Acp(shop)
        created = acp.create(line_items=[{"id": "MUG"}]).json()
        choice = [{"type": "pickup", "option_id": shop.counter, "item_ids": ["li_1"]}]

        acp.update(created["id"], selected_fulfillment_options=choice)
        completed = acp.complete(created["id"]).json()

        assert (completed["status"], totals(completed)["tax"]) == ("completed", 1900)
        assert created["fulfillment_options"][0]["location"]["address"] == {
            "name": "",
            "line_one": "Markt 2",
            "city": "Bonn",
            "state": "",
            "postal_code": "53111",
            "country": "DE",
        }

    def test_ucp(self, shop):
        client, method = ucp.Ucp.of(shop), {"type": "pickup"}
        method["selected_destination_id"] = shop.counter

        created = client.create(ucp.cart(MUG=1) | {"fulfillment": {"methods": [method]}}).json()

        [location] = created["fulfillment"]["methods"][0]["destinations"]
        assert location["address"]["address_locality"] == "Bonn"
        order = client.order(client.complete(created["id"]).json()["order"]["id"]).json()
        assert totals(order)["tax"] == 1900

    @pytest.mark.extended
    def test_payment_page(self, shop):
        add_public_keys(shop)
        tab = Tab(shop, create_cart(shop, MUG, buyer={"email": EMAIL}).json()["id"])

        page = tab.submit(shipping_option=shop.counter, name="Ada Buyer")

        assert "19.00" in text(page).replace("119.00", "")
        assert "Counter<br>Markt 2, 53111 Bonn" in tab.go(tab.pay(tab.card())["url"])


class TestShippingOption:
    def test_returns_and_removes_its_address(self, shop):
        assert save_option(shop, shop.counter, name="Desk").json()["address"] == BONN
        assert save_option(shop, shop.counter, address=None, pickup=False).json()["address"] is None

    def test_needs_an_address_if_the_shop_charges_tax(self, shop):
        for response in (
            save_option(shop, name="Depot", amount=0, pickup=True),
            save_option(shop, shop.post_id, pickup=True),
            save_option(shop, shop.counter, address=None),
        ):
            assert (response.status, list(response.json()["errors"])) == (400, ["address"])

        TaxRate.objects.filter(merchant=shop.id).delete()
        assert save_option(shop, shop.counter, address=None).json()["address"] is None

    def test_that_becomes_a_delivery_is_taxed_at_the_buyers_address(self, shop):
        save_option(shop, shop.counter, pickup=False, countries=[], address=BONN)

        cart = create_cart(shop, MUG, shipping_option=shop.counter, shipping_address=BASEL).json()

        assert (cart["tax_amount"], country_of(cart)) == (0, "CH")

    @pytest.mark.parametrize(
        "change",
        [
            {"postal_code": "531"},
            {"country": "XX"},
            {"country": "US", "postal_code": "10001"},
            {"country": "US", "postal_code": "10001", "state": "CA"},
        ],
    )
    def test_rejects_an_address_without_a_clear_region(self, shop, change):
        response = save_option(shop, shop.counter, address=BONN | change)

        assert (response.status, list(response.json()["errors"])) == (400, ["address"])

    def test_rejects_an_address_for_a_delivery(self, shop):
        assert save_option(shop, shop.post_id, address=BONN).status == 400
        assert save_option(shop, name="Van", amount=0, address=BONN).status == 400

    def test_warns_of_a_pickup_without_an_address_or_a_rate(self, shop):
        merchant = Merchant.objects.get(id=shop.id)
        assert tax_warnings(merchant) == []

        add_pickup(shop)
        save_option(shop, shop.counter, address=BASEL)

        first, second = tax_warnings(merchant)
        assert "no tax rate for the address of “Counter”" in first
        assert "Add the address of “Workshop”" in second


class TestForm:
    @pytest.fixture
    def manager(self, shop):
        return member_of(shop, "manager")

    def address(self, name):
        return ShippingOption.objects.filter(name=name).latest("id").address

    @pytest.mark.extended
    def test_creates_a_pickup(self, manager):
        fields = BONN | {"country": "Germany", "pickup": "on"}

        page = submit(manager, f"{BASE}/shipping-options/new", name="Depot", amount="0", **fields)

        assert self.address("Depot") == BONN
        assert "Depot Pickup Markt 2, Bonn, DE" in text(page.text)

    def test_changes_one_field_and_keeps_the_others(self, shop, manager):
        url = f"{BASE}/shipping-options/{shop.counter}"
        save_option(shop, shop.counter, address=BONN | {"line2": "Back door"})
        assert form_of(manager.see(url))["city"] == "Bonn"

        submit(manager, url, line1="Markt 3")
        submit(manager, url, amount="1")

        assert self.address("Counter") == BONN | {"line1": "Markt 3", "line2": "Back door"}

    def test_removes_the_address_only_if_the_shop_charges_no_tax(self, shop, manager):
        url, cleared = f"{BASE}/shipping-options/{shop.counter}", dict.fromkeys(BONN, "")
        assert "address, because it decides the tax" in submit(manager, url, **cleared).text

        TaxRate.objects.filter(merchant=shop.id).delete()
        submit(manager, url, **cleared)

        assert self.address("Counter") is None

    @pytest.mark.sample("change2")
    @pytest.mark.parametrize(
        "change", [{"postal_code": "531"}, {"country": ""}, {"country": "Narnia"}, {"line1": ""}]
    )
    def test_marks_the_wrong_field(self, shop, manager, change):
        page = submit(manager, f"{BASE}/shipping-options/{shop.counter}", **change)

        assert page.status_code == 422
        assert f'id="id_{min(change)}_error"' in page.text
