"""Every page is read from one snapshot."""

from __future__ import annotations

import pytest
from django.db import connection
from django.test.utils import CaptureQueriesContext

from audit.snapshot import one_moment
from orders.base.inline import planned_for_a_page
from tests.people import member_of, staff_of

SHOWN = ("orders_order", "orders_operation", "orders_checkoutsession", "orders_webhookendpoint")


@pytest.mark.parametrize(
    "path",
    [
        "/orders/",
        "/orders/{order}",
        "/orders/{order}/customer",
        "/orders/totals",
        "/orders/webhooks",
        "/admin/",
        "/admin/orders/operation/",
        "/admin/purchases/{order}/",
    ],
)
def test_a_page_reads_everything_in_one_repeatable_read_transaction(acme, path):
    person = staff_of("finance") if path.startswith("/admin/") else member_of(acme, "manager")
    client, url = person.client, path.format(order=acme.bought())

    with CaptureQueriesContext(connection) as captured:
        assert client.get(url).status_code == 200

    queries = [query["sql"] for query in captured]
    [begin] = [place for place, sql in enumerate(queries) if "REPEATABLE READ" in sql]
    outside = queries[:begin] + queries[queries.index("COMMIT", begin) :]
    assert [sql for sql in outside if any(table in sql for table in SHOWN)] == []


def test_planner_settings_end_with_their_block():
    with one_moment(), connection.cursor() as cursor:
        with planned_for_a_page():
            pass
        cursor.execute("SHOW enable_seqscan")
        assert cursor.fetchone() == ("on",)
