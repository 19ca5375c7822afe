"""Hold an orphan: a charge that the provider has, and whose operation this database has lost."""

from __future__ import annotations

from datetime import datetime

from django.db import transaction

from audit.models import MutationAttempt
from audit.record import record, single_phase_entry
from idempotency.responses import Claim
from idempotency.rows import write
from orders.core import locks
from orders.core.lost_commits import pause_if_lost
from orders.core.spending.lost_spends import count_lost
from orders.handlers.base import ProviderPayment
from orders.models import CheckoutSession, Merchant, Operation, OrphanCharge
from orders.payments.effects.merchant_orders import sync_merchant_order_hold


@transaction.atomic(durable=True)
def hold_orphan(
    *, merchant: Merchant, handler: str, payment: ProviderPayment, actor: str, now: datetime
) -> OrphanCharge:
    """Record a payment whose operation is lost, and hold its checkout if that still exists.

    A known orphan is left unchanged, unless it was released after a refund or dispute and the funds
    have since returned to the merchant.
    """
    pause_if_lost(payment.operation_id)
    checkout = checkout_of(merchant, payment.checkout_id)
    # A retry of the original request takes the same lock, and may have just recovered the payment.
    charges = Operation.objects.filter(
        merchant=merchant, handler=handler, type=Operation.Type.CHARGE
    )
    orphan, is_new = OrphanCharge.objects.get_or_create(
        merchant=merchant,
        handler=handler,
        reference=payment.reference,
        defaults={
            "operation_name": payment.operation_id,
            "planned_order_id": payment.order_id,
            "request_digits": payment.request_digits,
            "checkout_session_id": payment.checkout_id,
            "shop_order_digits": payment.shop_order_digits,
            "amount": payment.amount,
            "currency": payment.currency,
            "made_at": payment.made_at or now,  # the latest possible time holds most checkouts
            "found_at": now,
            "needs_check": True,
            "operation": charges.filter(reference=payment.reference).first(),
        },
    )
    was_released = orphan.released_at is not None and bool(orphan.checkout_session_id)
    has_returned = was_released and bool(payment.reversals) and payment.is_kept
    if has_returned:
        orphan.released_at = None
        orphan.save(update_fields=["released_at"])
    if (is_new or has_returned) and orphan.is_held:
        record([orphan_audit_entry(orphan, "held", actor=actor, now=now)])
        amount = payment.captured_amount or payment.amount
        count_lost(orphan, amount=amount, returned=payment.refunded_amount, made_at=orphan.made_at)
    if orphan.is_held and checkout and checkout.status == CheckoutSession.Status.OPEN:
        checkout.begin()
        write([checkout, *sync_merchant_order_hold(checkout)])
    return orphan


def checkout_of(merchant: Merchant, checkout_id: str) -> CheckoutSession | None:
    """Lock and return the checkout that a charge names; None if there is no such checkout."""
    if not checkout_id:
        return None
    return locks.checkout(merchant_id=merchant.id, checkout_id=checkout_id)


def orphan_audit_entry(
    orphan: OrphanCharge, status: str, *, actor: str, now: datetime, claim: Claim | None = None
) -> MutationAttempt:
    """Return the audit entry for an orphan's new status."""
    return single_phase_entry(
        "orphan_charge",
        now=now,
        merchant_id=orphan.merchant_id,
        checkout_session_id=orphan.checkout_session_id,
        order_id=orphan.planned_order_id,
        operation_id=orphan.operation_name,
        idempotency_key=claim.key if claim else "",
        actor=actor,
        local_status=status,
        handler_response={
            "reference": orphan.reference,
            "amount": orphan.amount,
            "currency": orphan.currency,
        },
        request_id=claim.request_id if claim else "",
        traceparent=claim.traceparent if claim else "",
    )
