"""Notify merchants when an order's checkout has a second payment, and when that is resolved."""

from __future__ import annotations

from django.db import transaction

from idempotency.rows import write
from orders.core import events, locks
from orders.core.audit_entries import Origin
from orders.models import Operation, Order, OrphanCharge


@transaction.atomic
def update_charged_twice(checkout_id: str, *, origin: Origin) -> None:
    """Recompute `charged_twice` for a checkout's orders, with an order event for each change.

    Call it after writing a change to the checkout's extra payments. Safe to repeat.
    """
    for order_id in Order.objects.filter(checkout=checkout_id).values_list("id", flat=True):
        order = locks.order_and_checkout(order_id)
        charged_twice = _has_second_payment(order)
        if charged_twice != order.charged_twice:
            order.charged_twice = charged_twice
            write(events.order_updated(order, origin=origin))


def _has_second_payment(order: Order) -> bool:
    own_payment = ["", order.payment_reference]
    charges = order.operations.filter(type=Operation.Type.CHARGE, contradiction_ended_at=None)
    if charges.exclude(contradicted_by__in=own_payment).exists():
        return True
    if order.status == Order.Status.CANCELLED:
        return False  # Another operation's payment is then the checkout's only one.
    late_charges = Operation.late_charges().filter(checkout=order.checkout)
    has_late_charge = late_charges.exclude(contradicted_by__in=own_payment).exists()
    return has_late_charge or OrphanCharge.holds(order.checkout)
