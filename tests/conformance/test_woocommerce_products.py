"""The product list and searches recorded from WooCommerce 11.0.1 with its sample products."""

import pytest

from tests.conformance.woocommerce_cases import load, set_up
from tests.orders.stores.woocommerce.samples import connect
from tests.orders.stores.woocommerce.test_products import skus

HOODIES = {"woo-hoodie-" + end for end in "red green blue blue-logo with-logo with-zipper".split()}  # noqa: SIM905


@pytest.fixture
def shop(woo):
    set_up(woo, {}, all_products=True)
    return woo


@pytest.mark.parametrize("name", ["product_list", "search"])
def test_the_simulator_gives_the_recorded_responses(shop, name):
    for exchange in load()["other"][name]["exchanges"]:
        request, recorded = exchange["request"], exchange["response"]["body"]
        fields = ",".join(recorded[0] if recorded and isinstance(recorded, list) else recorded)
        query = request.get("query", {}) | {"_fields": fields}

        response = shop.request("GET", request["path"].removeprefix("/wp-json/"), params=query)

        assert response.status_code == exchange["response"]["status"]
        assert response.json() == recorded, request["path"]


def test_lists_the_recorded_products_and_each_size_of_the_v_neck(shop):
    v_necks = [
        f"woo-vneck-tee-{colour}:{size}"
        for colour in ("red", "green", "blue")
        for size in ("large", "medium", "small")
    ]

    assert skus(connect(shop)) == v_necks + load()["other"]["product_list"]["listed"]


def test_finds_products_for_the_searches_that_found_none(shop):
    """The recording has no categories, so the test gives three products one."""
    shop.edit_product("woo-belt", categories=["Clothing > Accessories"])
    for sku in ("woo-album", "woo-single"):
        shop.edit_product(sku, categories=["Music"])
    exchanges = load()["other"]["search"]["exchanges"]
    queries = [exchange["request"]["query"]["search"] for exchange in exchanges]

    assert {query: set(skus(connect(shop), query=query)) for query in queries} == {
        "red hoodie": {"woo-hoodie-red"},
        "hoodies": HOODIES,
        "accessories": {"woo-belt"},
        "music": {"woo-album", "woo-single"},
    }
