"""Send an event for each order whose shipping holds have changed without a change of its row."""

from __future__ import annotations

from datetime import timedelta
from random import shuffle

from django.db import transaction
from django.db.models.fields.json import KT
from django.utils import timezone

from idempotency.rows import write
from orders.accounting.shipping_holds import Code
from orders.anomalies.current_holds import find_holds, hold_sources
from orders.anomalies.likely_duplicates import known_repeats
from orders.base.inline import Inline
from orders.clock import Stopwatch
from orders.core import locks
from orders.core.audit_entries import Origin
from orders.core.noted_holds import record_holds
from orders.models import Order
from orders.search.merchant_scope import is_among

ACTOR = "system:shipping-holds"
BATCH_SIZE = 200
OPEN = Order.objects.filter(status__in=[Inline(status) for status in Order.UNSHIPPED])


def announce_holds(*, time_limit: timedelta) -> None:
    """Record changed holds, for about `time_limit`. Pages and shipping do not wait for it."""
    ids, stopwatch = list(_candidates()), Stopwatch.now()
    shuffle(ids)  # some stay candidates, and must not starve the others
    for start in range(0, len(ids), BATCH_SIZE):
        orders = list(OPEN.filter(is_among("pk", ids[start : start + BATCH_SIZE])).defer("search"))
        found = find_holds(orders)
        for order in orders:
            if stopwatch.ago() > time_limit:
                return
            if set(found[order.id]) != set(order.noted_holds or ()):
                _announce(order.id)


def _candidates() -> set[str]:
    rows = OPEN.filter(noted_holds__isnull=False).values_list("pk", "noted_holds")
    recorded = {(order_id, code) for order_id, codes in rows for code in codes or ()}
    pairs = known_repeats().values_list("subject", KT("evidence__order_ids__0"))
    expected = {(order_id, Code.LIKELY_DUPLICATE) for pair in pairs for order_id in pair}
    expected |= set(hold_sources(OPEN))
    # A failed refund stays among the sources after it has been repaid.
    failed = {order_id for order_id, code in recorded if code == Code.REFUND_FAILED}
    return failed | {order_id for order_id, _ in recorded ^ expected}


@transaction.atomic(durable=True)
def _announce(order_id: str) -> None:
    order = locks.order(order_id)
    origin = Origin(actor=ACTOR, request_id="", traceparent="", now=timezone.now())
    write(record_holds(order, find_holds([order])[order.id], origin=origin))
