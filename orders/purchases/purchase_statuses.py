"""The payment and fulfilment filters. Unlike the displayed status, neither hides the other."""

from __future__ import annotations

from dataclasses import dataclass, field

from django.db.models import Q

from orders.base.inline import Inline
from orders.core.purchase_status.flags import StatusFlag
from orders.models import Order


@dataclass(frozen=True, slots=True)
class StatusFilter:
    """Selects the orders that meet `orders`, or purchases without an order by their status."""

    label: str
    orders: Q = field(default_factory=Q)
    without_order: tuple[StatusFlag, ...] = ()


def _payment(label: str, status: str) -> StatusFilter:
    return StatusFilter(label, Q(payment_status=Inline(status)))


ANY = StatusFilter("Any")
PENDING = (
    StatusFlag.BEING_CHECKED,
    StatusFlag.WAITING_FOR_BUYER,
    StatusFlag.WAITING_FOR_PROVIDER,
    StatusFlag.UNDER_WAY,
)
PAYMENT_STATUSES = {
    "": ANY,
    "captured": _payment("Paid", Order.Payment.CAPTURED),
    "authorized": _payment("Authorised", Order.Payment.AUTHORIZED),
    "partially_refunded": _payment("Partially refunded", Order.Payment.PARTIALLY_REFUNDED),
    "refunded": _payment("Refunded", Order.Payment.REFUNDED),
    "voided": _payment("Voided", Order.Payment.VOIDED),
    "disputed": StatusFilter("Disputed", Q(amount_disputed__gt=Inline(0))),
    "pending": StatusFilter("Pending", without_order=PENDING),
    "declined": StatusFilter("Declined", without_order=(StatusFlag.REFUSED,)),
    "failed": StatusFilter("Failed", without_order=(StatusFlag.NOT_SENT, StatusFlag.NOT_CHARGED)),
}
NOT_SHIPPED = [Inline(status) for status in Order.Status.values if status != Order.Status.SHIPPED]
FULFILMENT_STATUSES = {
    "": ANY,
    "unshipped": StatusFilter("Not shipped, or only in part", Q(status__in=NOT_SHIPPED)),
    "shipped": StatusFilter("Shipped or collected", Q(status=Inline(Order.Status.SHIPPED))),
}
