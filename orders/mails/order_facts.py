"""Related values that order emails need. Batches load them in the same query as the orders."""

from __future__ import annotations

from datetime import timedelta
from functools import lru_cache
from typing import Any

import orjson
from django.db.models import OuterRef, QuerySet, Subquery, TextField
from django.db.models.expressions import RawSQL
from django.db.models.functions import Cast, Now

from orders.mails.shop_profile import merchants_with_profiles
from orders.models import CheckoutSession, Operation, Order, StoreOrder
from orders.models.compiled import all_rows, next_object

# An email names the order, so it waits this long for a store to number it.
NUMBER_WAIT = timedelta(minutes=10)


def store_kind(order: Order) -> str:
    """Return the kind of the store that has the order, or ""."""
    return _related_value(order, "mail_store_kind")


def awaits_number(order: Order) -> bool:
    return not order.merchant_order_id and bool(_related_value(order, "mail_sync_state"))


def payment_method(order: Order) -> dict[str, Any]:
    return dict(orjson.loads(_related_value(order, "mail_payment_method") or "{}"))


def lock_orders(ids: list[str]) -> dict[str, Order]:
    """Lock and load these orders with their related values, skipping locked rows."""
    orders = {}
    for row in all_rows(_orders_query, ids=" ".join(ids)):
        values = iter(row)
        order = next_object(Order, values)
        vars(order).update(zip(_annotations(), values, strict=False))
        order.checkout = next_object(CheckoutSession, values)
        orders[order.id] = order
    merchants = merchants_with_profiles().in_bulk({order.merchant_id for order in orders.values()})
    for order in orders.values():
        order.merchant = order.checkout.merchant = merchants[order.merchant_id]
    return orders


def _related_value(order: Order, name: str) -> str:
    if name in vars(order):
        return vars(order)[name] or ""
    return Order.objects.values_list(_annotations()[name], flat=True).get(id=order.id) or ""


@lru_cache(maxsize=1)
def _annotations() -> dict[str, Subquery]:
    copies = StoreOrder.objects.filter(order=OuterRef("pk")).exclude(state=StoreOrder.State.MISSING)
    syncing = copies.filter(state=StoreOrder.State.PENDING, created_at__gt=Now() - NUMBER_WAIT)
    charges = Operation.objects.filter(
        checkout=OuterRef("checkout"),
        type=Operation.Type.CHARGE,
        reference=OuterRef("payment_reference"),
    )
    methods = charges.annotate(method=Cast("payment_method", TextField())).exclude(method="{}")
    return {
        "mail_store_kind": Subquery(copies.values("store__kind")[:1]),
        "mail_sync_state": Subquery(syncing.values("state")[:1]),
        "mail_payment_method": Subquery(methods.order_by("created_at").values("method")[:1]),
    }


def _orders_query() -> QuerySet[Any, Any]:
    return (
        Order.objects.select_for_update(of=("self",), no_key=True, skip_locked=True)
        .select_related("checkout")
        .annotate(**_annotations())
        .filter(id__in=RawSQL("SELECT unnest(string_to_array(%s, ' '))", [":ids"]))
    )
