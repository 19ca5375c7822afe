"""An erasure changes each table in batches, and its triggers still check every document."""

import pytest
from django.db import connection, transaction
from django.test.utils import CaptureQueriesContext

from orders.erasure import purchases
from orders.models import Order
from orders.webhooks.publish import publish_events
from tests.orders.erasure.scans import erase

pytestmark = pytest.mark.slow

EMAIL = "ada@example.com"


def count_queries(shop):
    publish_events()
    with CaptureQueriesContext(connection) as queries:
        erase(shop.id, "--email", EMAIL, "--dry-run", "--force")
    return len(queries)


def test_queries_do_not_grow_with_the_orders(acme):
    for _ in range(2):
        acme.bought(buyer={"email": EMAIL})
    count = count_queries(acme)

    for _ in range(2):
        acme.bought(buyer={"email": EMAIL})

    assert count_queries(acme) == count


def test_erases_every_batch(acme, monkeypatch):
    monkeypatch.setattr(purchases, "BATCH_SIZE", 2)
    ids = [acme.bought(buyer={"email": EMAIL}) for _ in range(3)]

    output = erase(acme.id, "--email", EMAIL, "--yes", "--force")

    assert [order.buyer for order in Order.objects.filter(id__in=ids)] == [{}] * 3
    assert "  orders: 3\n" in output


@pytest.mark.parametrize(
    ("before", "after", "is_erasure"),
    [
        ('{"a": [{"buyer": {}, "b": 1}, 2]}', '{"a": [{"b": 1}, 2]}', True),
        ('{"a": {"b": {"note": "x"}}}', '{"a": {"b": {"note": null}}, "reason": ""}', True),
        ('{"a": [{"buyer": {}, "b": 1}]}', '{"a": [{"b": 2}]}', False),
        ('{"a": null}', "{}", False),
        ("{}", '{"a": {"buyer": {}}}', False),
        ('{"a": {}}', '{"a": []}', False),
        ("[1]", "[1, null]", False),
        ("[1, 2]", "[2, 1]", False),
        ('["buyer"]', "[]", False),
    ],
)
def test_a_document_may_differ_only_in_personal_fields(before, after, is_erasure):
    with transaction.atomic(), connection.cursor() as cursor:
        cursor.execute("SET LOCAL sarvex.erasing = 'on'")
        cursor.execute("SELECT is_erasure(%s, %s)", [before, after])

        assert cursor.fetchone() == (is_erasure,)
