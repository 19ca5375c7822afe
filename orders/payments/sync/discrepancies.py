"""Describe how a payment differs from its order when a sync cannot resolve it."""

from __future__ import annotations

from datetime import datetime

import structlog
from django.conf import settings
from django.db.models import QuerySet

from orders.currencies import format_amount
from orders.handlers.base import ProviderPayment
from orders.models import Operation, Order
from orders.models.orders import CAPTURE_FAILED

log = structlog.get_logger(__name__)

# What a payment's status does not leave at the provider.
ENDS = ("captured", "voided")


def _made_long_before(
    order: Order, asked_at: datetime, *types: Operation.Type
) -> QuerySet[Operation]:
    """Return what an answer of that time has to show of the order's movements."""
    movements = order.operations.filter(type__in=types, status=Operation.Status.SUCCEEDED)
    return movements.filter(settled_at__lt=asked_at - settings.SARVEX_STALE_AFTER)


def _missing_refund(order: Order, payment: ProviderPayment, *, asked_at: datetime) -> str:
    """Return which refund of ours its payment does not have, long after it was taken for made."""
    refunds = _made_long_before(order, asked_at, Operation.Type.REFUND).filter(reversed_at=None)
    references = [reversal.reference for reversal in payment.reversals]
    missing = refunds.exclude(reference__in=references).values_list("reference", flat=True).first()
    return f"no refund {missing}"[:100] if missing else ""


def _is_still_reserved(order: Order, payment: ProviderPayment, *, asked_at: datetime) -> bool:
    """Whether the provider has kept money reserved that we took, or released, long before."""
    movements = _made_long_before(order, asked_at, Operation.Type.CAPTURE, Operation.Type.VOID)
    return payment.status == "authorized" and movements.exists()


def discrepancy(order: Order, payment: ProviderPayment, *, asked_at: datetime) -> str:
    """Return how the provider has the payment, where we have it otherwise and cannot take it over.

    What a person settled by hand can come to that, and an answer that makes no sense: another
    currency, or a capture of nothing. What is still reserved there may be an answer from before our
    own capture or release, and money of a released order that has all gone back is no difference.
    """
    captured = f"{format_amount(payment.captured_amount, payment.currency)} captured"
    if payment.capture_failed and payment.captured_amount < order.amount_captured:
        log.error("capture_failed", order=order.id)
        return f"{CAPTURE_FAILED}, {captured}"
    if payment.currency == order.currency:
        is_reserved = order.payment_status == Order.Payment.AUTHORIZED
        makes_sense = payment.status != "captured" or payment.captured_amount > 0
        is_end = payment.status in ENDS or _is_still_reserved(order, payment, asked_at=asked_at)
        if not is_end or (is_reserved and makes_sense):
            return ""
        our_status = "captured" if order.amount_captured else str(order.payment_status)
        if (our_status, order.amount_captured) == (payment.status, payment.captured_amount):
            return _missing_refund(order, payment, asked_at=asked_at)
        if our_status == "voided" and payment.is_all_back:
            return ""
    log.error("payment_differs", order=order.id, payment=(payment.status, payment.captured_amount))
    return f"{payment.status}, {captured}"
