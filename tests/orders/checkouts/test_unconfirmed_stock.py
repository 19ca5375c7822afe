"""Tracked stock is sold only once its store has confirmed it."""

import pytest

from orders.checkouts import offers
from tests.orders.checkouts.test_remote_checkouts import HOME
from tests.protocols.entry_points import ENTRY_POINTS
from tests.support.buyers.buyer import Tab, add_public_keys
from tests.support.shops.http_store import http_store  # noqa: F401
from tests.support.shops.shop import new_key
from tests.support.shops.stores import items, open_cart

pytestmark = pytest.mark.slow


@pytest.fixture
def store(alone, acme, http_store):  # noqa: F811
    http_store.connect(acme)
    return http_store


@pytest.fixture
def cart(acme, store):
    """Only the poster's stock is tracked."""
    return open_cart(acme, items(MUG=1, POSTER=1), **HOME)


@pytest.mark.sample("rest")
@pytest.mark.parametrize(
    "protocol", [pytest.param("rest", marks=pytest.mark.fast), "mcp", "ucp", "acp"]
)
def test_an_outage_charges_nothing_and_the_key_can_retry(acme, stripe, store, cart, protocol):
    entry, key = ENTRY_POINTS[protocol](acme), new_key()
    store.go_down()

    assert entry.complete(cart, key=key).code == "store_unavailable"
    assert stripe.summary(acme.account).charges == 0
    store.recover()
    assert entry.complete(cart, key=key).code == "paid"
    store.go_down()
    assert entry.complete(cart, key=key).code == "paid"
    assert stripe.summary(acme.account).charges == 1


@pytest.mark.extended
def test_the_payment_page_can_retry(acme, stripe, store, cart):
    add_public_keys(acme)
    tab, key = Tab(acme, cart), new_key()
    card = tab.card()
    store.go_down()

    assert "Try again" in tab.pay(card, key=key)["error"]
    assert stripe.summary(acme.account).charges == 0
    store.recover()
    assert tab.pay(card, key=key)["url"]
    assert stripe.summary(acme.account).charges == 1


def test_a_lost_or_unreadable_response_confirms_nothing(acme, store, cart):
    store.drop("cart.quote", after=True)
    store.reply("cart.quote", 200, b"<html>")
    store.reject("cart.quote")

    assert [acme.complete(cart, new_key()).status for _ in range(4)] == [503, 503, 503, 200]


def test_only_tracked_stock_waits_past_the_short_timeout(acme, store, cart, monkeypatch):
    untracked = open_cart(acme, **HOME)
    store.set_product("POSTER", 900, 0)
    monkeypatch.setattr(offers, "QUOTE_TIMEOUT", 0)

    assert acme.complete(untracked, new_key()).status == 200
    assert len(store.received("cart.quote")) == 2
    assert acme.complete(cart, new_key()).json()["code"] == "out_of_stock"
