"""Search by order number, postcode and each parcel's tracking number."""

from datetime import timedelta
from itertools import pairwise

import pytest

from orders.models import Order
from orders.search.index_orders import index_orders
from orders.search.named_orders import orders_by_name
from orders.search_words import vector
from tests.orders.search.test_search import found
from tests.support.shops.users import member_of
from tests.support.shops.vat_shop import buy_items, units

pytestmark = pytest.mark.slow

POSTCODES = [
    ("SW1A 1AA", "SW1A1AA", "sw1a-1aa"),
    ("1234 AB", "1234ab", "1234-AB"),
    ("94107-1234", "94107 1234", "941071234"),
    ("100-0001", "100 0001", "1000001"),
    ("114 55", "11455", "114-55"),
]


def bought(shop, number=None):
    changes = {"metadata": {"merchant_order_id": number}} if number else {}
    return Order.objects.get(id=shop.bought(**changes))


@pytest.mark.extended
def test_any_spelling_of_a_postcode_finds_any_other_in_an_older_index(acme):
    order = bought(acme)

    def store(code, *texts):
        terms = vector(merchant=acme.id, texts=["Lovelace", code, *texts], ids=[], raw_terms=[])
        address = {"postal_code": code}
        Order.objects.filter(id=order.id).update(search=terms, shipping_address=address)

    for spellings in POSTCODES:
        for stored, query in pairwise((*spellings, spellings[0])):
            store(stored)
            assert found(query, acme) == [order.checkout_id], (stored, query)
    store("SW1A 1AA", "114 High Street", "55 mugs")
    assert found("lovelace sw1a1aa", acme) == [order.checkout_id]
    assert found("babbage sw1a1aa", acme) == found("11455", acme) == []


@pytest.mark.sample("1002")
@pytest.mark.parametrize("store_number", ["1002", "#1002"])
def test_a_number_finds_the_stores_order_first_and_then_sarvexs(acme, store_number):
    first, second = bought(acme, store_number), bought(acme)

    for text in ("1002", "#1002", "order 1002"):
        assert found(text, acme) == [first.checkout_id, second.checkout_id]
    assert {order["order_id"] for order in acme.orders(q="#1002")} == {first.id, second.id}
    assert second.checkout_id in found("#1002", None)
    assert found("9" * 30, acme) == []


@pytest.mark.fast
def test_a_number_opens_its_order(acme):
    order, _ = bought(acme), bought(acme)

    page = member_of(acme, "viewer").client.get("/orders/search", {"q": "#1001"})

    assert order.id in page["Location"] or order.checkout_id in page["Location"]


def test_bulk_shipping_takes_only_the_number_that_an_order_shows(acme):
    plain, clashing, renamed = bought(acme), bought(acme), bought(acme, "#1002")

    matches = orders_by_name(["1001", "#1001", "1002", "#1002", "1003"], merchants=[acme.id])

    assert {name: set(orders) for name, orders in matches.items()} == {
        "1001": {plain},
        "#1001": {plain},
        "1002": {clashing, renamed},
        "#1002": {clashing, renamed},
    }


def test_bulk_shipping_takes_numbers_with_the_syntax_of_an_array(acme):
    orders = {number: [bought(acme, number)] for number in ('A","B', "C\\", "{D, E}", "NULL")}

    assert orders_by_name([*orders, "A", "B"], merchants=[acme.id]) == orders


@pytest.mark.extended
def test_every_parcel_is_found_before_and_after_indexing(acme):
    order = Order.objects.get(id=buy_items(acme))
    for number in ("AB111111111GB", "CD222222222GB"):
        acme.order_action(order.id, "ship", {"line_items": units(1), "tracking_number": number})
    Order.objects.filter(id=order.id).update(search=None)

    assert found("AB111111111GB", acme) == [order.checkout_id]
    index_orders(time_limit=timedelta(seconds=30))
    assert found("AB111111111GB", acme) == found("CD222222222GB", acme) == [order.checkout_id]
