"""Lost refunds: refunds of ours that the provider has and whose operation this database has lost.

They are counted as external movements. The same request takes its refund up instead of sending it.
"""

from __future__ import annotations

from django.db.models import F

from idempotency.responses import Claim
from orders.models import ExternalMovement, Operation, Order
from orders.models.orders import request_digits
from orders.payments.plans import Turn


def may_have_lost_refunds(claim: Claim) -> bool:
    """Whether the database had lost the charge of the claim's order, and nobody has read it since.

    The charge's guardian does so a moment after the order is made again, and a refund that was lost
    with it may be asked for before.
    """
    charges = Operation.objects.filter(
        merchant_id=claim.merchant,
        order_id=claim.subject,
        order__provider_seen_at=None,
        type=Operation.Type.CHARGE,
        status=Operation.Status.SUCCEEDED,
    )
    charge = charges.exclude(root_id=F("id")).first()
    return charge is not None and charge.takes_up_a_lost_one


def lost_refund(turn: Turn, order: Order) -> Operation | None:
    """Return the refund that the request has made already and that the database has lost, if any.

    It is the try to go on from: the operation to be written down takes it up instead of sending.
    The order is locked.
    """
    claim = turn.claim
    digits = request_digits(merchant=claim.merchant, key=claim.key, generation=turn.key.generation)
    movement = ExternalMovement.lost_refunds(order).filter(request_digits=digits).first()
    if movement is None:
        return None
    return Operation(
        id=turn.operation_id,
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
        generation=turn.key.generation,
        root_id=movement.operation_name,
        contradicted_by=movement.reference,
    )
