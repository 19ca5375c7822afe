"""Every list is read through an index."""

from __future__ import annotations

from datetime import timedelta

import pytest
from django.db import connection
from django.test.utils import CaptureQueriesContext

from tests.orders.api.many_rows import write_audit_entries, write_operations, write_orders
from tests.support.shops.shop import Shop, open_shop

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def large_shop(alone: None) -> Shop:
    """Create two merchants with hundreds of rows each, and return the first.

    Plans depend on table statistics, so these are the same in every run: the database has no other
    test's rows, and the merchants' ids sort in insertion order.
    """
    shops = [open_shop("acme"), open_shop("rival")]
    for shop in shops:
        write_orders(shop, 600, spread=timedelta(minutes=1))
        write_operations(shop, 600)
        write_audit_entries(shop, 600)
    with connection.cursor() as cursor:
        cursor.execute("ANALYZE orders_order, orders_operation, audit_mutationattempt")
        cursor.execute("ANALYZE orders_checkoutsession")
    return shops[0]


class TestQueryPlan:
    @pytest.mark.parametrize(
        "query",
        [
            "orders",
            "orders?limit=100",
            "orders?status=created",
            "orders?idempotency_key=k",
            f"orders?checkout_session_id=cs_{'0' * 32}",
            "orders?created_after=2026-01-31T15:00:00Z",
            "orders?created_before=2026-01-31T20:00:00Z",
            "orders?updated_after=2026-01-31T15:00:00Z",
            "operations",
            "operations?idempotency_key=k",
            f"operations?order_id={'0' * 24}",
            "mutations",
            "mutations?idempotency_key=k1",
            f"mutations?order_id={1:024x}",
        ],
    )
    def test_uses_an_index_on_every_page(self, large_shop: Shop, query: str) -> None:
        first = large_shop.get(f"{{m}}/{query}").json()
        paths = [query]
        if first["next_cursor"]:
            paths.append(f"{query}{'&' if '?' in query else '?'}cursor={first['next_cursor']}")
        for path in paths:
            with CaptureQueriesContext(connection) as captured:
                large_shop.get(f"{{m}}/{path}")
            statements = [
                entry["sql"] for entry in captured.captured_queries if "LIMIT" in entry["sql"]
            ]
            # A key is first resolved to its stored keys. test_sent_keys.py checks that plan.
            key_lookups = [sql for sql in statements if 'FROM "idempotency_arrival"' in sql]
            assert len(key_lookups) == path.count("idempotency_key=")
            ignored = ("api_key", "apikey", 'FROM "orders_merchant"', *key_lookups)
            listing = [sql for sql in statements if not any(text in sql for text in ignored)]
            assert len(listing) == 1
            with connection.cursor() as cursor:
                cursor.execute("EXPLAIN " + listing[0])
                plan = "\n".join(line for (line,) in cursor.fetchall())
            # The audit log's subplans (U0) select the latest entry of each attempt.
            lines = [line for line in plan.splitlines() if ' "U0' not in line]
            assert any("Index" in line for line in lines), plan
            assert not any("Seq Scan" in line for line in lines), plan
            if "_id=" not in path and "_key=" not in path:
                assert not any("Sort" in line for line in lines), plan
                # An index scan without the merchant would read other merchants' rows.
                assert any("Index Cond" in line and large_shop.id in line for line in lines), plan

    @pytest.mark.usefixtures("no_cache_expiry")
    def test_page_needs_one_statement_regardless_of_size(self, large_shop: Shop) -> None:
        large_shop.get("{m}/orders")  # caches the API key
        for path in ("orders?limit=100", "operations?limit=100", "mutations?limit=100"):
            with CaptureQueriesContext(connection) as captured:
                assert len(large_shop.get(f"{{m}}/{path}").json()["data"]) == 100
            assert len(captured.captured_queries) == 1
