"""A merchant's own software keeps its stock, products and orders in step through the API."""

from dataclasses import replace
from datetime import timedelta
from urllib.parse import quote

import pytest
from django.utils import timezone

from orders.core.audit_entries import Origin
from orders.models import Order, Product
from orders.payments.sync import provider_changes
from tests.orders.admin import test_wrong_verdicts as verdicts
from tests.orders.api.rest.test_catalogue import send
from tests.orders.erasure.scans import erase
from tests.support.database.threads import at_once
from tests.support.shops.shop import new_key
from tests.support.shops.stores import add_product, items, open_cart, stock_of
from tests.support.shops.users import staff_of


def sell(shop, **quantities):
    assert shop.complete(open_cart(shop, items(**quantities)), new_key()).status == 200


def change(shop, key=None, **body):
    return send(shop, "POST", "products/MUG", body, key=key)


class TestExpectedStock:
    def test_refuses_a_count_from_before_a_sale(self, acme):
        add_product(acme, stock=1)
        sell(acme, MUG=1)

        refused = change(acme, stock=1, expected_stock=1, name="Cup")

        assert (refused.status, refused.json()["code"]) == (409, "stock_changed")
        assert refused.json()["stock"] == 0
        assert acme.get("{m}/products/MUG").json()["name"] == "The mug"
        assert stock_of(acme) == (0, 0)

    @pytest.mark.parametrize("stock", [3, 0, -2, None])
    def test_sets_the_count_if_it_matches_and_frees_the_key_if_not(self, acme, stock):
        add_product(acme, stock=stock)
        key = new_key()

        assert change(acme, key, stock=8, expected_stock=4 if stock is None else None).status == 409
        assert change(acme, key, stock=8, expected_stock=stock).json()["stock"] == 8

    @pytest.mark.slow
    def test_lets_one_of_several_writers_through(self, acme):
        add_product(acme, stock=5)

        replies = at_once(*[lambda: change(acme, stock=9, expected_stock=5)] * 4)

        assert sorted(reply.status for reply in replies) == [200, 409, 409, 409]


class TestStockChange:
    def test_is_added_once_for_each_key(self, acme):
        add_product(acme, stock=4)
        sell(acme, MUG=1)
        key = new_key()

        assert change(acme, key, stock_change=10).json()["stock"] == 13
        assert change(acme, key, stock_change=10).replayed
        assert change(acme, stock_change=-14).json()["stock"] == -1

    def test_keeps_the_items_that_going_live_returns(self, acme):
        add_product(acme, stock=4)
        sell(acme, MUG=1)

        change(acme, stock_change=10)

        assert Product.objects.get(merchant=acme.id).test_sold == 1

    @pytest.mark.parametrize(
        ("stock", "body"),
        [
            (None, {"stock_change": 1}),
            (5, {"stock_change": 1, "stock": 6}),
            (5, {"stock_change": 10**9}),
            (5, {"stock_change": None}),
        ],
    )
    def test_is_refused_without_a_count_to_add_to(self, acme, stock, body):
        add_product(acme, stock=stock)

        assert list(change(acme, **body).json()["errors"]) == ["stock_change"]
        assert stock_of(acme) == (stock, 0)

    def test_is_not_a_field_of_a_new_product(self, acme):
        body = {"sku": "A", "name": "A", "unit_amount": 1, "stock_change": 1, "expected_stock": 1}

        errors = send(acme, "POST", "products", body).json()["errors"]

        assert errors.keys() == {"stock_change", "expected_stock"}


class TestAllProducts:
    @pytest.fixture(autouse=True)
    def products(self, acme, rival):
        for shop, sku in ((acme, "CAP"), (acme, "MUG"), (acme, "TEE"), (rival, "HAT")):
            add_product(shop, sku, stock=0 if sku == "TEE" else 3)
        Product.objects.filter(merchant=acme.id, sku="CAP").update(is_hidden=True)
        Product.objects.filter(merchant=acme.id, sku="MUG").update(is_active=False)

    def test_are_listed_as_they_are_retrieved(self, acme):
        first = acme.get("{m}/products?include=all&limit=2").json()
        rest = acme.get(f"{{m}}/products?include=all&cursor={first['next_cursor']}").json()

        retrieved = [acme.get(f"{{m}}/products/{sku}").json() for sku in ("CAP", "MUG", "TEE")]
        assert first["data"] + rest["data"] == retrieved
        assert rest["next_cursor"] is None

    def test_can_be_filtered(self, acme):
        def skus(query):
            page = acme.get(f"{{m}}/products?include=all&{query}").json()
            return [product["sku"] for product in page["data"]]

        assert skus("q=mug") == skus("sku=MUG") == ["MUG"]
        assert skus("in_stock=true") == ["CAP", "MUG"]
        assert skus("min_price=1501") == []

    def test_are_not_for_agents(self, acme):
        assert acme.get("{m}/products?include=all", role="agent").status == 403
        assert "include" in acme.get("{m}/products?include=hidden").json()["errors"]


class TestUpdatedOrders:
    def test_are_listed_in_the_order_of_their_last_change(self, acme, rival):
        old, shipped, refunded = acme.bought(), acme.bought(), acme.bought()
        now = timezone.now()
        Order.objects.filter(merchant=acme.id).update(updated_at=now - timedelta(hours=1))
        since = acme.order(old)["updated_at"]
        rival.bought()
        acme.order_action(refunded, "refund", {"amount": 100})
        acme.ship_anyway(shipped)

        path = f"{{m}}/orders?limit=1&updated_after={quote(since)}"
        first = acme.get(path).json()
        acme.order_action(refunded, "refund", {"amount": 200})
        rest = acme.get(f"{path.replace('=1&', '=9&')}&cursor={first['next_cursor']}").json()

        listed = [order["order_id"] for order in first["data"] + rest["data"]]
        assert listed == [refunded, shipped, refunded]

    def is_listed(self, shop, order):
        page = shop.get(f"{{m}}/orders?updated_after={quote(order['updated_at'])}").json()
        return order["order_id"] in [each["order_id"] for each in page["data"]]

    @pytest.mark.slow
    def test_omit_an_erased_one_because_its_time_dates_a_void(self, acme):
        order = acme.order(acme.bought(buyer={"email": "ada@example.com"}))

        erase(acme.id, "--order", order["order_id"], "--yes", "--force")

        assert not self.is_listed(acme, order)

    @pytest.mark.slow
    def test_include_one_that_differs_at_the_provider(self, acme, stripe):
        finance = staff_of("finance")
        order_id, operation = verdicts.unknown_operation(acme, stripe, "capture", capture="manual")
        verdicts.fail_look_ups(acme, stripe)
        path = verdicts.resolve_path(operation)
        finance.do(path, verdict="succeeded", reference="", reason=verdicts.EVIDENCE)
        stripe.clear_faults()
        order = acme.order(order_id)

        verdicts.anomaly_after_sync(acme, operation)

        assert self.is_listed(acme, order)

    @pytest.mark.slow
    def test_include_one_that_the_provider_has_in_another_currency(self, acme):
        order = acme.order(order_id := acme.bought())
        row, now = Order.objects.get(id=order_id), timezone.now()
        payment = provider_changes.read_payment(row.merchant, "stripe", row.payment_reference)
        origin = Origin(actor="system:test", request_id="", traceparent="", now=now)

        provider_changes._apply(
            row.id, replace(payment, currency="eur"), read_at=now, origin=origin
        )

        assert self.is_listed(acme, order)

    def test_need_a_timestamp(self, acme):
        assert "updated_after" in acme.get("{m}/orders?updated_after=yesterday").json()["errors"]
