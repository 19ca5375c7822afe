"""Reconcile one provider payment with Sarvex's records."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from datetime import datetime

from django.conf import settings
from django.db.models import Q

from orders.anomalies.anomaly_kinds import ORDER_DIFFERED
from orders.base.bank_methods import BANK_METHODS
from orders.clock import database_now
from orders.core.audit_entries import Origin
from orders.currencies import format_amount
from orders.handlers.base import ProviderPayment
from orders.handlers.registry import handler_for
from orders.models import Merchant, Operation, Order, OrphanCharge
from orders.payments.look_up import is_in_flight, look_up
from orders.payments.outcomes.double_charges import update_charged_twice
from orders.payments.outcomes.late_outcomes import can_have_order, outcome_of
from orders.payments.restore.hold_orphan import hold_orphan
from orders.payments.settle import settle
from orders.payments.sync.provider_changes import (
    NO_CHANGES,
    OUTDATED_READ,
    PaymentUnreadable,
    read_and_sync,
    read_payment,
    sync_contradiction,
    sync_payment,
)
from orders.reconciliation.discrepancies import POSTPONED, Discrepancy

MONEY = ("authorized", "captured")
UNCHANGED = (NO_CHANGES, OUTDATED_READ)
MAX_REVIEWS = 50
# The order's fields that `matches` needs.
MATCHED_FIELDS = (
    "merchant", "payment_reference", "payment_status", "currency", "amount_captured",
    "amount_refunded", "amount_refund_pending",
)  # fmt: skip


def reconcile_payment(
    merchant: Merchant, handler: str, payment: ProviderPayment, *, actor: str
) -> Discrepancy | None:
    """Sync a payment where possible. Return the discrepancy, or None if the records match."""
    found = _reconcile(merchant, handler, payment, actor=actor)
    if found and (bank := BANK_METHODS.get(payment.payment_method.get("type", ""))):
        return replace(found, detail=f"{found.detail} The payment method is {bank.name}.")
    return found


def _reconcile(
    merchant: Merchant, handler: str, payment: ProviderPayment, *, actor: str
) -> Discrepancy | None:
    order = Order.objects.filter(
        merchant=merchant, payment_handler=handler, payment_reference=payment.reference
    ).first()
    if order is not None:
        return _reconcile_order(order, payment, actor=actor)
    if not payment.is_made_for(merchant.id):
        return None  # made outside Sarvex, or by another merchant that shares the account
    operation = (
        Operation.objects.filter(merchant=merchant, handler=handler, root_id=payment.operation_id)
        .order_by("-retry_count")
        .first()
    )
    if operation is None:
        return _orphan(merchant, handler, payment, actor=actor)
    if not operation.is_final:
        return _look_up(operation, payment, actor=actor)
    return _contradiction(operation, payment, actor=actor)


def _reconcile_order(order: Order, listed: ProviderPayment, *, actor: str) -> Discrepancy | None:
    """The list may be older than the order, so only a later read proves a difference."""
    if matches(order, listed):
        return None
    now, unresolved = database_now(), order.operations.exclude(status__in=Operation.FINAL)
    overdue = [operation.id for operation in unresolved if not is_in_flight(operation, now=now)]
    payment, change = read_and_sync(order, actor=actor, request_id="")
    order.refresh_from_db()
    repaired = matches(order, payment)
    if not order.provider_differs:
        if not repaired and (change == OUTDATED_READ or _is_being_modified(order, read_at=now)):
            detail = "The payment is changing, so it must be compared again."
            return Discrepancy(kind=POSTPONED, reference=listed.reference, detail=detail)
        resolved = order.operations.filter(id__in=overdue, status__in=Operation.FINAL)
        if repaired and change in UNCHANGED and not resolved.exists():
            return None
    return Discrepancy(
        kind=ORDER_DIFFERED,
        reference=listed.reference,
        order_id=order.id,
        detail=f"The provider has {payment.captured_amount} captured and"
        f" {payment.refunded_amount} refunded ({payment.status}); {change}.",
        repaired=repaired,
        is_detectable_locally=bool(order.provider_differs),
    )


def _is_being_modified(order: Order, *, read_at: datetime) -> bool:
    """Whether a capture, void or refund is too recent for both the read and the order to show."""
    recent = (read_at - settings.SARVEX_STALE_AFTER, database_now())
    is_recent = Q(submitted_at__range=recent) | Q(settled_at__range=recent)
    return order.operations.exclude(type=Operation.Type.CHARGE).filter(is_recent).exists()


def matches(order: Order, payment: ProviderPayment) -> bool:
    """Whether the order matches the payment. Providers count pending refunds as refunded."""
    status = order.payment_status if order.amount_captured == 0 else "captured"
    pending = payment.refunded_amount - order.amount_refunded
    is_held = pending in (0, order.amount_refund_pending) or pending == _amount_waiting(order)
    return is_held and (
        (status, order.amount_captured, order.currency)
        == (payment.status, payment.captured_amount, payment.currency)
    )


def _amount_waiting(order: Order) -> int:
    """Return the part of the refund hold that is known to be pending at the provider."""
    refunds = order.operations.filter(type=Operation.Type.REFUND)
    return sum(refund.amount for refund in refunds if refund.is_waiting)


def _orphan(
    merchant: Merchant, handler: str, payment: ProviderPayment, *, actor: str
) -> Discrepancy | None:
    """Hold the checkout of a charge whose operation is lost, until its order is created."""
    if not payment.may_have_money:
        return None
    orphan = hold_orphan(
        merchant=merchant, handler=handler, payment=payment, actor=actor, now=database_now()
    )
    if not orphan.is_held:
        return None
    origin = Origin(actor=actor, request_id="", traceparent="", now=database_now())
    update_charged_twice(payment.checkout_id, origin=origin)
    status = "pending" if payment.is_undecided else payment.status
    money = format_amount(payment.amount, payment.currency)
    return Discrepancy(
        kind="orphan_charge",
        reference=payment.reference,
        operation_id=payment.operation_id,
        detail=f"The provider has {money} {status} for an operation that is not in this"
        f" database. {'Its checkout is held.' if payment.checkout_id else 'It names no checkout.'}",
        is_detectable_locally=True,
    )


def _look_up(operation: Operation, payment: ProviderPayment, *, actor: str) -> Discrepancy | None:
    if operation.submitted_at is None:
        return _adopt_payment(operation, payment, actor=actor)
    now = database_now()
    # In both cases the record was up to date, and the look-up can only find later progress.
    was_pending = operation.is_waiting and payment.is_undecided
    was_in_flight = is_in_flight(operation, now=now)
    look_up(operation.id, actor=actor, now=now, reference=payment.reference)
    operation.refresh_from_db()
    if was_pending or was_in_flight or operation.is_waiting:
        return None
    return Discrepancy(
        kind="outcome_was_unknown",
        reference=payment.reference,
        operation_id=operation.id,
        order_id=operation.order_id or "",
        detail=f"The operation was open; it is {operation.status} now.",
        repaired=operation.is_final,
        is_detectable_locally=not operation.is_final,
    )


def _adopt_payment(
    operation: Operation, payment: ProviderPayment, *, actor: str
) -> Discrepancy | None:
    """Link a queued operation to its existing payment, so that it is not sent again.

    This happens when a database restore has lost the record of its submission.
    """
    if operation.reference or payment.status not in MONEY:
        return None
    settle(operation.id, outcome_of(payment), actor=actor, now=database_now())
    return Discrepancy(
        kind="made_before_it_was_sent",
        reference=payment.reference,
        operation_id=operation.id,
        detail="The queued operation was linked to its existing payment.",
        repaired=True,
    )


def _contradiction(
    operation: Operation, payment: ProviderPayment, *, actor: str
) -> Discrepancy | None:
    is_known = payment.reference == operation.contradicted_by
    # It may have been released since it was listed. Only a new one is reported without a read.
    if is_known:
        payment = read_payment(operation.merchant, operation.handler, payment.reference)
        sync_contradiction(operation.id, payment, now=database_now())
    elif payment.status in MONEY:
        provider = handler_for(operation.handler, operation.merchant)
        payment = provider.read_payment(payment.reference) or payment
    if payment.status not in MONEY:
        return None
    succeeded = operation.status == Operation.Status.SUCCEEDED
    may_have_order = not is_known and can_have_order(operation, payment.amount, payment.currency)
    if payment.is_fully_reversed and not may_have_order:
        return None  # the payment cannot have an order, and has been fully returned
    if succeeded and operation.reference == payment.reference:
        return None  # the charge is recorded, and its order now has a different payment
    settle(operation.id, outcome_of(payment), actor=actor, now=database_now())
    return Discrepancy(
        kind="second_charge" if succeeded else "charge_without_order",
        reference=payment.reference,
        operation_id=operation.id,
        detail=f"The operation is recorded as {operation.status}, but the provider has"
        f" {format_amount(payment.amount, payment.currency)} {payment.status} for it.",
        is_detectable_locally=True,
    )


def recheck_reviews(merchant: Merchant, handler: str, *, actor: str) -> None:
    """Read unshipped orders that are under fraud review, in case the closing event was lost."""
    orders = Order.objects.filter(
        merchant=merchant,
        payment_handler=handler,
        fraud_warning=Order.FraudWarning.REVIEW,
        status__in=Order.UNSHIPPED,
    )
    # An unreadable provider leaves the warnings for the next reconciliation.
    with suppress(PaymentUnreadable):
        for order_id in orders.order_by("?").values_list("id", flat=True)[:MAX_REVIEWS]:
            sync_payment(order_id, actor=actor, request_id="")


def reconcile_older_payment(
    merchant: Merchant, handler: str, reference: str, *, actor: str
) -> Discrepancy | None:
    """Sync the refunds and disputes of a payment that may predate the period."""
    order = Order.objects.filter(
        merchant=merchant, payment_handler=handler, payment_reference=reference
    ).first()
    if order is None:
        return _sync_older_charge(merchant, handler, reference, actor=actor)
    change = sync_payment(order.id, actor=actor, request_id="")
    order.refresh_from_db()
    if change in UNCHANGED and not order.provider_differs:
        return None
    return Discrepancy(
        kind=ORDER_DIFFERED,
        reference=reference,
        order_id=order.id,
        detail=f"The payment changed at the provider; {change}.",
        repaired=not order.provider_differs,
        is_detectable_locally=bool(order.provider_differs),
    )


def _sync_older_charge(
    merchant: Merchant, handler: str, reference: str, *, actor: str
) -> Discrepancy | None:
    """Track refunds, and failed refunds, of an older charge that has no order."""
    operations = Operation.objects.filter(
        merchant=merchant, handler=handler, contradicted_by=reference
    ).exclude(contradicted_by="")
    orphans = OrphanCharge.objects.filter(
        merchant=merchant, handler=handler, reference=reference
    ).exclude(released_at=None)
    if not (operations or orphans):
        return None
    payment = read_payment(merchant, handler, reference)
    for operation in operations:
        sync_contradiction(operation.id, payment, now=database_now())
    return _orphan(merchant, handler, payment, actor=actor) if orphans else None
