"""Parcels that left while a refund for their items was pending or had failed. Makes no query."""

from __future__ import annotations

from collections.abc import Mapping

from orders.accounting.order_units import units_of
from orders.accounting.owed_units import owed_units
from orders.accounting.shipping_holds import Code, shipping_holds
from orders.models import Order

CHECK_PARCELS = (
    "Items that the failed refund may be for were later marked as shipped. Check what the buyer"
    " received, and refund only what you still owe."
)


def ships_despite_refund(order: Order, quantities: Mapping[int, int]) -> bool:
    """Whether a pending or failed refund may be for units of the order's next parcel."""
    lines, owed = units_of(order), owed_units(order)
    if any(count > lines[i].to_ship - owed.get(i, 0) for i, count in quantities.items()):
        return True
    return any(h.code in (Code.REFUND_PENDING, Code.REFUND_FAILED) for h in shipping_holds(order))


def has_shipped_despite_refund(order: Order) -> bool:
    return any(parcel.get("despite_refund") for parcel in order.parcels or ())
