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

# Payment statuses that are final at the provider.
FINAL_STATUSES = ("captured", "voided")


def _settled_well_before(
    order: Order, read_at: datetime, *types: Operation.Type
) -> QuerySet[Operation]:
    """Return the order's successful operations that a read at `read_at` must already reflect."""
    operations = order.operations.filter(type__in=types, status=Operation.Status.SUCCEEDED)
    return operations.filter(settled_at__lt=read_at - settings.SARVEX_STALE_AFTER)


def _missing_refund(order: Order, payment: ProviderPayment, *, read_at: datetime) -> str:
    """Describe a refund that succeeded well before the read but is missing from the payment."""
    refunds = _settled_well_before(order, read_at, Operation.Type.REFUND).filter(reversed_at=None)
    references = [reversal.reference for reversal in payment.reversals]
    missing = refunds.exclude(reference__in=references).values_list("reference", flat=True).first()
    return f"no refund {missing}"[:100] if missing else ""


def _is_still_authorised(order: Order, payment: ProviderPayment, *, read_at: datetime) -> bool:
    """Whether the payment is still only authorised, well after Sarvex captured or voided it."""
    operations = _settled_well_before(order, read_at, Operation.Type.CAPTURE, Operation.Type.VOID)
    return payment.status == "authorized" and operations.exists()


def discrepancy(order: Order, payment: ProviderPayment, *, fetched_at: datetime) -> str:
    """Describe the provider's payment if it conflicts with the order and cannot be synced.

    The cause can be a manual resolution, or an implausible response such as another currency or a
    capture of zero. Two cases are not discrepancies: an authorised payment whose read may predate
    our own capture or void, and a fully returned payment of a voided order.
    """
    captured = f"{format_amount(payment.captured_amount, payment.currency)} captured"
    if payment.capture_failed and payment.captured_amount < order.amount_captured:
        log.error("capture_failed", order=order.id)
        return f"{CAPTURE_FAILED}, {captured}"
    if payment.currency == order.currency:
        is_authorised = order.payment_status == Order.Payment.AUTHORIZED
        is_plausible = payment.status != "captured" or payment.captured_amount > 0
        is_conclusive = payment.status in FINAL_STATUSES or _is_still_authorised(
            order, payment, read_at=fetched_at
        )
        if not is_conclusive or (is_authorised and is_plausible):
            return ""
        our_status = "captured" if order.amount_captured else str(order.payment_status)
        if (our_status, order.amount_captured) == (payment.status, payment.captured_amount):
            return _missing_refund(order, payment, read_at=fetched_at)
        if our_status == "voided" and payment.is_fully_reversed:
            return ""
    log.error("payment_differs", order=order.id, payment=(payment.status, payment.captured_amount))
    return f"{payment.status}, {captured}"
