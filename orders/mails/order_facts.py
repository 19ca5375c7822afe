"""Related values that order emails need. Batches load them in the same query as the orders."""

from __future__ import annotations

from collections.abc import Collection
from datetime import timedelta
from functools import lru_cache
from typing import Any

import orjson
from django.db.models import OuterRef, QuerySet, Subquery, TextField
from django.db.models.expressions import RawSQL
from django.db.models.functions import Cast, Now

from idempotency.rows import track_changes, version_of
from orders.mails.shop_profile import profile_subquery
from orders.models import (
    CheckoutSession,
    Merchant,
    Operation,
    Order,
    ShippingCorrection,
    StoreOrder,
)
from orders.models.compiled import all_rows, next_object

# An email names the order, so it waits this long for a store to number it.
NUMBER_WAIT = timedelta(minutes=10)
_VERSION = RawSQL("orders_order.xmin::text", ())


def store_kind(order: Order) -> str:
    """Return the kind of the store that has the order, or ""."""
    return _related_value(order, "mail_store_kind")


def awaits_number(order: Order) -> bool:
    return not order.merchant_order_id and bool(_related_value(order, "mail_sync_state"))


def payment_method(order: Order) -> dict[str, Any]:
    return dict(orjson.loads(_related_value(order, "mail_payment_method") or "{}"))


def earlier_emails(order: Order) -> list[str]:
    """Return the emails that corrections have replaced. Only a corrected order costs a query."""
    if not _related_value(order, "mail_correction"):
        return []
    emails = order.shipping_corrections.values_list("previous__buyer__email", flat=True)
    return list(filter(None, emails))


def read_orders(ids: list[str]) -> dict[str, Order]:
    """Load these orders with their related values and row versions, without a lock."""
    orders = {}
    for row in all_rows(_orders_query, ids=" ".join(ids)):
        values = iter(row)
        order = next_object(Order, values)
        vars(order).update(zip(_annotations(), values, strict=False))
        track_changes(order, version=next(values))
        profile = orjson.loads(next(values) or "{}")
        order.merchant = next_object(Merchant, values)
        vars(order.merchant)["stored_profile"] = profile
        order.checkout = next_object(CheckoutSession, values)
        order.checkout.merchant = order.merchant
        orders[order.id] = order
    return orders


def lock_unchanged(orders: Collection[Order], *, skip_locked: bool = False) -> set[str]:
    """Lock orders from `read_orders`, and return the ids of those that are unchanged since."""
    read = {order.id: version_of(order) for order in orders}
    rows = Order.objects.select_for_update(no_key=True, skip_locked=skip_locked)
    locked = rows.filter(id__in=read).values_list("id", _VERSION)
    return {order_id for order_id, version in locked if version == read[order_id]}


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
    corrections = ShippingCorrection.objects.filter(order=OuterRef("pk"))
    return {
        "mail_correction": Subquery(corrections.values("mutation_id")[:1]),
        "mail_store_kind": Subquery(copies.values("store__kind")[:1]),
        "mail_sync_state": Subquery(syncing.values("state")[:1]),
        "mail_payment_method": Subquery(methods.order_by("created_at").values("method")[:1]),
    }


def _orders_query() -> QuerySet[Any, Any]:
    return (
        Order.objects.select_related("merchant", "checkout")
        .annotate(**_annotations(), version=_VERSION, profile=profile_subquery("merchant"))
        .filter(id__in=RawSQL("SELECT unnest(string_to_array(%s, ' '))", [":ids"]))
    )
