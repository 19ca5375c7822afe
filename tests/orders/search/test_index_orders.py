"""A worker indexes purchases, and search also finds those that are not indexed yet."""

from __future__ import annotations

from datetime import timedelta

import psycopg
import pytest
from django.db import connection
from django.test.utils import CaptureQueriesContext
from django.urls import reverse

from orders import tasks
from orders.models import CheckoutSession, NameWord, Order
from orders.search import index_orders as indexer
from orders.search import unindexed
from orders.search.index_orders import index_orders, write_terms
from orders.search.search import search
from orders.search.unindexed import CHECKOUTS, ORDERS
from tests.support.database.databases import database_url_of
from tests.support.shops.shop import Shop, new_key
from tests.support.shops.users import member_of, staff_of

TIME_LIMIT = timedelta(minutes=5)
XENIA = {"name": "Xenia Quist", "email": "xq@example.com"}

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("stripe")]


@pytest.fixture(autouse=True)
def _no_backlog(alone: None, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(indexer, "CHECKOUT_DELAY", timedelta(days=-1))
    index_orders(time_limit=TIME_LIMIT)
    NameWord.objects.all().delete()


def found(text: str, shop: Shop) -> set[str]:
    return {purchase.id for purchase in search(text, merchants=[shop.id]).purchases}


def warnings(shop: Shop) -> list[bool]:
    """Return whether each page, export and API list says that results may be missing."""
    client = member_of(shop, "manager").client
    pages = [reverse(f"pages:{name}", query={"q": "xenia"}) for name in ("search", "purchases")]
    exports = [
        client.post("/orders/export?q=xenia"),
        staff_of("finance").client.post(f"/admin/export/orders/?merchant={shop.id}&text=xenia"),
    ]
    short_export, unsearched = client.get("/orders/export?q=xenia"), client.post("/orders/export")
    assert not any(b"Not complete" in file.getvalue() for file in (short_export, unsearched))
    return [
        *(b"Not complete" in file.getvalue().splitlines()[-1] for file in exports),
        *("Search-Incomplete" in file.headers for file in (*exports, short_export)),
        *("Results may be incomplete" in client.get(page, follow=True).text for page in pages),
        "Search-Incomplete" in shop.get("{m}/orders?q=xenia").headers,
    ]


def names() -> set[str]:
    return set(NameWord.objects.values_list("word", flat=True))


class TestAPurchase:
    @pytest.mark.extended
    def test_writes_no_terms_and_is_found_before_and_after_indexing(
        self, acme: Shop, rival: Shop
    ) -> None:
        order = Order.objects.get(id=acme.bought(buyer=XENIA))
        paid, unpaid = order.checkout_id, acme.checkout(buyer={"name": "Yusuf Quist"})
        expected = {
            "xenia": {paid},
            "xq@example.com": {paid},
            "visa 4242": {paid},
            order.id[-8:]: {paid},
            "yusuf today": {unpaid},
            "quist": {paid, unpaid},
            "qiust": {paid, unpaid},
            order.line_items[0]["name"]: {paid, unpaid},
            f"quist {order.amount_total / 100:.2f}": {paid, unpaid},
            "nobody": set(),
        }
        assert (order.search, CheckoutSession.objects.get(id=unpaid).search) == (None, "")

        for backlog in (2, 0):
            assert {text: found(text, acme) for text in expected} == expected
            assert search("xenia", merchants=None).is_complete
            assert not found("quist", rival)
            assert index_orders(time_limit=TIME_LIMIT) == backlog
        assert names() == {"xenia", "yusuf", "quist"}

    @pytest.mark.extended
    def test_is_found_by_each_declined_attempt(self, acme: Shop) -> None:
        checkout, keys = acme.checkout(), [new_key(), new_key()]
        for key in keys:
            assert acme.complete(checkout, key, "pm_card_chargeDeclined").status == 402
            assert found(key[-8:], acme) == {checkout}
            assert index_orders(time_limit=TIME_LIMIT) == 1

        assert [found(key[-8:], acme) for key in keys] == [{checkout}, {checkout}]

    def test_beyond_the_bound_is_reported_as_possibly_missing(
        self, acme: Shop, rival: Shop, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        monkeypatch.setattr(unindexed, "MAX_MATCHED", 1)
        monkeypatch.setattr(indexer, "BATCH_SIZE", 1)
        for _ in range(2):
            acme.bought(buyer=XENIA)

        result = search("xenia", merchants=[acme.id])
        assert (len(result.purchases), result.is_complete) == (1, False)
        assert search("xenia", merchants=[rival.id]).is_complete
        assert len(found("xq@example.com", acme)) == 2
        assert warnings(acme) == [True] * 8

        assert index_orders(time_limit=TIME_LIMIT) == 2
        result = search("xenia", merchants=[acme.id])
        assert (len(result.purchases), result.is_complete) == (2, True)
        assert warnings(acme) == [False] * 8


class TestTheIndexer:
    def test_uses_the_urgent_queue_only_when_searches_are_incomplete(
        self, acme: Shop, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        monkeypatch.setattr(unindexed, "MAX_MATCHED", 1)
        monkeypatch.setattr(tasks, "URGENT_TIME_LIMIT", TIME_LIMIT)

        for backlog in (1, 0):
            acme.bought(buyer=XENIA)
            tasks.catch_up_index()
            assert ORDERS.newest_first().count() == backlog

    def test_needs_three_queries_for_a_batch(self, acme: Shop) -> None:
        acme.bought(buyer=XENIA)
        acme.complete(acme.checkout(), new_key(), "pm_card_chargeDeclined")

        with CaptureQueriesContext(connection) as queries:
            assert index_orders(time_limit=TIME_LIMIT) == 2

        assert len(queries) == 2 * 3

    def test_skips_rows_that_are_locked_changed_or_already_indexed(self, acme: Shop) -> None:
        order = acme.bought(buyer=XENIA)
        stale = ORDERS.terms_of(ORDERS.newest_first())

        with psycopg.connect(database_url_of(connection.settings_dict["NAME"])) as other:
            other.execute("""UPDATE orders_order SET buyer = '{"name": "Zora"}'""")
            assert index_orders(time_limit=TIME_LIMIT) == 0
        assert write_terms(ORDERS, stale) == 0
        assert not names()

        current = ORDERS.terms_of(ORDERS.newest_first())
        assert [write_terms(ORDERS, current) for _ in range(2)] == [1, 0]
        assert "xenia" not in Order.objects.get(id=order).search
        assert names() == {"zora"}

    def test_skips_a_new_checkout_and_one_that_was_paid_meanwhile(
        self, acme: Shop, monkeypatch: pytest.MonkeyPatch
    ) -> None:
        monkeypatch.setattr(indexer, "CHECKOUT_DELAY", timedelta(days=1))
        checkout = acme.checkout(buyer=XENIA)
        assert index_orders(time_limit=TIME_LIMIT) == 0

        stale = CHECKOUTS.terms_of(CHECKOUTS.newest_first())
        assert acme.complete(checkout, new_key()).status == 200

        assert (len(stale), write_terms(CHECKOUTS, stale)) == (1, 0)
