"""An agent's everyday queries find the same products in every kind of store."""

from urllib.parse import urlencode

import pytest
from django.utils import timezone

from orders.models import Product
from orders.stores.connect import set_store
from tests.protocols.mcp import Mcp
from tests.support.shops.http_store import http_store  # noqa: F401

pytestmark = pytest.mark.slow

TEE = {"category": "Clothing > Tops", "brand": "Northwind", "group": "TEE"}
HOODIE = {"category": "Clothing > Tops", "description": "Brushed fleece.", "group": "HOOD"}
PRODUCTS = {
    "BRUSH": {"name": "Long mug brush", "category": "Kitchen"},
    "CAN": {"name": "Watering can", "description": "Holds five litres."},
    "CUP": {"name": "Café cup", "description": "Smaller than our blue mugs.", "brand": "Oakley"},
    "HAT": {"name": "Men's hat", "category": "Accessories", "options": {"Colour": "Gray"}},
    "HOOD-B": {"name": "Hoodie - Blue", "options": {"Colour": "Blue"}, **HOODIE},
    "HOOD-R": {"name": "Hoodie - Red", "options": {"Colour": "Red"}, **HOODIE},
    "MG-1042": {"name": "Blue mug", "description": "Safe in dishwashers.", "gtin": "96385074"},
    "TEE-BL": {"name": "T-shirt - Black, L", "options": {"Colour": "Black", "Size": "L"}, **TEE},
    "TEE-BM": {"name": "T-shirt - Black, M", "options": {"Colour": "Black", "Size": "M"}, **TEE},
    "TEE-WM": {"name": "T-shirt - White, M", "options": {"Colour": "White", "Size": "M"}, **TEE},
    "VIT-1": {"name": "Vitamin C"},
    "VIT-2": {"name": "Vitamin A"},
}
PRICES = dict.fromkeys(PRODUCTS, 100) | {"HOOD-R": 2000, "TEE-BL": 2001, "CAN": 1999}
STOCK = {"CAN": 0, "TEE-BM": 0}
TEES = ["TEE-BL", "TEE-BM", "TEE-WM"]
QUERIES = {
    "mugs": ["MG-1042", "BRUSH", "CUP"],
    "a blue mug": ["MG-1042", "CUP"],
    "I want to buy the blue mug, please": ["MG-1042", "CUP"],
    "black tee size medium": ["TEE-BM"],
    "black t shirt in size L": ["TEE-BL"],
    "large tshirts": ["TEE-BL"],
    "white T-Shirts": ["TEE-WM"],
    "red hoodie": ["HOOD-R"],
    "hoodies": ["HOOD-B", "HOOD-R"],
    "blue fleece hoodie": ["HOOD-B"],
    "dishwasher safe": ["MG-1042"],
    "litre": ["CAN"],
    "watering cans": ["CAN"],
    "accessories": ["HAT"],
    "clothing": ["HOOD-B", "HOOD-R", *TEES],
    "northwind": TEES,
    "grey hat for men": ["HAT"],
    "mens hats": ["HAT"],
    "small hat": ["HAT"],
    "cafe cups": ["CUP"],
    "MG-1042": ["MG-1042"],
    "mg1042": ["MG-1042"],
    "96385074": ["MG-1042"],
    "hoo": ["HOOD-B", "HOOD-R"],
    "vitamin a": ["VIT-2", "VIT-1"],
    "green hoodie": ["HOOD-B", "HOOD-R"],
    "white tee for a wedding": ["TEE-WM"],
    "blue submarine": [],
    "'&!:*\\ (": [],
}


@pytest.fixture
def in_catalogue(acme):
    for sku, fields in PRODUCTS.items():
        Product.objects.create(
            merchant_id=acme.id, sku=sku, unit_amount=PRICES[sku], stock=STOCK.get(sku), **fields
        )


@pytest.fixture
def in_woocommerce(acme, woo):
    parents = {}
    for sku, product in PRODUCTS.items():
        options, group = product.get("options", {}), product.get("group")
        shared = {
            "name": product["name"].partition(" - ")[0],
            "description": product.get("description", ""),
            "categories": [product["category"]] if "category" in product else [],
            "brands": [product["brand"]] if "brand" in product else [],
            "global_unique_id": product.get("gtin", ""),
        }
        if group and group not in parents:
            parents[group] = woo.add_product(group, "", **shared)
        fields = {"parent": parents[group]} if group else shared
        woo.add_product(
            sku, f"{PRICES[sku] / 100:.2f}", stock=STOCK.get(sku), attributes=options, **fields
        )
    credentials, now = woo.credentials(), timezone.now()
    set_store(merchant_id=acme.id, kind="woocommerce", options=credentials, actor="test", now=now)


@pytest.fixture
def in_http_store(acme, http_store):  # noqa: F811
    """The example store searches only names and SKUs, for every word as it was typed."""
    http_store.sql("DELETE FROM products")
    for sku, product in PRODUCTS.items():
        http_store.sql(
            "INSERT INTO products VALUES (?, ?, ?, ?)",
            sku,
            product["name"],
            PRICES[sku],
            STOCK.get(sku),
        )
    http_store.connect(acme)

    def add_details(body):
        for product in body["products"]:
            product.update(PRODUCTS[product["sku"]])

    http_store.edit("products.list", add_details, times=1000)


@pytest.fixture(params=["in_catalogue", "in_woocommerce", "in_http_store"])
def shop(request, acme):
    request.getfixturevalue(request.param)
    return acme


def by_rest(shop, **parameters):
    response = shop.get(f"{{m}}/products?{urlencode(parameters)}", role="agent")
    assert response.status == 200, response.content
    return response.json()


def by_mcp(shop, **arguments):
    return Mcp(shop).call("find_products", **arguments)


def skus(page):
    return [product["sku"] for product in page["data"]]


class TestFindProducts:
    @pytest.mark.sample("in_woocommerce-by_rest", "in_http_store-by_rest")
    @pytest.mark.parametrize("find", [by_rest, by_mcp])
    def test_ranks_the_results_of_everyday_queries(self, shop, find, request):
        expected = dict(QUERIES)
        if "in_http_store" in request.node.name:
            expected["vitamin a"] = ["VIT-1", "VIT-2"]  # The store's ranking is kept.

        assert {query: skus(find(shop, q=query)) for query in QUERIES} == expected

    @pytest.mark.sample("in_http_store")
    def test_keeps_the_ranking_across_pages(self, shop):
        for query in ("mugs", "clothing"):
            pages = [by_rest(shop, q=query, limit=1)]
            while cursor := pages[-1]["next_cursor"]:
                pages.append(by_mcp(shop, q=query, limit=1, cursor=cursor))

            assert [skus(page) for page in pages] == [[sku] for sku in QUERIES[query]]

    def test_filters_each_variant(self, shop):
        assert skus(by_rest(shop, min_price=1999, max_price=2000)) == ["CAN", "HOOD-R"]
        assert skus(by_rest(shop, min_price=1999, in_stock="true", limit=1)) == ["HOOD-R"]
        assert skus(by_mcp(shop, q="tees", max_price=2000, in_stock=True)) == ["TEE-WM"]
        assert skus(by_rest(shop, sku="CAN", max_price=0)) == []

    @pytest.mark.sample(
        "in_catalogue-green hoodie for the winter", "in_woocommerce-green hoodie for the winter"
    )
    @pytest.mark.parametrize("query", ["hooddie", "green hoodie for the winter"])
    def test_says_when_results_are_only_near(self, shop, query):
        first = by_rest(shop, q=query, limit=1)
        second = by_mcp(shop, q=query, limit=1, cursor=first["next_cursor"])

        assert skus(first) + skus(second) == ["HOOD-B", "HOOD-R"]
        assert [page["near"] for page in (first, second, by_rest(shop, q="hoodie"))] == [
            True,
            True,
            False,
        ]
        assert "only resemble" in second["next_step"]

    def test_explains_a_price_in_the_wrong_place_or_unit(self, acme):
        assert "`max_price`" in by_mcp(acme, q="a gift under 20")["next_step"]
        assert "means 0.20 USD" in by_mcp(acme, max_price=20)["next_step"]
        for wrong in ("max_price=20.00", "min_price=2&max_price=1", "in_stock=maybe"):
            assert acme.get(f"{{m}}/products?{wrong}").status == 400

    def test_describes_a_variant(self, shop):
        [product] = by_rest(shop, sku="TEE-BM")["data"]

        assert product["options"] == {"Colour": "Black", "Size": "M"}
        assert (product["group"], product["brand"]) == ("TEE", "Northwind")
        assert product["category"].endswith("Tops")
