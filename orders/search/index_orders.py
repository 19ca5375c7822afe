"""Give orders of before the words that people search them by, the newest first."""

from __future__ import annotations

from datetime import timedelta

from django.db import connection, transaction

from orders.clock import Stopwatch
from orders.models import Operation, Order
from orders.search.searchable_fields import order_search
from orders.search.similar_names import note_names

PORTION = 200  # rows that are locked at once, for a few milliseconds
WRITE = """
UPDATE orders_order SET search = words.search::tsvector
FROM unnest(%s::text[], %s::text[]) AS words (order_id, search)
WHERE orders_order.order_id = words.order_id
"""


def index_orders(*, at_most: timedelta) -> int:
    """Index orders without words until there is none, or the time is over; return how many."""
    begun_at, count = Stopwatch.now(), 0
    while begun_at.ago() < at_most and (indexed := _index_portion()):
        count += indexed
    return count


@transaction.atomic(durable=True)
def _index_portion() -> int:
    # Who works on an order has its lock; it is indexed the next time.
    rows = Order.objects.select_for_update(skip_locked=True, no_key=True).filter(search=None)
    orders = list(rows.order_by("-created_at")[:PORTION])
    ids = [order.id for order in orders]
    operations = Operation.objects.filter(order__in=ids, type=Operation.Type.CHARGE)
    charges = {charge.order_id: charge for charge in operations.order_by("id")}
    with connection.cursor() as cursor:
        cursor.execute(WRITE, [ids, [order_search(row, charges.get(row.id)) for row in orders]])
    note_names([order.buyer.get("name") for order in orders])
    return len(orders)
