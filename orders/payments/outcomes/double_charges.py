"""Notify merchants when an order's checkout has a second payment, and when that is resolved."""

from __future__ import annotations

from collections.abc import Iterator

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
        charged_twice = any(extra_payments(order))
        if charged_twice != order.charged_twice:
            order.charged_twice = charged_twice
            write(events.order_updated(order, origin=origin))


def extra_payments(order: Order) -> Iterator[tuple[str, str]]:
    """Yield the handler and reference of each other payment that the buyer has not had back."""
    own_payment = ["", order.payment_reference]
    charges = order.operations.filter(type=Operation.Type.CHARGE, contradiction_ended_at=None)
    fields = "handler", "contradicted_by"
    yield from charges.exclude(contradicted_by__in=own_payment).values_list(*fields)
    if order.status == Order.Status.CANCELLED:
        return  # Another operation's payment is then the checkout's only one.
    late_charges = Operation.late_charges().filter(checkout=order.checkout)
    yield from late_charges.exclude(contradicted_by__in=own_payment).values_list(*fields)
    lost = OrphanCharge.held().filter(
        merchant=order.merchant_id, checkout_session_id=order.checkout_id
    )
    yield from lost.values_list("handler", "reference")
