"""Checks that a request still matches the order, and the store's copy of it."""

from __future__ import annotations

from collections.abc import Callable

from django.db.models import QuerySet

from orders.accounting.store_changes import amount_unpaid
from orders.core.rules.order_rules import InvalidTransition
from orders.models import Order, RefundRequest, StoreOrder
from orders.stores.base import StoreError
from orders.stores.staff_changes import has_changed_again, have_goods_changed
from orders.stores.transport import time_limit

CHANGED = "The order has changed since this request. Check its page again in a moment."
UNREADABLE = "The store could not confirm this request. Try again later, or use “Refund”."
UNCONFIRMED = "The store could not confirm what has shipped. Check the order, and try again."
TIME_LIMIT = 10.0  # seconds


def confirm_with_store(request: RefundRequest) -> None:
    confirm_order_with_store(request.order_id)


def confirm_order_with_store(order_id: str) -> None:
    """Raise `InvalidTransition` unless the store is as last read. Call it outside a transaction."""
    _confirm(StoreOrder.objects.filter(order=order_id), has_changed_again, UNREADABLE)


def confirm_goods_with_store(order: Order) -> None:
    """Likewise for the goods of any order. A poll that has not reported a parcel proves nothing."""
    if store := order.merchant.store:
        rows = StoreOrder.objects.filter(order=order, store=store).exclude(stored_id="")
        if rows.exists():
            with time_limit(TIME_LIMIT):
                _confirm(rows, have_goods_changed, UNCONFIRMED)


def _confirm(
    rows: QuerySet[StoreOrder], ask: Callable[[StoreOrder], bool], unreadable: str
) -> None:
    row = rows.select_related("store", "order__checkout").get()
    try:
        has_changed = ask(row)
    except StoreError as error:
        raise outdated_error(row.order, unreadable) from error
    if has_changed:
        StoreOrder.wake(rows)
        raise outdated_error(row.order)


def reject_outdated(request: RefundRequest, order: Order) -> None:
    """Raise `InvalidTransition` if the locked order no longer owes the request's amount."""
    if request.amount > amount_unpaid(order, covered=order.amount_disputed):
        raise outdated_error(order)


def outdated_error(order: Order, violation: str = CHANGED) -> InvalidTransition:
    return InvalidTransition.of(order, "request_is_current", violation)
