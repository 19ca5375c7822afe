"""The catalogue routes."""

from functools import partial
from urllib.parse import quote

import pytest
from django.db import connection

from orders.api import capacity
from orders.models import Product, StockHold
from orders.stores.http.connector import HttpStore
from tests.support.database.threads import at_once
from tests.support.shops.http_store import http_store  # noqa: F401
from tests.support.shops.shop import new_key
from tests.support.shops.stores import add_product, create_cart, items, open_cart

pytestmark = pytest.mark.slow

M = "merchants/<merchant:merchant_id>"
# Collection → a body that creates an entry, and one that changes it.
BODIES = {
    "products": (
        {"sku": "TEE / M 100%?", "name": "Tee", "unit_amount": 1500, "options": {"Size": "M"}}
        | {"tags": ["summer", "gift"]}
        | {"group": "tee", "url": "https://shop.example/tee", "brand": "Acme", "gtin": "96385074"},
        {"requires_shipping": False, "taxable": False, "category": "Tops", "active": False}
        | {"hidden": True},
    ),
    "shipping-options": (
        {"name": "Post", "amount": 500, "countries": ["US"], "states": ["NY"]},
        {"free_from": 9000, "pickup": True},
    ),
    "tax-rates": ({"country": "US", "state": "NY", "percentage": "8.875"}, {"percentage": "10"}),
    "discount-codes": (
        {"code": "TEN", "percent_off": "10", "expires_at": "2099-01-01T00:00:00.000Z"},
        {"percent_off": None, "amount_off": 300, "max_uses": 5, "combinable": False},
    ),
}
CATALOGUE_ROUTES = {
    f"{M}/{name}{tail}"
    for name in BODIES
    for tail in ("", "/<path:sku>" if name == "products" else "/<str:id>")
}


def send(shop, method, path, body=None, **options):
    path = path if path.startswith("/") else f"/merchants/{shop.id}/{path}"
    return shop.call(method, path, body, **{"role": "merchant"} | options)


def exercise_catalogue(shop):
    """Use every route once."""
    for collection, (body, change) in BODIES.items():
        location = send(shop, "POST", collection, body).headers["Location"]
        send(shop, "GET", collection)
        send(shop, "GET", location)
        send(shop, "POST", location, change)
        send(shop, "DELETE", location)


def stock_by_sku(shop, query=""):
    response = shop.get(f"{{m}}/products{query}", role="agent")
    return {product["sku"]: product["stock"] for product in response.json()["data"]}


@pytest.mark.parametrize("collection", BODIES)
class TestEveryResource:
    def test_is_created_read_changed_and_deleted(self, acme, collection):
        body, change = BODIES[collection]

        response = send(acme, "POST", collection, body)

        entry, location = response.json(), response.headers["Location"]
        assert response.status == 201
        assert entry.items() >= body.items()
        assert len(send(acme, "GET", collection).json()["data"]) == 1
        assert send(acme, "POST", location, change).json() == entry | change
        assert send(acme, "GET", location).json() == entry | change
        assert send(acme, "DELETE", location).json()["deleted"]
        for method in ("GET", "POST", "DELETE"):
            assert send(acme, method, location, {}).status == 404

    def test_is_written_only_by_its_merchant(self, acme, rival, collection):
        body, change = BODIES[collection]
        location = send(acme, "POST", collection, body).headers["Location"]

        for role in ("agent", "operator"):
            assert send(acme, "POST", collection, body, role=role).status == 403
            assert send(acme, "POST", location, change, role=role).status == 403
            assert send(acme, "DELETE", location, role=role).status == 403
        for path in (location, location.replace(acme.id, rival.id)):
            for method in ("GET", "POST", "DELETE"):
                assert send(rival, method, path, change).status == 404
        assert send(rival, "GET", collection).json()["data"] == []
        assert send(acme, "GET", location, role="operator").status == 200
        assert send(acme, "GET", location, role="agent").status == 403
        listed = send(acme, "GET", collection, role="agent")
        assert listed.status == (200 if collection == "products" else 403)


class TestWrites:
    def test_create_once_per_key(self, acme):
        key, body = new_key(), BODIES["shipping-options"][0]

        responses = at_once(*[partial(send, acme, "POST", "shipping-options", body, key=key)] * 3)
        other = send(acme, "POST", "shipping-options", body | {"amount": 1}, key=key)

        assert {(response.status, response.content) for response in responses} == {
            (201, responses[0].content)
        }
        assert other.json()["code"] == "idempotency_key_reused"
        assert len(acme.mutations(idempotency_key=key)) == 1
        assert acme.get(f"{{m}}/idempotency-keys/{key}").status == 200

    def test_a_retry_does_not_restore_sold_stock(self, acme):
        product, key = add_product(acme), new_key()
        send(acme, "POST", "products/MUG", {"stock": 5}, key=key)
        Product.objects.filter(id=product.id).update(stock=4)

        assert send(acme, "POST", "products/MUG", {"stock": 5}, key=key).replayed
        assert send(acme, "POST", "products/MUG", {"name": "Cup"}).json()["stock"] == 4
        add_product(acme, "CAP")
        assert send(acme, "POST", "products/CAP", {"stock": 5}, key=key).status == 409

    @pytest.mark.parametrize(
        ("collection", "field", "value"),
        [
            ("products", "sku", "MUG"),
            ("products", "unit_amount", "15.00"),
            ("products", "name", None),
            ("shipping-options", "countries", ["Europa"]),
            ("tax-rates", "percentage", 8.875),
            ("tax-rates", "percentage", "8,875"),
            ("discount-codes", "percent_off", None),
        ],
    )
    def test_name_an_invalid_field(self, acme, collection, field, value):
        add_product(acme)

        response = send(acme, "POST", collection, BODIES[collection][0] | {field: value})

        assert (response.status, list(response.json()["errors"])) == (400, [field])

    def test_a_sku_with_a_nul_is_not_found(self, acme):
        assert send(acme, "GET", "products/%00").status == 404

    def test_price_an_agents_checkout(self, acme):
        add_product(acme, price=1000)
        for collection in ("shipping-options", "tax-rates", "discount-codes"):
            send(acme, "POST", collection, BODIES[collection][0])
        address = {
            "line1": "1 Main St",
            "city": "Albany",
            "postal_code": "12207",
            "state": "NY",
            "country": "US",
        }

        checkout = create_cart(acme, shipping_address=address, discount_codes=["ten"]).json()

        assert checkout["amount_total"] == 2000 - 200 + 500 + 160


class TestListProducts:
    def test_subtracts_held_stock(self, acme):
        for sku, stock in {"MUG": 10, "CAP": None, "HAT": -2}.items():
            add_product(acme, sku, stock=stock)
        acme.complete(open_cart(acme), new_key(), "pm_sandbox_drop_after")

        assert stock_by_sku(acme) == {"CAP": None, "HAT": 0, "MUG": 8}

    @pytest.mark.fast
    def test_filters_and_pages(self, acme):
        for sku in ("A/1 x", "MUG"):
            add_product(acme, sku)
        cursor = acme.get("{m}/products?limit=1").json()["next_cursor"]

        assert list(stock_by_sku(acme, f"?cursor={cursor}")) == ["MUG"]
        assert list(stock_by_sku(acme, "?q=the+mu")) == ["MUG"]
        assert list(stock_by_sku(acme, f"?sku={quote('A/1 x')}")) == ["A/1 x"]
        assert acme.get("{m}/products?cursor=x").status == 400

    @pytest.mark.fast
    def test_calls_a_remote_store_outside_a_transaction(self, acme, http_store, monkeypatch):  # noqa: F811
        store, find, in_transaction = http_store.connect(acme), HttpStore.find_products, []
        checkout = open_cart(acme, items(POSTER=2))
        StockHold.objects.create(
            checkout_id=checkout, merchant_id=acme.id, store=store, sku="POSTER", quantity=2
        )

        def spy(self, **arguments):
            in_transaction.append(connection.in_atomic_block)
            return find(self, **arguments)

        monkeypatch.setattr(HttpStore, "find_products", spy)

        assert stock_by_sku(acme) == {"MUG": None, "POSTER": 1, "TEE-M": 100}
        assert in_transaction == [False]

    def test_hides_a_stores_error_from_agents(self, acme, http_store):  # noqa: F811
        http_store.connect(acme)
        http_store.go_down()

        agent, merchant = (acme.get("{m}/products", role=role) for role in ("agent", "merchant"))

        assert (agent.status, agent.json()["code"]) == (503, "store_unavailable")
        assert agent.json()["detail"] == "The merchant's store did not list its products."
        assert "503" in merchant.json()["detail"]

    def test_limits_only_requests_to_remote_stores(self, acme, rival, http_store, monkeypatch):  # noqa: F811
        http_store.connect(acme)
        monkeypatch.setattr(capacity, "_request_slots", capacity.SlotPool(0))

        assert acme.get("{m}/products").json()["code"] == "service_unavailable"
        assert rival.get("{m}/products").status == 200


@pytest.mark.parametrize(
    ("collection", "change", "field"),
    [
        ("shipping-options", {"states": ["CY"]}, "states"),
        ("shipping-options", {"countries": ["US", "CA"]}, "states"),
        ("shipping-options", {"countries": ["CA"]}, "states"),
        ("tax-rates", {"state": "CY"}, "state"),
        ("tax-rates", {"country": "ZZ"}, "country"),
        ("products", {"tags": "gift"}, "tags"),
        ("products", {"gtin": "96385075"}, "gtin"),
        ("products", {"options": {"Size": " "}}, "options"),
        ("products", {"url": "javascript:alert(1)"}, "url"),
    ],
)
def test_rejects_invalid_regions_and_product_attributes(acme, collection, change, field):
    location = send(acme, "POST", collection, BODIES[collection][0]).headers["Location"]

    response = send(acme, "POST", location, change)

    assert (response.status, list(response.json()["errors"])) == (400, [field])


def test_a_checkout_offers_pickup_without_selecting_it(acme):
    add_product(acme)
    body = {"name": "Shop", "amount": 0, "pickup": True}
    option = send(acme, "POST", "shipping-options", body).json()["id"]

    unchosen = create_cart(acme).json()
    chosen = create_cart(acme, shipping_option=option).json()

    assert [rate["pickup"] for rate in unchosen["shipping_options"]] == [True]
    assert acme.complete(unchosen["id"], new_key()).json()["code"] == "checkout_not_ready"
    assert acme.complete(chosen["id"], new_key()).status == 200
