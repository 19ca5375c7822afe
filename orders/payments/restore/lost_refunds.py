"""Find refunds that Sarvex created but whose operation the database has lost.

They count as external refunds. A retry of the original request recovers its refund instead of
sending it again.
"""

from __future__ import annotations

from django.db.models import F

from idempotency.responses import Claim
from orders.models import ExternalMovement, Operation, Order
from orders.models.orders import key_digest
from orders.payments.plans import AttemptContext


def may_have_lost_refunds(claim: Claim) -> bool:
    """Whether the order's charge was lost and recovered, and its payment not synced since.

    The recovery subscriber syncs the payment shortly after the order is recreated, but a retry of a
    lost refund can arrive first.
    """
    charges = Operation.objects.filter(
        merchant_id=claim.merchant,
        order_id=claim.subject,
        order__provider_seen_at=None,
        type=Operation.Type.CHARGE,
        status=Operation.Status.SUCCEEDED,
    )
    charge = charges.exclude(root_id=F("id")).first()
    return charge is not None and charge.recovers_lost_operation


def lost_refund(context: AttemptContext, order: Order) -> Operation | None:
    """Return an unsaved operation for the lost refund that this request created, if any.

    It serves as the earlier attempt, so the new operation recovers the refund and is not sent. The
    order must be locked.
    """
    claim = context.claim
    request_digest = key_digest(
        merchant=claim.merchant, key=claim.key, generation=context.key.generation
    )
    movement = ExternalMovement.lost_refunds(order).filter(request_digits=request_digest).first()
    if movement is None:
        return None
    return Operation(
        id=context.operation_id,
        merchant_id=claim.merchant,
        type=Operation.Type.REFUND,
        status=Operation.Status.FAILED,
        amount=movement.amount,
        currency=movement.currency,
        handler=movement.handler,
        actor=claim.actor,
        request_id=claim.request_id,
        traceparent=claim.traceparent,
        idempotency_key=claim.key,
        generation=context.key.generation,
        root_id=movement.operation_name,
        contradicted_by=movement.reference,
    )
