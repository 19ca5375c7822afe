"""Anomalies that follow from sync states, store health, stock and store order numbers."""

from __future__ import annotations

from datetime import timedelta

import pytest
from django.utils import timezone

from orders.anomalies.attention import needs_attention
from orders.anomalies.watch_anomalies import watch_anomalies
from orders.models import Finding, Merchant, Order, Product, Store, StoreOrder
from orders.purchases.verdicts import checkout_verdict
from tests.orders.payments.test_merchant_orders import anomalies
from tests.support.shops.shop import open_shop

pytestmark = pytest.mark.slow

BUYER = {"email": "zoe@example.com"}


def ago(minutes):
    return timezone.now() - timedelta(minutes=minutes)


def new_store(shop, *, is_current=False, **fields):
    url = "https://shop.example/?token=secret"
    store = Store.objects.create(merchant_id=shop.id, kind="http", url=url, **fields)
    if is_current:
        Merchant.objects.filter(id=shop.id).update(store=store)
    return store


def store_order(shop, store, *, number=None, buyer=None, **fields):
    order_id = shop.bought(**({"buyer": buyer} if buyer else {}))
    Order.objects.filter(id=order_id).update(merchant_order_id=number)
    StoreOrder.objects.update_or_create(order_id=order_id, defaults={"store": store, **fields})
    return order_id


def kinds(shop):
    return [anomaly["kind"] for anomaly in anomalies(shop)]


@pytest.mark.extended
class TestAnUnsyncedOrder:
    @pytest.mark.parametrize(
        ("state", "kind", "message"),
        [
            ("differs", "store_order_differs", "Order 1001 is different in the store."),
            ("missing", "store_order_missing", "Order 1001 is missing from the store."),
            ("rejected", "store_order_rejected", "The store rejected order 1001"),
            ("pending", "store_order_delayed", "Order 1001 has waited over 15 minutes"),
        ],
    )
    def test_is_one_finding_until_it_is_synced(self, acme, rival, state, kind, message):
        fields = {"state": state, "detail": "Why.", "pending_since": ago(16)}
        order_id = store_order(acme, new_store(acme), number="1001", **fields)

        [anomaly] = anomalies(acme)
        assert (anomaly["kind"], anomaly["order_ids"]) == (kind, [order_id])
        assert anomaly["checkout_session_ids"] == [acme.order(order_id)["checkout_session_id"]]
        assert anomaly["detail"].startswith(message)
        assert anomaly["detail"].endswith(" Why.")
        found = needs_attention(acme.id, now=timezone.now()).anomalies
        assert {name: len(rows) for name, rows in found.items()} == {kind: 1}
        assert anomalies(rival) == []

        watch_anomalies()
        StoreOrder.objects.filter(pk=order_id).update(state="pending", pending_since=timezone.now())
        watch_anomalies()
        assert anomalies(acme) == [anomaly]
        assert Finding.objects.get(merchant=acme.id).is_open

        StoreOrder.objects.filter(pk=order_id).update(state="synced")
        watch_anomalies()
        assert (anomalies(acme), Finding.objects.get(merchant=acme.id).ended_as) == ([], "gone")

    def test_is_not_reported_within_15_minutes(self, acme):
        store_order(acme, new_store(acme, failures=5, failing_since=ago(14)), pending_since=ago(14))

        assert anomalies(acme) == []


class TestAStore:
    def test_that_is_down_is_one_finding_for_all_of_its_orders(self, acme, rival):
        store = new_store(acme, failures=3, failing_since=ago(1), last_error="HTTP 503.")
        orders = [store_order(acme, store, pending_since=ago(age)) for age in (30, 20)]

        [anomaly] = anomalies(acme)

        assert (anomaly["kind"], anomaly["order_ids"]) == ("store_not_syncing", orders)
        assert anomaly["detail"] == (
            "Orders cannot be synced with https://shop.example/, and stay queued."
            " Last error: HTTP 503."
        )
        assert anomalies(rival) == []

    def test_that_responds_is_one_finding_once_many_orders_are_delayed(self, acme):
        store = new_store(acme)
        for _ in range(10):
            store_order(acme, store, pending_since=ago(20))
        assert kinds(acme) == ["store_order_delayed"] * 10

        store_order(acme, store, pending_since=ago(20))
        assert kinds(acme) == ["store_not_syncing"]

    @pytest.mark.parametrize(
        ("is_current", "expected_kinds"), [(True, ["store_not_syncing"]), (False, [])]
    )
    def test_without_waiting_orders_matters_only_while_connected(
        self, acme, is_current, expected_kinds
    ):
        new_store(acme, is_current=is_current, failures=9, failing_since=ago(16))

        assert kinds(acme) == expected_kinds


@pytest.mark.extended
def test_an_oversold_product_is_a_finding_until_it_is_restocked(acme):
    for sku, stock in {"TEE": -2, "CAP": 0, "PDF": None}.items():
        Product.objects.create(merchant_id=acme.id, sku=sku, name="Tee", unit_amount=1, stock=stock)
    watch_anomalies()

    [anomaly] = anomalies(acme)
    assert anomaly["detail"].startswith("Tee (TEE) is oversold: its stock is -2.")
    assert anomalies(acme) == [anomaly]

    Product.objects.filter(merchant=acme.id).update(stock=0)
    assert anomalies(acme) == []


@pytest.mark.extended
def test_store_anomalies_can_be_read_page_by_page(acme):
    for _ in range(2):
        store = new_store(acme, failures=3, failing_since=ago(30))
        store_order(acme, store, pending_since=ago(20))
        store_order(acme, store, state="missing")
        Product.objects.create(merchant_id=acme.id, sku=str(store.id), unit_amount=1, stock=-1)
    watch_anomalies()

    pages = [acme.get("{m}/anomalies?limit=1").json()]
    while cursor := pages[-1]["next_cursor"]:
        pages.append(acme.get(f"{{m}}/anomalies?limit=1&cursor={cursor}").json())

    assert len(pages) == 6
    assert [page["data"][0] for page in pages] == anomalies(acme)


@pytest.mark.extended
class TestStoreNumbers:
    def verdict(self, order_id):
        return checkout_verdict(Order.objects.get(id=order_id).checkout).verdict

    @pytest.mark.parametrize("second_number", ["1001", "1002"])
    def test_do_not_hide_a_likely_duplicate(self, acme, second_number):
        orders = [
            store_order(acme, new_store(acme), number=number, buyer=BUYER, state="synced")
            for number in ("1001", second_number)
        ]

        [anomaly] = anomalies(acme)

        assert (anomaly["kind"], anomaly["order_ids"]) == ("likely_duplicate", orders)

    def test_of_two_stores_are_not_two_payments_for_one_order(self, acme):
        orders = [
            store_order(acme, new_store(acme, is_current=True), number="1001", state="synced")
            for _ in range(2)
        ]

        assert anomalies(acme) == []
        assert [self.verdict(order_id) for order_id in orders] == ["once", "once"]

    def test_do_not_refer_to_an_earlier_order_that_the_merchant_numbered(self, acme):
        first = acme.bought(metadata={"merchant_order_id": "1001"})
        second = store_order(acme, new_store(acme, is_current=True), number="1001", state="synced")

        assert anomalies(acme) == []
        assert [self.verdict(first), self.verdict(second)] == ["once", "once"]

    @pytest.mark.parametrize(
        ("is_current", "expected_kinds", "verdict"),
        [(True, ["two_payments_for_one_order"], "more_than_once"), (False, [], "once")],
    )
    def test_can_be_paid_again_only_in_the_current_store(
        self, stripe, is_current, expected_kinds, verdict
    ):
        shop = open_shop("parts", order_payments="many")
        store_order(shop, new_store(shop, is_current=is_current), number="1001", state="synced")

        second_order = shop.bought(metadata={"merchant_order_id": "1001"})

        assert (kinds(shop), self.verdict(second_order)) == (expected_kinds, verdict)
