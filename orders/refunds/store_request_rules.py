"""Checks that a refund request from a store still matches the store and the order."""

from __future__ import annotations

from orders.accounting.store_changes import amount_unpaid
from orders.core.rules.order_rules import InvalidTransition
from orders.models import Order, RefundRequest, StoreOrder
from orders.stores.base import StoreError
from orders.stores.staff_changes import has_changed_again

CHANGED = "The order has changed since this request. Check its page again in a moment."
UNREADABLE = "The store could not confirm this request. Try again later, or use “Refund”."


def confirm_with_store(request: RefundRequest) -> None:
    """Raise `InvalidTransition` unless the store is as last read. Call it outside a transaction."""
    rows = StoreOrder.objects.filter(order=request.order_id)
    row = rows.select_related("store", "order__checkout").get()
    try:
        has_changed = has_changed_again(row)
    except StoreError as error:
        raise _outdated(row.order, UNREADABLE) from error
    if has_changed:
        StoreOrder.wake(rows)
        raise _outdated(row.order, CHANGED)


def reject_outdated(request: RefundRequest, order: Order) -> None:
    """Raise `InvalidTransition` if the locked order no longer owes the request's amount."""
    if request.amount > amount_unpaid(order, covered=order.amount_disputed):
        raise _outdated(order, CHANGED)


def _outdated(order: Order, violation: str) -> InvalidTransition:
    return InvalidTransition.of(order, "request_is_current", violation)
