"""Every list is read through an index."""

from __future__ import annotations

from datetime import timedelta

import pytest
from django.db import connection
from django.test.utils import CaptureQueriesContext

from tests.orders.api.many_rows import write_lines, write_operations, write_orders
from tests.shop import Shop, open_shop

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def crowded(alone: None) -> Shop:
    """Open a merchant with hundreds of rows, beside another with as many.

    A plan follows from the statistics of the whole table, so these are the same in every run: no
    other test's rows are there, and the merchants' ids sort in the order of their rows.
    """
    shops = [open_shop("acme"), open_shop("rival")]
    for shop in shops:
        write_orders(shop, 600, spread=timedelta(minutes=1))
        write_operations(shop, 600)
        write_lines(shop, 600)
    with connection.cursor() as cursor:
        cursor.execute("ANALYZE orders_order, orders_operation, audit_mutationattempt")
        cursor.execute("ANALYZE orders_checkoutsession")
    return shops[0]


class TestThePlan:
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
            "operations",
            "operations?idempotency_key=k",
            f"operations?order_id={'0' * 24}",
            "mutations",
            "mutations?idempotency_key=k1",
            f"mutations?order_id={1:024x}",
        ],
    )
    def test_of_a_list_uses_an_index_on_every_page(self, crowded: Shop, query: str) -> None:
        first = crowded.get(f"{{m}}/{query}").json()
        paths = [query]
        if first["next_cursor"]:
            paths.append(f"{query}{'&' if '?' in query else '?'}cursor={first['next_cursor']}")
        for path in paths:
            with CaptureQueriesContext(connection) as captured:
                crowded.get(f"{{m}}/{path}")
            asked = [one["sql"] for one in captured.captured_queries if "LIMIT" in one["sql"]]
            # A key is first resolved to its stored keys. test_sent_keys.py checks that plan.
            key_lookups = [sql for sql in asked if 'FROM "idempotency_arrival"' in sql]
            assert len(key_lookups) == path.count("idempotency_key=")
            besides = ("api_key", "apikey", 'FROM "orders_merchant"', *key_lookups)
            listing = [sql for sql in asked if not any(one in sql for one in besides)]
            assert len(listing) == 1
            with connection.cursor() as cursor:
                cursor.execute("EXPLAIN " + listing[0])
                plan = "\n".join(line for (line,) in cursor.fetchall())
            # The trail's subplans (u0) say which lines are the newest of their attempts.
            lines = [line for line in plan.splitlines() if " u0" not in line]
            assert any("Index" in line for line in lines), plan
            assert not any("Seq Scan" in line for line in lines), plan
            if "_id=" not in path and "_key=" not in path:
                assert not any("Sort" in line for line in lines), plan
                # An index over all merchants would read through everybody else's rows.
                assert any("Index Cond" in line and crowded.id in line for line in lines), plan

    @pytest.mark.usefixtures("no_cache_expiry")
    def test_of_a_page_takes_one_statement_however_many_rows(self, crowded: Shop) -> None:
        crowded.get("{m}/orders")  # the API key is known from here on
        for path in ("orders?limit=100", "operations?limit=100", "mutations?limit=100"):
            with CaptureQueriesContext(connection) as captured:
                assert len(crowded.get(f"{{m}}/{path}").json()["data"]) == 100
            assert len(captured.captured_queries) == 1
