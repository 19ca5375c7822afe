"""Sarvex applies the same rules as the shop's own checkout."""

import pytest
from django.utils import timezone

from orders.checkouts.contact_details import check_contact
from orders.checkouts.delivery import check_delivery
from orders.checkouts.quoter import DatedQuote
from orders.models import CheckoutSession, Merchant
from orders.stores import cache
from orders.stores.base import StoreUnavailable, UnknownProducts
from tests.orders.stores.woocommerce.samples import ADDRESS, BUYER, cart

pytestmark = pytest.mark.slow

BERLIN = {"line1": "Weg 1", "city": "Berlin", "postal_code": "10115", "country": "DE"}
US_ONLY = {"allowed_countries": "specific", "specific_allowed_countries": ["US"]}
NOT_GERMANY = {"allowed_countries": "all_except", "all_except_countries": ["DE"]}
BRANCH = {"address_1": "2 Pier Rd", "city": "Albany", "state": "NY", "country": "US"}


def codes(quote):
    return [message.code for message in quote.messages]


class TestCountries:
    @pytest.mark.parametrize("options", [US_ONLY, NOT_GERMANY])
    @pytest.mark.parametrize("virtual", [False, True])
    def test_that_the_shop_does_not_sell_to_are_refused(self, woo, store, options, virtual):
        woo.configure(**options, ship_to_countries="all")
        woo.add_shipping("Standard", "5.00")
        woo.edit_product("MUG", virtual=virtual)

        quote = store.quote(cart(address=BERLIN))

        assert (codes(quote), quote.shipping_options) == (["address_undeliverable"], ())
        assert "does not sell to" in quote.messages[0].message
        assert codes(store.quote(cart(address=ADDRESS))) == []
        assert codes(store.quote(cart())) == ["address_required"]

    def test_include_the_territories_that_us_forms_list_as_states(self, woo, store):
        woo.add_shipping("Standard", "5.00")
        san_juan = ADDRESS | {"city": "San Juan", "state": "PR", "postal_code": "00901"}

        assert codes(store.quote(cart(address=san_juan))) == []
        woo.configure(**US_ONLY)
        cache.invalidate("acme")
        assert codes(store.quote(cart(address=san_juan))) == ["address_undeliverable"]

    def test_need_a_state_for_a_parcel_if_the_shops_checkout_does(self, woo, store):
        woo.add_shipping("Standard", "5.00")
        tokyo = {
            "line1": "1-1 Chiyoda",
            "city": "Tokyo",
            "postal_code": "100-0001",
            "country": "JP",
        }

        def checked(address):
            quote = check_delivery(cart(address=address), store.quote(cart(address=address)))
            dated = DatedQuote(quote=quote, quoted_at=timezone.now())
            checkout = CheckoutSession(merchant=Merchant(), shipping_address=address)
            return check_contact(dated, checkout, buyer=BUYER, agent="agent:default").quote

        estimate = checked(tokyo)

        assert (codes(estimate), estimate.shipping_amount) == (["address_required"], 500)
        assert "`state`" in estimate.messages[0].message
        for address in (tokyo | {"state": "Tokyo"}, BERLIN, BERLIN | {"country": "FR"}):
            assert codes(checked(address)) == []

    def test_that_cannot_be_read_are_a_warning_when_connecting(self, proxy, proxied):
        proxy.before(lambda e: "/settings/general" in e.target and e.fail(403, "forbidden"))

        assert any("cannot price checkouts" in warning for warning in proxied.check())

    @pytest.mark.parametrize("body", [[], [{"id": "woocommerce_calc_taxes", "value": "no"}]])
    def test_are_not_allowed_by_incomplete_settings(self, proxy, proxied, body):
        proxy.before(lambda exchange: exchange.respond(body), "settings/general")

        with pytest.raises(StoreUnavailable):
            proxied.quote(cart(address=BERLIN))

    def test_are_not_allowed_by_a_failed_read(self, woo, store):
        woo.fault("error_before", route="settings/general", status=500)

        with pytest.raises(StoreUnavailable):
            store.quote(cart(address=BERLIN))


class TestDownloads:
    @pytest.fixture(autouse=True)
    def download(self, woo, store):
        woo.edit_product("MUG", virtual=True)
        woo.add_tax_rate("10", country="US", state="CA")

    def test_are_taxed_at_the_buyers_address(self, store):
        quote = store.quote(cart(address=ADDRESS | {"state": "OR"}))

        assert (quote.tax_amount, codes(quote)) == (0, [])
        assert not quote.lines[0].requires_shipping

    @pytest.mark.parametrize(
        ("options", "product", "expected"),
        [
            ({}, {}, ["address_required"]),
            ({"tax_based_on": "billing"}, {}, ["address_required"]),
            ({"tax_based_on": "base"}, {}, []),
            ({"calc_taxes": False}, {}, []),
            ({}, {"tax_status": "none"}, []),
        ],
    )
    def test_need_an_address_if_tax_depends_on_it(self, woo, store, options, product, expected):
        woo.configure(**options)
        woo.edit_product("MUG", **product)

        assert codes(store.quote(cart())) == expected

    def test_need_the_city_only_where_it_has_a_tax(self, woo, store):
        woo.add_tax_rate("1", country="US", state="CA", city="Oakland", priority=2)

        quotes = [store.quote(cart(address={"state": s, "country": "US"})) for s in ("CA", "OR")]

        assert [codes(quote) for quote in quotes] == [["address_undeliverable"], []]


class TestAddresses:
    @pytest.mark.parametrize(
        ("country", "state", "expected"),
        [
            ("DE", "BY", "DE-BY"),
            ("DE", "Bayern", ""),
            ("JP", "13", "JP13"),
            ("RO", "Iasi", "IS"),
            ("JP", "東京都", "JP13"),
        ],
    )
    def test_get_the_shops_code_for_their_state(self, woo, store, country, state, expected):
        woo.add_shipping("Standard", "5.00", regions=[country])
        express = woo.add_shipping("Express", "9.00", regions=[country])
        address = BERLIN | {"country": country, "state": state}

        quote = store.quote(cart(address=address, shipping_option=express))

        assert (codes(quote), quote.total, quote.reference["state"]) == ([], 3900, expected)

    @pytest.mark.parametrize("country", ["DE", "JP"])
    def test_keep_an_unknown_state_that_the_shop_needs(self, woo, store, country):
        woo.add_tax_rate("10", country="DE", state="DE-BY")

        quote = store.quote(cart(address=BERLIN | {"country": country, "state": "Atlantis"}))

        assert codes(quote) == ["address_undeliverable"]

    def test_are_priced_without_a_street(self, woo, store):
        woo.add_tax_rate("10", country="US", state="NY")
        woo.add_shipping("Standard", "5.00")
        address = {"city": "Albany", "state": "NY", "postal_code": "12207", "country": "US"}

        assert store.quote(cart(address=address)).total == 3850


class TestPickup:
    @pytest.mark.parametrize("ships_elsewhere", [False, True])
    def test_is_offered_but_not_chosen(self, woo, store, ships_elsewhere):
        if ships_elsewhere:
            woo.add_shipping("Standard", "5.00", regions=["US"])
        pickup = woo.add_pickup_location("Pier", address=BRANCH, cost="1.00")

        quote = store.quote(cart(address=BERLIN))

        assert (quote.shipping_option, quote.total) == ("", 3000)
        assert [(rate.id, rate.is_pickup) for rate in quote.shipping_options] == [(pickup, True)]
        assert codes(quote) == ["address_undeliverable"]
        assert "choose a pickup" in quote.messages[0].message

    def test_is_taxed_at_its_location_and_keeps_its_details(self, woo, store):
        woo.add_tax_rate("10", country="US", state="NY")
        woo.add_shipping("Standard", "5.00")
        pickup = woo.add_pickup_location("Pier", address=BRANCH, details="Ring twice")

        quote = store.quote(cart(address=ADDRESS, shipping_option=pickup))

        assert (quote.is_pickup, quote.total, codes(quote)) == (True, 3300, [])
        [rate] = quote.reference["shipping"]
        assert {"key": "pickup_details", "value": "Ring twice"} in rate["meta_data"]


class TestProducts:
    @pytest.fixture
    def tee(self, woo, store):
        """A red tee in any size and fit. The slug of a size is not its name."""
        woo.add_attribute("Size", {"Small": "s", "Extra large": "xl"})
        options = {"Size": ["Small", "Extra large"], "Fit": ["Slim & tall"]}
        parent = woo.add_product("TEE", "", name="Tee", options=options)
        woo.add_product("RED", "20.00", parent=parent, attributes={"Colour": "Red"}, stock=5)
        return parent

    def test_without_a_sku_are_bought_by_id(self, woo, store):
        pen, parent = woo.add_product("", "1.00"), woo.add_product("CAP", "")
        cap = woo.add_product("", "7.00", parent=parent, attributes={"Colour": "Red"})

        quote = store.quote(cart({f"wc-{pen}": 1, f"wc-{cap}": 1}, address=ADDRESS))

        assert (quote.total, codes(quote)) == (800, [])

    def test_in_any_size_are_bought_by_size(self, store, tee):
        skus = {"RED:extra-large:slim-tall": 1, "MUG": 1, "RED:small:slim-tall": 2}

        quote = store.quote(cart(skus, address=ADDRESS))

        assert (quote.total, codes(quote)) == (7500, [])
        assert [line.held_as for line in quote.lines] == ["RED", "MUG", "RED"]
        assert quote.lines[0].name == "Tee - Red, Extra large, Slim & tall"
        assert quote.reference["products"][0]["meta_data"] == [
            {"key": "pa_size", "value": "xl"},
            {"key": "fit", "value": "Slim & tall"},
        ]

    @pytest.mark.parametrize("sku", ["RED", "RED:small", "RED:huge:slim-tall"])
    def test_in_any_size_list_their_choices(self, store, tee, sku):
        [message] = store.quote(cart({sku: 1}, address=ADDRESS)).messages

        assert message.code == "item_unavailable"
        assert "RED:small:slim-tall, RED:extra-large:slim-tall" in message.message

    def test_have_one_sku_so_that_their_stock_is_held_once(self, woo, store, tee):
        pen = woo.add_product("PEN", "1.00")
        woo.add_product("BLUE", "9.00", parent=woo.add_product("CAP", ""), attributes={"C": "Blue"})
        skus = [f"wc-{pen}", f"wc-{tee}", "wc-999", "PEN:small", "BLUE:small", "TEE:small"]

        with pytest.raises(UnknownProducts) as error:
            store.quote(cart(dict.fromkeys(skus, 1)))

        assert list(error.value.skus) == skus

    @pytest.mark.parametrize(
        ("backorders", "stock", "backordered"),
        [("notify", 1, "2"), ("notify", -4, "3"), ("notify", 3, None), ("yes", 1, None)],
    )
    def test_on_backorder_are_flagged_if_the_shop_notifies_buyers(
        self, woo, store, backorders, stock, backordered
    ):
        woo.edit_product("MUG", stock=stock, backorders=backorders)

        quote = store.quote(cart({"MUG": 3}, address=ADDRESS))

        meta = quote.reference["products"][0].get("meta_data")
        warnings = [(message.type, message.code) for message in quote.messages]
        assert meta == (backordered and [{"key": "Backordered", "value": backordered}])
        assert warnings == ([("warning", "item_backordered")] if backordered else [])


class TestComingSoon:
    def test_is_a_warning_when_connecting(self, woo, store):
        woo.configure(coming_soon=True)

        assert any("Coming soon" in warning for warning in store.check())

    def test_is_not_ruled_out_by_a_failed_read(self, proxy, proxied):
        proxy.before(lambda e: "/wc-admin/" in e.target and e.fail(403, "forbidden"))

        assert any("could not check" in warning for warning in proxied.check())
