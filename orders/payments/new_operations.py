"""Turn a plan into its operation and the rows that are committed with it."""

from __future__ import annotations

from copy import copy
from datetime import datetime

from audit.record import new_mutation_id
from idempotency.rows import Rows
from orders.base.bank_methods import BANK_METHODS
from orders.core import audit_entries, events
from orders.core.order_serials import serial_on_write
from orders.core.rules.provider_rules import MODE_CHANGED, has_other_mode, require_offered_provider
from orders.core.rules.restore_rules import reject_after_restore, reject_if_may_be_paid
from orders.handlers.base import Handler
from orders.handlers.modes import livemode_of
from orders.handlers.registry import handler_for
from orders.models import Operation, ProviderCredential, StockHold
from orders.models.operations import Subject, handler_key
from orders.models.orders import key_digest
from orders.payments import exclusive_tokens
from orders.payments.approvals import use_approval
from orders.payments.effects.reservations import reserve
from orders.payments.plans import AttemptContext, Plan
from orders.payments.provider_time import begin_sending
from orders.payments.retries.keys import KeyReused


def plan_operation(
    context: AttemptContext, plan: Plan, *, respond_async: bool, now: datetime
) -> tuple[Operation, Handler, Rows]:
    """Return the operation, its handler and every row to write.

    Raises:
        ClosedAfterRestore, Invalid, MandateError, NeedsPrerequisite
    """
    if not (plan.spend and plan.spend.is_unapproved):  # unapproved spending sends no request
        reject_after_restore(plan.target.merchant, plan.handler)
    has_paid = plan.earlier and plan.earlier.contradicted_by
    if plan.type == Operation.Type.CHARGE and plan.checkout and not has_paid:
        reject_if_may_be_paid(plan.checkout)
    merchant = copy(plan.target.merchant)
    credential = ProviderCredential.of(merchant, plan.handler)
    credential.pin_to(merchant)
    handler = handler_for(plan.handler, merchant)
    operation = _build_operation(context, plan, plan.target, handler, now=now)
    require_offered_provider(operation, credential)
    reserved = reserve(operation, plan.spend, earlier=plan.earlier, now=context.key.snapshot_at)
    approved = use_approval(operation, plan.spend, context.claim, now=context.key.snapshot_at)
    if not (respond_async or plan.queued):
        begin_sending(operation, handler, at=context.key.snapshot_at, is_inbound=plan.inbound)
    entry = audit_entries.attempted(operation, plan.preconditions)
    changed = plan.changed
    if operation.is_excluded:
        changed = [row for row in changed if not isinstance(row, StockHold)]
    rows = [*changed, operation, *reserved, *approved, entry, events.order_intent(operation)]
    return operation, handler, rows


def _build_operation(
    context: AttemptContext, plan: Plan, subject: Subject, handler: Handler, *, now: datetime
) -> Operation:
    """Return an unsaved operation with everything that a worker needs to send it."""
    claim, key, earlier, merchant = context.claim, context.key, plan.earlier, subject.merchant
    request_digest = key_digest(merchant=claim.merchant, key=claim.key, generation=key.generation)
    metadata = (
        plan.checkout.provider_metadata(request_digest)
        if plan.checkout
        else {"sarvex_request": request_digest}
    )
    metadata |= plan.handler_request.get("metadata", {}) if plan.subject else {}
    operation = Operation(
        id=context.operation_id,
        merchant=merchant,
        type=plan.type,
        amount=plan.amount,
        currency=subject.currency,
        handler=plan.handler,
        handler_key=handler_key(
            merchant=claim.merchant,
            key=claim.key,
            generation=key.generation,
            max_length=handler.longest_key,
        ),
        handler_request={**plan.handler_request, "metadata": metadata},
        livemode=plan.order.livemode if plan.order else livemode_of(handler),
        mandate=plan.mandate,
        order=plan.order,
        planned_order_id=plan.planned_order_id,
        record_id=key.record_id,
        idempotency_key=claim.key,
        generation=key.generation,
        mutation_id=new_mutation_id(),
        root_id=context.operation_id,
        actor=claim.actor,
        request_id=claim.request_id,
        traceparent=claim.traceparent,
        created_at=now,
    )
    setattr(operation, operation.subject_field, subject)
    if plan.type == Operation.Type.CHARGE:
        operation.planned_serial = serial_on_write(merchant.id)
    if (method := plan.handler_request.get("method")) in BANK_METHODS:
        operation.payment_method = {"type": method}  # the provider reports it only at the end
    if plan.checkout and handler.capabilities.exclusive_tokens:
        operation.token_digest = exclusive_tokens.digest(plan)
    if earlier is not None:
        _link_retry(earlier, operation, plan)
    return operation


def _link_retry(earlier: Operation, operation: Operation, plan: Plan) -> None:
    """Make `operation` a retry of `earlier`, with the same provider key and metadata."""
    operation.root_id, operation.reference = earlier.root_id, earlier.contradicted_by
    operation.handler_key = earlier.handler_key or operation.handler_key
    operation.prepared = earlier.prepared
    if operation.reference and earlier.livemode is not None:
        operation.livemode = earlier.livemode
    elif plan.type == Operation.Type.PAYOUT and has_other_mode(operation, earlier.livemode):
        # Unlike a payment token, an email address works in both modes.
        raise KeyReused(f"{MODE_CHANGED} Nothing was sent. Use a new key for a new payout.")
    # Omit the metadata if the first attempt was sent without any, or was lost from the database.
    metadata = earlier.handler_request.get("metadata")
    operation.handler_request = {
        **plan.handler_request, **({"metadata": metadata} if metadata else {})
    }  # fmt: skip
    attempts = Operation.objects.filter(merchant=operation.merchant, handler=earlier.handler)
    # Cancelled attempts count too.
    operation.retry_count = attempts.filter(handler_key=operation.handler_key).count()
