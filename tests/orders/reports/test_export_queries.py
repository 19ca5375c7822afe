"""An export makes queries for each batch, and none for each row."""

import pytest
from django.db import connection
from django.test.utils import CaptureQueriesContext
from django.utils import timezone

from orders.anomalies.confirm_repeat import confirm_repeat
from orders.models import BalanceTransaction, Order
from orders.ui.exports import FILES
from tests.orders.reconciliation.test_balances import read
from tests.orders.ui.test_exports import csv_rows
from tests.support.shops.users import member_of

pytestmark = pytest.mark.slow

FORM = {"since": "2020-01-01", "until": "2100-01-01", "numbers": "point"}


def add_rows(shop, note):
    """Add two orders, an audit entry with a note, and a refund's transaction without its id."""
    ids = [shop.bought(buyer={"email": "ada@example.com"}) for _ in range(2)]
    pair = [order.checkout for order in Order.objects.filter(id__in=ids)]
    confirm_repeat(*pair, reason=note, actor="staff:test", now=timezone.now())
    shop.order_action(ids[0], "refund", {"amount": 100})
    read(shop)
    refund = BalanceTransaction.objects.filter(merchant=shop.id, kind="refund").latest("id")
    refund.pk, refund.reference, refund.source = None, note, ""
    refund.save(force_insert=True)


def export_all(client):
    """Return each file's rows, and the number of queries that its streaming took."""
    files, counts = {}, {}
    for name in FILES:
        response = client.post("/orders/exports", FORM | {"file": name})
        with CaptureQueriesContext(connection) as queries:
            files[name] = csv_rows(response)
        counts[name] = len(queries)
    return files, counts


def test_queries_do_not_grow_with_the_rows(acme):
    client = member_of(acme, "manager").client
    add_rows(acme, "A gift")
    few, counts = export_all(client)
    add_rows(acme, "Another gift")

    more, later_counts = export_all(client)

    assert later_counts == counts
    assert all(len(more[name]) > len(few[name]) > 0 for name in FILES)
    assert {"A gift", "Another gift"} <= {row["error_message"] for row in more["audit-log"]}
