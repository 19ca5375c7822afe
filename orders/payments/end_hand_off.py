"""End a bank's challenge early: move its deadline to now, so that a look-up cancels the payment."""

from __future__ import annotations

from django.db import transaction

from idempotency.responses import Claim
from idempotency.rows import write
from orders.clock import database_now
from orders.core import audit_entries, locks
from orders.core.rules.restore_rules import reject_after_restore
from orders.errors import ServiceError
from orders.handlers.base import PROVIDER
from orders.handlers.registry import label_of
from orders.models import Operation
from orders.payments.look_up import look_up
from orders.payments.outcomes import hand_offs


class CannotEnd(ServiceError):
    """The operation has no challenge that Sarvex can cancel."""

    code = "invalid_transition"


def why_cannot_end(operation: Operation) -> str:
    """Return why the operation's challenge cannot be ended; "" if it can, or has its outcome."""
    if operation.action_expires_at is None:
        return "The operation is not waiting for the buyer to authenticate."
    if operation.is_final:
        return ""
    if operation.continued_at or operation.waiting_for == PROVIDER:
        return "The buyer has finished authenticating, so the payment may have gone through."
    if bank := operation.bank_method:
        return (
            f"The buyer's bank may still take this {bank.name} payment. It ends when they cancel it"
            " there, or when it expires."
        )
    if not hand_offs.can_cancel(operation):
        return (
            f"Sarvex cannot cancel a payment that is in progress at {label_of(operation.handler)}."
        )
    return ""


def end_hand_off(*, operation_id: str, claim: Claim) -> Operation:
    """Ask the provider to cancel a charge that waits for its buyer. It is safe to repeat.

    The returned charge has failed if the provider confirmed, and succeeded if the buyer paid first.
    Otherwise it keeps its holds, and a worker continues.

    Raises:
        CannotEnd, ClosedAfterRestore
    """
    if error := _expire(operation_id, claim):
        raise error
    look_up(operation_id, actor=claim.actor, now=database_now())
    return Operation.objects.get(id=operation_id)


@transaction.atomic(durable=True)
def _expire(operation_id: str, claim: Claim) -> CannotEnd | None:
    """`continue_charge` checks the deadline under the same lock, so only one of them proceeds."""
    operation, now = locks.operation(operation_id), database_now()
    if reason := why_cannot_end(operation):
        entry = audit_entries.rejected(
            claim,
            mutation_type=hand_offs.END,
            code=CannotEnd.code,
            reason=reason,
            preconditions=[{"name": "awaits_authentication", "passed": False}],
            operation=operation,
            now=now,
        )
        write([entry])
        return CannotEnd(reason, violations=[reason])
    if hand_offs.is_open(operation, now=now):
        reject_after_restore(operation.merchant, operation.handler)
        operation.action_expires_at = operation.next_look_at = now
        write(
            [operation, audit_entries.decided(claim, hand_offs.END, operation=operation, now=now)]
        )
    return None
