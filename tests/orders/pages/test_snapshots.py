"""Every page is read from one snapshot."""

from __future__ import annotations

import pytest
from django.db import connection
from django.test.utils import CaptureQueriesContext

from audit.snapshot import consistent_snapshot
from orders.base.inline import page_query_plan
from orders.journal.book import book
from tests.support.shops.users import member_of, staff_of

DISPLAYED_TABLES = (
    "orders_order",
    "orders_operation",
    "orders_checkoutsession",
    "orders_webhookendpoint",
)


@pytest.mark.extended
def test_a_page_reads_everything_in_one_repeatable_read_transaction(acme):
    order_id, staff, manager = acme.bought(), staff_of("finance"), member_of(acme, "manager")
    book()  # or Totals would do so before it reads
    for path in [
        "/orders/",
        "/orders/{order}",
        "/orders/{order}/customer",
        "/orders/totals",
        "/orders/webhooks",
        "/admin/",
        "/admin/orders/operation/",
        "/admin/purchases/{order}/",
    ]:
        user = staff if path.startswith("/admin/") else manager
        client, url = user.client, path.format(order=order_id)

        with CaptureQueriesContext(connection) as captured:
            assert client.get(url).status_code == 200

        queries = [query["sql"] for query in captured]
        [begin] = [index for index, sql in enumerate(queries) if "REPEATABLE READ" in sql]
        outside = queries[:begin] + queries[queries.index("COMMIT", begin) :]
        assert [sql for sql in outside if any(table in sql for table in DISPLAYED_TABLES)] == [], (
            path
        )


def test_planner_settings_end_with_their_block():
    with consistent_snapshot(), connection.cursor() as cursor:
        with page_query_plan():
            pass
        cursor.execute("SHOW enable_seqscan")
        assert cursor.fetchone() == ("on",)
