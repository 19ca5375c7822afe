"""Buyers get the store's number or none, and every number that they got finds the order."""

import json
import re
from datetime import timedelta

import pytest
from django.core.management import call_command
from django.db.models.functions import Now
from django.utils import timezone

from orders.api.acp.orders import render_order
from orders.models import Mail, Order, StoreOrder
from orders.stores.retry import retry_store_order
from orders.stores.sender import sync_due
from tests.orders.checkouts.test_remote_checkouts import HOME
from tests.orders.search.test_search import found
from tests.protocols.entry_points import ENTRY_POINTS
from tests.protocols.models import Model, code_of
from tests.protocols.ucp import Ucp
from tests.support.buyers.buyer import EMAIL, Tab
from tests.support.shops.http_store import http_store  # noqa: F401
from tests.support.shops.shop import new_key
from tests.support.shops.stores import items, open_cart

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("store")]


@pytest.fixture
def store(alone, acme, http_store):  # noqa: F811
    http_store.connect(acme)
    return http_store


def buy(shop, sku="MUG"):
    cart = open_cart(shop, items(**{sku: 1}), buyer={"email": EMAIL}, **HOME)
    return Order.objects.get(id=shop.complete(cart, new_key()).json()["order_id"])


def sync_as(store, number):
    def renumber(body):
        if body.get("order"):
            body["order"]["number"] = number

    store.edit("order.", renumber, times=float("inf"))
    sync_due()
    store.recover()


def numbers_in(text):
    return set(re.findall(r'["#](1001|120)\b', text))


@pytest.mark.extended
@pytest.mark.parametrize("protocol", ["mcp", "ucp", "acp"])
def test_a_completion_has_no_number_before_the_store_does(acme, store, protocol):
    entry, cart, key = ENTRY_POINTS[protocol](acme), open_cart(acme, **HOME), new_key()

    results = [entry.complete(cart, key=key), entry.complete(cart, key=key), entry.read(cart)]
    sync_as(store, "120")
    results.append(entry.complete(cart) if protocol == "mcp" else entry.read(cart))

    assert results[0].code == "paid"
    assert [numbers_in(r.response.content.decode()) for r in results] == [set()] * 3 + [{"120"}]


def test_every_view_of_an_order_has_the_stores_number_or_none(acme, store):
    order, model = buy(acme), Model(acme)

    def shown():
        tab = Tab(acme, order.checkout_id)
        documents = [
            model.call("request_cancellation", order_id=order.id),
            model.call("get_order", order_id=order.id),
            model.call("list_orders", email=EMAIL),
            Ucp.of(acme).order(order.id).json(),
            render_order(order, base_url="https://shop.example"),
        ]
        texts = [*map(json.dumps, documents), tab.text, tab.go(f"{tab.link}/receipt")]
        return list(map(numbers_in, texts))

    assert shown() == [set()] * 7
    assert acme.order(order.id)["number"] == "1001"
    sync_as(store, "120")
    assert shown() == [{"120"}] * 7


def test_an_email_that_cannot_wait_longer_names_the_id(acme, store, settings):
    settings.SENDS_MAIL = True
    order = buy(acme)
    store.go_down()
    StoreOrder.objects.filter(order=order).update(created_at=Now() - timedelta(hours=1))

    call_command("deliver_outbox", "--once")

    assert Mail.objects.get(merchant=acme.id, kind=Mail.Kind.RECEIPT).subject.endswith(order.id)


@pytest.mark.extended
@pytest.mark.parametrize("first", ["120", "WEB-120"])
def test_every_number_that_an_order_has_had_finds_it(acme, rival, store, first):
    order = buy(acme)
    sync_as(store, first)
    retry_store_order(order_id=order.id, actor="staff:sam", now=timezone.now())
    sync_as(store, "130")

    for number in ("#1001", first, "130", order.id):
        assert Model(acme).call("get_order", order_id=number, email=EMAIL)["number"] == "130"
        assert found(number, acme)[0] == order.checkout_id
        assert order.checkout_id in found(number, None)
        assert code_of(Model(rival).call("get_order", order_id=number, email=EMAIL)) == "not_found"
        assert found(number, rival) == []


def test_a_number_of_two_orders_leads_to_both_and_changes_neither(acme, store):
    earlier, model = buy(acme), Model(acme)
    sync_as(store, "1000")
    later = buy(acme, "POSTER")
    sync_as(store, "1001")

    read = model.call("get_order", order_id="1001", email=EMAIL)
    refused = model.call("request_cancellation", order_id="1001", email=EMAIL)

    assert (read["order_id"], earlier.id in read["next_step"]) == (later.id, True)
    assert code_of(refused) == "invalid_request"
    assert all(order.id in refused["next_step"] for order in (earlier, later))
    assert found("#1001", acme) == [later.checkout_id, earlier.checkout_id]
