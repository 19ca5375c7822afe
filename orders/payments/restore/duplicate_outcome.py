"""Detect a queued operation that would duplicate a payment made since it was accepted."""

from __future__ import annotations

from orders.handlers.base import Outcome, Result
from orders.models import ExternalMovement, Operation, OrphanCharge
from orders.payments.restore.lost_requests import operation_digest

PAID_FOR = Outcome(
    result=Result.NOT_SENT,
    code="paid_for",
    message="Not sent: the provider has a payment that may be for the same purchase.",
)
PAID_OUT = Outcome(
    result=Result.NOT_SENT,
    code="paid_out",
    message="Not sent: the provider has another payout with the same reference.",
)
REFUNDED = Outcome(
    result=Result.NOT_SENT,
    code="refunded",
    message="Not sent: the same amount has since been refunded at the provider.",
)


def duplicate_outcome(operation: Operation) -> Outcome | None:
    """Return a "not sent" outcome if sending a queued operation could create a duplicate.

    The cases are another request's orphan charge, a refund made in the provider's dashboard, and a
    payout with the same reference that was found late.
    """
    if operation.reference:
        return None
    if operation.type == Operation.Type.CHARGE:
        orphans = OrphanCharge.held_for(operation.purchase)
        is_paid_for = orphans.exclude(request_digits=operation_digest(operation)).exists()
        return PAID_FOR if is_paid_for else None
    if operation.type == Operation.Type.REFUND:
        return REFUNDED if ExternalMovement.made_instead_of(operation).exists() else None
    if operation.payout and operation.payout.is_reference_taken():
        return PAID_OUT
    return None
