"""The button and the legal links on the payment page of an EU purchase."""

import pytest

from orders.models import AgentSettings
from tests.orders.api.buyer.test_paying import stocked
from tests.support.buyers.buyer import ADDRESS, Tab
from tests.support.shops.shop import open_shop
from tests.support.shops.stores import open_cart

pytestmark = pytest.mark.slow

BERLIN = {
    "name": "Ada",
    "line1": "Weg 1",
    "city": "Berlin",
    "postal_code": "10115",
    "country": "DE",
}


def test_only_an_eu_order_states_the_duty_to_pay(stripe):
    acme = open_shop("acme", handlers=("stripe", "paypal"))
    links = {"withdrawal": "https://acme.example/withdrawal"}
    AgentSettings.objects.update_or_create(merchant_id=acme.id, defaults={"links": links})
    cart = open_cart(stocked(acme), shipping_address=BERLIN)

    card, paypal = (Tab(acme, cart, query=f"?method={name}").text for name in ("stripe", "paypal"))
    elsewhere = Tab(acme, open_cart(acme, shipping_address=ADDRESS)).text

    for text in ("Order with obligation to pay", "Total to pay: 30.00 USD", "before you order"):
        assert (text in card, text in paypal, text in elsewhere) == (True, True, False)
    assert "You then pay with PayPal." in paypal
