"""The merchant's copy of the EU's notice about the legal guarantee."""

import pytest
from django.utils import timezone

from orders.api.protocols.shops import shop_of
from orders.api.ucp.checkouts import render_links
from orders.models import Mail
from orders.platforms.agent_settings import set_agent_settings
from tests.orders.api.buyer.test_order_terms import BERLIN
from tests.orders.mails.conftest import mails as mails
from tests.orders.mails.test_automatic import deliver_twice
from tests.support.buyers.budgets import Assistant, stocked
from tests.support.buyers.buyer import ADDRESS, EMAIL, Tab
from tests.support.shops.shop import new_key
from tests.support.shops.stores import add_download, items, open_cart

pytestmark = pytest.mark.slow

URL = "https://acme.example/notice-{language}.png"
GERMAN = URL.format(language="de")


@pytest.fixture
def shop(acme):
    values = {"guarantee": URL}
    set_agent_settings(merchant_id=acme.id, values=values, actor="system:t", now=timezone.now())
    add_download(stocked(acme))
    return acme


@pytest.mark.sample("address0-skus0-True")
@pytest.mark.parametrize(
    ("address", "skus", "is_shown"),
    [(BERLIN, ["MUG", "EBOOK"], True), (BERLIN, ["EBOOK"], False), (ADDRESS, ["MUG"], False)],
)
def test_eu_buyers_of_goods_get_it_in_their_language(shop, mails, address, skus, is_shown):
    fields = {"shipping_address": address, "buyer": {"email": EMAIL}, "locale": "de-AT"}
    cart = open_cart(shop, items(**dict.fromkeys(skus, 1)), **fields)

    page = (tab := Tab(shop, cart)).send("GET", tab.url).content.decode()
    shop.complete(cart, new_key())
    deliver_twice(shop)

    mail = Mail.objects.get(merchant=shop.id, kind=Mail.Kind.RECEIPT)
    for text in (page, mail.text, mail.html):
        assert (GERMAN in text, "europa.eu/youreurope/garantien" in text) == (is_shown, is_shown)


def test_a_shop_without_the_image_shows_nothing(acme):
    assert "guarantee" not in Tab(acme, open_cart(stocked(acme), shipping_address=BERLIN)).text


def test_agents_get_a_working_link(shop):
    english = URL.format(language="en")

    assert Assistant.of(shop).call("get_shop_info")["links"] == {"guarantee": english}
    assert render_links(shop_of(shop.id), "de") == [
        {"type": "guarantee", "url": GERMAN, "title": "Your legal guarantee rights"}
    ]
