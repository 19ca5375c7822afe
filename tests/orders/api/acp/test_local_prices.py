"""A German buyer gets German labels and delivery prices with VAT, over ACP and UCP."""

import pytest

from orders.accounting.price_rows import price_rows
from orders.api.acp.orders import render_order
from orders.api.protocols.option_amounts import option_total
from orders.api.ucp.capabilities import LATEST, PREVIOUS
from orders.models import CheckoutSession, Order, ShippingOption, TaxRate
from orders.stores.quotes import Quote, ShippingRate
from tests.orders.api.acp.shops import totals
from tests.protocols import acp, ucp
from tests.support.shops.german_shop import add, open_roastery

pytestmark = pytest.mark.slow

BERLIN = {"address": acp.ADDRESS | {"country": "DE", "state": "", "postal_code": "10115"}}
CART = {"currency": "eur", "fulfillment_details": BERLIN, "discounts": {"codes": ["TEN"]}}


@pytest.fixture
def shop(acme):
    """Deliver for 5.95 or 11.90, or hand over for 1.19, all including VAT."""
    ShippingOption.objects.filter(merchant_id=open_roastery(acme).id).update(amount=595)
    add(acme, "shipping-options", name="Express", amount=1190)
    bonn = {"line1": "Markt 2", "city": "Bonn", "postal_code": "53111", "country": "DE"}
    add(acme, "shipping-options", name="Laden", amount=119, pickup=True, address=bonn)
    return acme


def labels(entity):
    return [total["display_text"] for total in entity["totals"]]


def prices(options):
    return [(*labels(option), totals(option)["total"]) for option in options]


class TestAcp:
    @pytest.mark.extended
    def test_a_german_session_and_its_order(self, shop, stripe):
        client = acp.Acp(shop)
        session = client.create(**CART, locale="de-DE").json()
        paid = client.complete(session["id"]).json()
        order = render_order(Order.objects.get(id=paid["order"]["id"]), base_url="https://a.test")

        options = prices(session["fulfillment_options"])
        assert options == [("Versand", 595), ("Versand", 1190), ("Abholung", 119)]
        sums = ["Zwischensumme", "Versand", "Steuer", "Gesamt"]
        assert labels(session) == ["Artikel", "Rabatt auf Artikel", *sums]
        assert labels(session["line_items"][0]) == ["Preis", "Rabatt", sums[0], *sums[2:]]
        assert session["totals"] == paid["totals"] == order["totals"]
        amounts = totals(session)
        assert amounts["subtotal"] + amounts["fulfillment"] + amounts["tax"] == amounts["total"]
        assert amounts["total"] == 1620 + 595

    @pytest.mark.sample("fields0-de-DE-Gesamt")
    @pytest.mark.parametrize(
        ("fields", "header", "label"),
        [({}, "de-DE", "Gesamt"), ({"locale": "nl"}, "de", "Totaal"), ({}, "ja", "Total")],
    )
    def test_the_language_is_the_locale_or_else_the_header(self, shop, fields, header, label):
        client, body = acp.Acp(shop), acp.create_body(**CART, **fields)

        created = client.call("POST", "", body, headers={"Accept-Language": header}).json()

        assert labels(created)[-1] == labels(client.get(created["id"]).json())[-1] == label

    def test_a_rejected_code_keeps_its_reason(self, shop):
        add(shop, "discount-codes", code="BIG", percent_off="5", minimum_subtotal=9000)

        session = acp.Acp(shop).create(**CART | {"discounts": {"codes": ["BIG"]}}, locale="de")

        (rejected,) = session.json()["discounts"]["rejected"]
        assert rejected["reason"] == "discount_code_minimum_not_met"

    def test_an_option_has_no_tax_where_prices_have_none(self, shop):
        TaxRate.objects.filter(merchant_id=shop.id).update(included_in_prices=False)

        options = acp.Acp(shop).create(**CART).json()["fulfillment_options"]

        assert prices(options) == [("Shipping", 595), ("Shipping", 1190), ("Pickup", 119)]

    def test_the_only_option_has_a_german_title(self, shop):
        ShippingOption.objects.filter(merchant_id=shop.id).delete()

        (option,) = acp.Acp(shop).create(**CART, locale="de").json()["fulfillment_options"]

        assert option["title"] == "Standardversand"


@pytest.mark.parametrize("version", [LATEST, PREVIOUS])
def test_ucp_has_the_same_delivery_prices(shop, version):
    address = ucp.ADDRESS | {"address_country": "DE", "address_region": "", "postal_code": "10115"}
    body = ucp.cart(address=address, codes=["TEN"]) | {"context": {"language": "de-DE"}}

    checkout = ucp.Ucp.of(shop, ucp.profile(version)).create(body).json()

    (group,) = checkout["fulfillment"]["methods"][0]["groups"]
    assert prices(group["options"]) == [("Versand", 595), ("Versand", 1190)]
    assert checkout["discounts"]["applied"][0]["title"] == "Rabattcode TEN"


def test_an_option_whose_tax_the_store_does_not_state_says_so(shop):
    checkout = CheckoutSession.objects.get(id=acp.Acp(shop).open(**CART))
    quote, rate = Quote.load(checkout.pricing["quote"]), ShippingRate(id="x", name="X", amount=800)

    total = option_total(rate, quote, price_rows(checkout))

    assert (total["display_text"], total["amount"]) == ("Price before tax", 800)
