"""Tell a user who is about to refund an order which payment of the buyer is the extra one."""

from __future__ import annotations

from typing import NamedTuple

from orders.accounting.order_units import parcels_of
from orders.anomalies.likely_duplicates import (
    MAX_SAME_NUMBER,
    paid_orders_for,
    unresolved_duplicates,
)
from orders.core.messages.dashboards import dashboard_name
from orders.core.messages.wording import provider_name
from orders.handlers.registry import handler_for, known_handlers
from orders.models import Order
from orders.payments.outcomes.double_charges import extra_payments

CONFIRMATION = "Refund the order's own payment too"


class DoubleCharge(NamedTuple):
    """`url` leads to the extra payment's refund, if there is a page for that."""

    reference: str
    text: str
    label: str
    url: str


def double_charge_of(order: Order) -> DoubleCharge | None:
    """Name a payment for the order's checkout that the order does not count."""
    if (extra := next(extra_payments(order), None)) is None:
        return None
    name, reference = extra
    return DoubleCharge(
        reference,
        f"The buyer was charged twice. The extra payment is {reference}. Return it in the"
        f" {dashboard_name(name)}, because Sarvex can return only the order's own payment,"
        f" {order.payment_reference}.",
        f"Refund the extra payment in {provider_name(name)}",
        handler_for(name, order.merchant).provider_url(reference)
        if name in known_handlers()
        else "",
    )


def extra_order(order: Order) -> Order:
    """Return the newest of the order and its possible duplicates, preferably an unshipped one."""
    orders = [order, *unresolved_duplicates([order]).get(order.id, ())]
    if order.merchant_order_id:
        same_number = paid_orders_for(order.merchant_id, order.merchant_order_id)
        orders += same_number.filter(amount_total=order.amount_total)[:MAX_SAME_NUMBER]
    return max(orders, key=lambda each: (not parcels_of(each), each.created_at))
