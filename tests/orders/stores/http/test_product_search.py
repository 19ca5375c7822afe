"""Searching a store whose own search requires an exact match of every word."""

import pytest

from orders.errors import Invalid
from orders.stores.http import connector, product_search
from tests.orders.stores.woocommerce.test_products import skus

pytestmark = pytest.mark.slow


@pytest.mark.sample("3")
@pytest.mark.parametrize("limit", [1, 3, 20])
def test_finds_each_match_once_in_a_large_store(http_store, monkeypatch, limit):
    monkeypatch.setattr(connector, "PAGE_SIZE", 2)
    for number in range(9):
        name = "Hoodie, blue" if number == 3 else "Hoodie, red"
        http_store.sql("INSERT INTO products VALUES (?, ?, 1, NULL)", f"Z{number}", name)
    store = http_store.connector()

    assert skus(store, query="red hoodies", limit=limit) == [f"Z{n}" for n in range(9) if n != 3]
    assert skus(store, query="a medium tee", limit=limit) == ["TEE-M"]
    assert skus(store, query="blue hooddie", limit=limit) == ["Z3"]
    assert skus(store, query="medium tee for a wedding", limit=limit)[0] == "TEE-M"
    assert store.find_products(query="submarines").next_cursor is None


def test_rejects_a_cursor_that_it_did_not_issue(http_store):
    with pytest.raises(Invalid):
        http_store.connector().find_products(query="a", cursor=product_search.CURSOR_PREFIX + "x")
