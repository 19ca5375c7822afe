"""A store's response is refused for its size before its items are parsed."""

import pytest

from orders.stores.base import StoreUnavailable, WriteUnconfirmed
from tests.orders.stores.http.samples import a_cart
from tests.orders.stores.woocommerce.samples import HOUR, merchant_order

TOO_MANY = [{}] * 1001


def test_millions_of_values_are_not_parsed(http_store):
    http_store.reply("products.list", 200, b'{"products": [%s{}]}' % (b"{}," * 5_000_000))

    with pytest.raises(StoreUnavailable, match="more than 2,000,000 JSON values"):
        http_store.connector().find_products()


@pytest.mark.parametrize(
    "name", ["line_items", "shipping_options", "discounts", "rejected_discounts", "errors"]
)
def test_each_array_of_a_quote_is_limited(http_store, name):
    http_store.edit("cart.quote", lambda body: body.update({name: TOO_MANY}))

    with pytest.raises(StoreUnavailable, match=f"{name} must have at most 1,000 entries"):
        http_store.connector().quote(a_cart())


def test_a_thousand_shipping_options_are_read(http_store):
    options = [{"id": index, "name": "Locker", "amount": 0} for index in range(998)]
    http_store.edit("cart.quote", lambda body: body["shipping_options"].extend(options))

    assert len(http_store.connector().quote(a_cart()).shipping_options) == 1000


def test_a_page_is_counted_before_its_items_are_read(http_store):
    http_store.reply("products.list", 200, {"products": [{}] * 21})
    http_store.reply("orders.changes", 200, {"orders": TOO_MANY})

    with pytest.raises(StoreUnavailable, match="more entries than limit"):
        http_store.connector().find_products()
    with pytest.raises(StoreUnavailable, match="orders must have at most"):
        http_store.connector().list_changes("", within=HOUR)


@pytest.mark.parametrize(
    ("name", "part", "count", "message"),
    [
        ("refunds", [{}], 1001, "at most 1,000"),
        ("notes", ",", 2_000_001, "JSON values"),
        ("notes", "x", 2**25, "response was too large"),
    ],
)
def test_a_write_with_a_refused_response_may_have_happened(http_store, name, part, count, message):
    http_store.edit("order.create", lambda body: body["order"].update({name: part * count}))

    with pytest.raises(WriteUnconfirmed, match=message):
        http_store.connector().create_order(merchant_order())

    assert len(http_store.orders()) == 1
