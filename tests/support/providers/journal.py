"""Compare a shop's journal with its providers' own records."""

from collections import Counter

from orders.models import Merchant, Order
from orders.reconciliation.check_journal import check_journal

CAPTURES, REFUNDS = ("capture", "failed_capture"), ("refund", "bounced_refund")


def journal_of(shop, query=""):
    """Return every row, over REST."""
    rows, cursor = [], ""
    while cursor is not None:
        response = shop.get(f"{{m}}/journal?limit=100{query}{cursor and f'&cursor={cursor}'}")
        assert response.status == 200, response.content
        rows += response.json()["data"]
        cursor = response.json()["next_cursor"]
    return rows


def assert_journal_matches(shop, payments, query=""):
    """No refund may be pending. A payment without an order is not in the journal."""
    references = dict(Order.objects.filter(merchant=shop.id).values_list("id", "payment_reference"))
    booked, actual = Counter(), Counter()
    for row in journal_of(shop, query):
        if row["type"] in (*CAPTURES, *REFUNDS):
            booked[references[row["order_id"]], row["type"] in REFUNDS] += row["amount"]
    for payment in payments:
        if payment.captured and payment.reference in references.values():
            actual[payment.reference, False] = payment.captured
            actual[payment.reference, True] = -payment.refunded
    assert booked == actual
    assert check_journal(Merchant.objects.get(id=shop.id)) == []
