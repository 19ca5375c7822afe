"""Keep `Order.noted_holds` current in the transaction that changes them.

The `note_` functions need a locked order, and make no query. `orders.fulfilment.announce_holds`
notes every other change.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from django.db.models import F, Func, JSONField, QuerySet, Value
from django.db.models.functions import Coalesce

from idempotency.rows import Rows
from orders.accounting.owed_units import may_be_for_goods
from orders.accounting.shipping_holds import REQUEST_HOLDS, Code, shipping_holds
from orders.core.audit_entries import Origin
from orders.core.events import order_updated
from orders.models import Order, OrderRequest

# Not a hold's code, so `announce_holds` finds the order and removes it.
UNANNOUNCED = "unannounced"


def announce_later(orders: QuerySet[Order], *added: Code) -> None:
    """Schedule an event for each open order, after a setting has changed or `added` holds."""
    noted = Coalesce(F("noted_holds"), Value([], JSONField()))
    marked = Func(noted, Value([*added, UNANNOUNCED], JSONField()), function="jsonb_concat")
    orders.filter(status__in=Order.UNSHIPPED).update(noted_holds=marked)


def record_holds(order: Order, codes: Iterable[str], *, origin: Origin) -> Rows:
    """Replace the noted codes. Return the order, with an event if its holds have changed."""
    before = None if UNANNOUNCED in (order.noted_holds or ()) else shipping_holds(order)
    order.noted_holds = sorted(str(code) for code in codes if code != UNANNOUNCED) or None
    return [order] if shipping_holds(order) == before else order_updated(order, origin=origin)


def update_request_holds(
    request: OrderRequest, *, others: Sequence[OrderRequest] = (), origin: Origin
) -> Rows:
    """Update the holds for a request that is new or decided. `others` are still pending."""
    codes = set(request.order.noted_holds or ())
    codes.discard(_hold_of(request, OrderRequest.Status.PENDING))
    codes.update(filter(None, (_hold_of(row, row.status) for row in (request, *others))))
    return record_holds(request.order, codes, origin=origin)


def _hold_of(request: OrderRequest, status: str) -> Code | None:
    if status != OrderRequest.Status.PENDING and request.received_items:
        return None
    if status == OrderRequest.Status.PENDING and request.statement.get("holds_order"):
        return Code.CANCELLATION_REQUESTED
    return REQUEST_HOLDS.get((request.type, status))


def update_refund_request_holds(order: Order, *, is_waiting: bool, origin: Origin) -> Rows:
    """Update the holds for a refund request that is new or has just been decided."""
    codes = set(order.noted_holds or ()) - {Code.REFUND_TO_APPROVE}
    if is_waiting and order.status in Order.UNSHIPPED:
        codes.add(Code.REFUND_TO_APPROVE)
    return record_holds(order, codes, origin=origin)


def hold_for_failed_refund(order: Order, amount: int, *, origin: Origin) -> Rows:
    """Hold the order at once, or the failure's own event would say that everything can ship."""
    if not may_be_for_goods(order, amount):
        return []
    return record_holds(order, {*(order.noted_holds or ()), Code.REFUND_FAILED}, origin=origin)
