"""A connected store's pictures on the payment page and on a purchase's page."""

import re
import time

import pytest
import time_machine

from orders.models import Merchant
from orders.stores.allowance import limited_by
from orders.stores.pictures import find_pictures
from tests.idempotency.test_replay_cache_without_redis import redis_at  # noqa: F401
from tests.orders.stores.test_following import shop  # noqa: F401
from tests.support.buyers.buyer import Tab, add_public_keys
from tests.support.shops.stores import items, open_cart
from tests.support.shops.users import member_of

pytestmark = pytest.mark.slow
CAP, HAT = "https://shop.example/cap.png", "https://shop.example/hat.png"


@pytest.fixture
def store(shop, woo):  # noqa: F811
    add_public_keys(shop)
    woo.add_product("CAP", "9.99", image=CAP)
    woo.add_product("HAT", "9.99", image=HAT)
    return woo


def pictures(page):
    return re.findall(r'<img [^>]*src="([^"]*(?:shop\.example|/picture)[^"]*)"', page)


@pytest.mark.extended
def test_the_merchant_sees_the_buyers_picture_while_the_store_is_down(acme, store):
    checkout_id, viewer = open_cart(acme, items(CAP=1)), member_of(acme, "viewer")
    assert pictures(Tab(acme, checkout_id).text) == [CAP]
    store.down()

    [link] = pictures(viewer.client.get(f"/orders/{checkout_id}", follow=True).text)

    assert viewer.client.get(link).get("Location") == CAP


def test_a_failed_lookup_leaves_the_other_pictures(acme, store):
    Tab(acme, open_cart(acme, items(HAT=1)))
    checkout_id = open_cart(acme, items(CAP=1, HAT=1))
    store.down()

    assert pictures(Tab(acme, checkout_id).text) == [HAT]


@pytest.mark.extended
def test_a_failed_lookup_is_repeated_after_a_minute(acme, store):
    checkout_id = open_cart(acme, items(CAP=1))
    store.down()
    Tab(acme, checkout_id)
    store.up()
    assert pictures(Tab(acme, checkout_id).text) == []

    with time_machine.travel(time.time() + 61):
        assert pictures(Tab(acme, checkout_id).text) == [CAP]


def test_without_redis_pictures_use_none_of_a_guests_store_requests(acme, store, redis_at):  # noqa: F811
    redis_at("redis://127.0.0.1:1/0")
    counted = []

    with limited_by(lambda: counted.append(1)):
        assert find_pictures(Merchant.objects.get(id=acme.id), ["CAP", "HAT"]) == {}

    assert not counted
