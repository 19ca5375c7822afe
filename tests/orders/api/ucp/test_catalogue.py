"""A UCP platform finds products, and buys the variant that it found."""

import pytest

from orders.api.ucp.capabilities import LATEST, LOOKUP, SEARCH
from orders.api.ucp.products import product_title
from orders.models import Store
from orders.stores import product_groups
from orders.stores.quotes import ListedProduct
from tests.orders.stores.woocommerce.test_required_fields import connect
from tests.protocols.ucp import ADDRESS, Ucp, add_hoodies, cart, profile, stock_shop
from tests.support.shops.stores import stop_calling

pytestmark = pytest.mark.slow

HOODIE = "group:hoodie"


@pytest.fixture
def ucp(acme):
    """A platform that declares only the catalogue."""
    stock_shop(acme, ships=False)
    add_hoodies(acme)
    return Ucp.of(acme, profile(LATEST, [SEARCH, LOOKUP]))


def ids(entries):
    return [entry["id"] for entry in entries]


def found(document):
    return {product["id"]: ids(product["variants"]) for product in document["products"]}


def pages(ucp, query, limit):
    cursor = ""
    while cursor is not None:
        page = ucp.catalogue("search", query=query, pagination={"limit": limit, "cursor": cursor})
        yield ids(page["products"])
        cursor = page["pagination"].get("cursor")


def test_variants_are_grouped_and_can_be_bought(acme, ucp):
    [product] = ucp.catalogue("search", query="blue hoodie")["products"]

    assert (product["title"], ids(product["variants"])) == ("Hoodie", ["Z-BM", "A-RS", "N-RM"])
    assert {"name": "Size", "values": [{"label": "S"}, {"label": "M"}]} in product["options"]
    assert [price["amount"] for price in product["price_range"].values()] == [4000, 5000]
    assert product["variants"][0]["list_price"] == {"amount": 6000, "currency": "USD"}
    assert ucp.create_cart().json()["messages"][0]["code"] == "capabilities_incompatible"
    buyer = Ucp.of(acme)
    buyer.complete(buyer.open(cart(**{product["variants"][0]["id"]: 1})))
    assert [order["amount_captured"] for order in acme.orders()] == [5000]


def test_each_product_is_on_one_page(ucp, monkeypatch):
    for size in (100, 2):
        monkeypatch.setattr(product_groups, "BATCH_SIZE", size)
        assert list(pages(ucp, "*", 1)) == [[HOODIE], ["MUG"], ["SOLD-OUT"], ["TEE-M"]]
        assert list(pages(ucp, "*", 3)) == [[HOODIE, "MUG", "SOLD-OUT"], ["TEE-M"]]


def test_filters_narrow_products_and_variants(ucp):
    for query, filters, expected in (
        ("", {"price": {"min": 4500}}, {HOODIE: ["Z-BM"]}),
        ("hoodie", {"price": {"max": 4000}}, {HOODIE: ["N-RM", "A-RS"]}),
        ("", {"categories": ["Toys", "clothing"], "available": True}, {HOODIE: ["N-RM", "Z-BM"]}),
        ("hoodie", {"categories": ["Women's 100% wool"]}, {HOODIE: ["N-RM", "Z-BM", "A-RS"]}),
        ("hoodie", {"categories": ["men's 100% wool", "{x} $1 \\"]}, {}),
    ):
        assert found(ucp.catalogue("search", query=query, filters=filters)) == expected

    in_yen = ucp.catalogue(
        "search", query="mug", filters={"price": {"max": 1}}, context={"currency": "JPY"}
    )
    assert ids(in_yen["products"]) == ["MUG"]
    assert in_yen["messages"][0]["code"] == "price_filter_ignored"
    for query in ("hodie", "hoodie for a wedding"):
        assert ucp.catalogue("search", query=query)["messages"][0]["code"] == "near_match"


def test_a_lookup_says_which_id_led_to_each_variant(ucp, rival):
    document = ucp.catalogue("lookup", ids=[HOODIE, "hoodie", "N-RM", "N-RM", "HIDDEN", "INACTIVE"])

    assert found(document) == {HOODIE: ["N-RM", "HIDDEN"]}
    inputs = document["products"][0]["variants"][0]["inputs"]
    assert [entry["match"] for entry in inputs] == ["featured", "featured", "exact"]
    assert [message["content"] for message in document["messages"]] == ["INACTIVE"]
    assert found(ucp.catalogue("lookup", ids=["Z-BM"], filters={"price": {"max": 4000}})) == {}
    assert found(Ucp.of(rival).catalogue("lookup", ids=[HOODIE, "MUG"])) == {}


def test_a_selection_gives_up_the_least_important_option(ucp):
    blue, small = {"name": "Colour", "label": "Blue"}, {"name": "Size", "label": "S"}

    def product(id_, *preferences):
        return ucp.catalogue("product", id=id_, selected=[blue, small], preferences=preferences)[
            "product"
        ]

    by_colour, by_size = product(HOODIE), product(HOODIE, "Size", "Colour")

    assert (by_colour["selected"], ids(by_colour["variants"])) == ([blue], ["Z-BM"])
    assert (by_size["selected"], ids(by_size["variants"])) == ([small], ["A-RS"])
    assert {option["name"]: option["values"] for option in by_size["options"]}["Colour"] == [
        {"label": "Red", "exists": True, "available": False},
        {"label": "Blue", "exists": False, "available": False},
    ]
    assert ids(product("N-RM")["variants"]) == ["N-RM"]


def test_invalid_requests_are_refused(ucp):
    for operation, body in (
        ("search", {"filters": {}}),
        ("search", {"query": "mug", "pagination": {"cursor": "wrong"}}),
        ("search", {"query": "mug", "pagination": {"limit": 0}}),
        ("search", {"filters": {"price": {"min": 2, "max": 1}}}),
        ("lookup", {"ids": []}),
        ("lookup", {"ids": ["\0"]}),
        ("lookup", {"ids": list(range(21))}),
        ("product", {"id": HOODIE, "selected": [{"name": "Size", "label": "S"}] * 2}),
    ):
        assert ucp.call("POST", f"/catalog/{operation}", body).status == 400, body
    ucp.api_key = ""
    assert ucp.catalogue("search", query="mug")["code"] == "unauthenticated"


def test_a_connected_store(alone, acme, woo):
    woo.add_product("MUG", "15.00")
    tee = woo.add_product("TEE", "", name="Tee", options={"Size": ["S", "M"]})
    woo.add_product("RED", "20.00", parent=tee, attributes={"Colour": "Red"})
    cap = woo.add_product("", "", name="Cap")
    woo.add_product("CAP-S", "7.00", parent=cap, attributes={"Size": "S"})
    woo.add_shipping("Standard", "5.00")
    connect(acme, woo)
    ucp, product_ids = Ucp.of(acme), ["MUG", "group:TEE", f"group:wc-{cap}"]
    try:
        assert list(pages(ucp, "*", 2)) == [product_ids[:2], product_ids[2:]]
        assert found(ucp.catalogue("search", query="tee")) == {"group:TEE": ["RED:s", "RED:m"]}
        assert list(found(ucp.catalogue("lookup", ids=[*product_ids, "NOTHING"]))) == product_ids
        medium = [{"name": "size", "label": "m"}]
        product = ucp.catalogue("product", id="group:TEE", selected=medium)["product"]
        assert (product["title"], ids(product["variants"])) == ("Tee", ["RED:m"])

        cart_id = ucp.create_cart(cart(**{"RED:m": 1})).json()["id"]
        ucp.open(cart(address=ADDRESS) | {"cart_id": cart_id, "buyer": {"email": "a@example.com"}})
        ucp.complete(cart_id)
        assert [order["amount_captured"] for order in acme.orders()] == [2500]
    finally:
        stop_calling(Store.objects.filter(merchant=acme.id))


@pytest.mark.parametrize(
    ("names", "title"),
    [
        ({"S": "Tee - Organic - S", "M": "Tee - Organic - M"}, "Tee - Organic"),
        ({"S": "Tee (S)"}, "Tee"),
        ({"Red": "Tee red", "Blue": "Tee blue"}, "Tee"),
        ({"S": "Espresso", "M": "Doppio"}, "Espresso"),
    ],
)
def test_a_products_title_is_what_its_variants_share(names, title):
    fields = {"currency": "usd", "unit_amount": 1, "stock": None, "group": "g"}
    variants = [
        ListedProduct(sku=label, name=name, options={"Kind": label}, **fields)
        for label, name in names.items()
    ]

    assert product_title(variants) == title
