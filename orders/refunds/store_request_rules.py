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
    confirm_order_with_store(request.order_id)


def confirm_order_with_store(order_id: str) -> None:
    """Raise `InvalidTransition` unless the store is as last read. Call it outside a transaction."""
    rows = StoreOrder.objects.filter(order=order_id)
    row = rows.select_related("store", "order__checkout").get()
    try:
        has_changed = has_changed_again(row)
    except StoreError as error:
        raise outdated_error(row.order, UNREADABLE) from error
    if has_changed:
        StoreOrder.wake(rows)
        raise outdated_error(row.order)


def reject_outdated(request: RefundRequest, order: Order) -> None:
    """Raise `InvalidTransition` if the locked order no longer owes the request's amount."""
    if request.amount > amount_unpaid(order, covered=order.amount_disputed):
        raise outdated_error(order)


def outdated_error(order: Order, violation: str = CHANGED) -> InvalidTransition:
    return InvalidTransition.of(order, "request_is_current", violation)
