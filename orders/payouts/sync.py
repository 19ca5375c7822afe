"""Sync a payout with its current state at the provider."""

from __future__ import annotations

from enum import StrEnum

import structlog
from django.db import connection, transaction

from idempotency.rows import write
from orders.base.id_formats import OPERATION_ID
from orders.clock import database_now
from orders.core import audit_entries, locks
from orders.core.api_objects.payout_documents import payout_changed
from orders.core.lost_commits import pause_if_lost
from orders.core.spending.lost_spends import count_lost, release_adopted_spend, release_lost
from orders.handlers.base import (
    CHECK_PREFIX,
    KEY_TAKEN_CODES,
    PROVIDER,
    SETTLED_MANUALLY,
    Outcome,
    Result,
)
from orders.handlers.modes import provider_mode
from orders.handlers.payouts import PayoutState, ProviderPayout, provider_for
from orders.handlers.registry import handler_for
from orders.models import Merchant, Operation, OrphanPayout
from orders.payments import look_up
from orders.payments.effects import reservations
from orders.payments.settle import settle
from orders.payments.sync.provider_changes import PaymentUnreadable

log = structlog.get_logger(__name__)

Status = Operation.Status


class Sync(StrEnum):
    """The result of syncing a payout."""

    NOT_OURS = "no payout of ours"
    UNCHANGED = "nothing new"
    SETTLED = "its operation was settled"
    RETURNED = "money came back"
    LATE = "it contradicts an operation that had ended"
    ORPHANED = "its operation is lost"
    UNIDENTIFIED = "its operation is lost, and its recipient is not shown yet"
    MISMATCH = "its amount or status differs"
    UNSETTLED = "its operation has yet to record it"  # try again later


def read_payout(merchant: Merchant, handler: str, reference: str) -> ProviderPayout:
    """Return a payout's current state. Raises `PaymentUnreadable`."""
    provider = provider_for(handler_for(handler, merchant))
    connection.close()
    current = provider.read_payout(reference)
    if current is None:
        raise PaymentUnreadable("The payout cannot be read from the provider right now.")
    return current


def sync_payout(merchant: Merchant, handler: str, current: ProviderPayout, *, actor: str) -> Sync:
    """Settle, contradict or update the payout's operation. Sends nothing, and can be repeated."""
    attempts = Operation.objects.filter(
        merchant=merchant, handler=handler, type=Operation.Type.PAYOUT
    )
    attempt = attempts.filter(root_id=current.operation_id).first()
    if attempt is None:
        return _sync_lost(merchant, handler, current, actor=actor)
    operation, result = attempt.latest_attempt(), Sync.UNCHANGED
    if operation.status in (Status.SUBMITTING, Status.INDETERMINATE):
        look_up.look_up(operation.id, actor=actor, now=database_now(), reference=current.reference)
        operation, result = attempt.latest_attempt(), Sync.SETTLED
        if not operation.is_final:
            return _result_for_open_operation(operation, current)
    if operation.status == Status.SUCCEEDED and operation.reference == current.reference:
        if not operation.matches_amount(current.amount, current.currency):
            return Sync.MISMATCH
        if current.state is PayoutState.PENDING and result is Sync.UNCHANGED:
            return Sync.MISMATCH
        return Sync.RETURNED if _record_return(operation, current, actor=actor) else result
    if current.state is PayoutState.FAILED or operation.contradicted_by == current.reference:
        return result
    failed_at_provider = (
        operation.reference == current.reference and operation.error_code != SETTLED_MANUALLY
    )
    if current.state is PayoutState.PENDING and failed_at_provider:
        return result  # read just before it failed
    settle(operation.id, _outcome(current), actor=actor, now=database_now())
    return Sync.LATE


def _result_for_open_operation(operation: Operation, current: ProviderPayout) -> Sync:
    if not operation.matches_amount(current.amount, current.currency) and operation.reference:
        return Sync.MISMATCH
    is_known = operation.is_waiting and current.state is PayoutState.PENDING
    return Sync.UNCHANGED if is_known else Sync.UNSETTLED


def _outcome(current: ProviderPayout) -> Outcome:
    is_paid = current.state is PayoutState.PAID
    return Outcome(
        result=Result.SUCCEEDED if is_paid else Result.UNKNOWN,
        waiting_for="" if is_paid else PROVIDER,
        reference=current.reference,
        amount=current.amount,
        currency=current.currency,
    )


def _record_return(paid: Operation, current: ProviderPayout, *, actor: str) -> bool:
    """Record a paid payout's returned amount, and return whether it increased.

    The total only grows, so an older read cannot undo a newer one.
    """
    has_failed = current.state is PayoutState.FAILED
    returned = paid.amount if has_failed else min(current.returned_amount, paid.amount)
    if not returned:
        return False
    with transaction.atomic(durable=True):
        operation, now = locks.operation(paid.id), database_now()
        payout = operation.payout
        assert payout is not None, "a constraint requires it"
        if returned <= payout.amount_returned:
            return False
        rows = payout_changed(payout, amount_returned=returned, now=now)
        if payout.mandate.refunds_restore:
            rows += reservations.count(operation, spent=operation.amount - returned)
        facts = {
            "payout_id": payout.id,
            "mandate_id": payout.mandate_id,
            "reference": current.reference,
            "amount_returned": returned,
            "currency": payout.currency,
        }
        entry = audit_entries.change_entry(
            "payout_returned", actor=actor, now=now, facts=facts, merchant_id=payout.merchant_id
        )
        entry.operation_id = operation.id
        write([*rows, entry])
    return True


def _sync_lost(merchant: Merchant, handler: str, current: ProviderPayout, *, actor: str) -> Sync:
    """Hold the reference of a payout that this merchant made, and that the database has lost."""
    is_probe = current.operation_id.startswith(CHECK_PREFIX)
    if is_probe or not OPERATION_ID.fullmatch(current.operation_id):
        return Sync.NOT_OURS
    if current.state is PayoutState.PENDING and not current.destination:
        return Sync.UNIDENTIFIED
    if current.merchant_id != merchant.id:
        return Sync.NOT_OURS
    pause_if_lost(current.operation_id)
    if _rename_retry(merchant, handler, current):
        return sync_payout(merchant, handler, current, actor=actor)
    identity = {"merchant": merchant, "handler": handler, "provider_reference": current.reference}
    if current.state is PayoutState.FAILED:
        release_lost(current.operation_id, current.reference)
        OrphanPayout.held().filter(**identity).delete()
        return Sync.UNCHANGED
    details = {"reference": current.note, "livemode": provider_mode(handler, merchant)}
    orphan, is_new = OrphanPayout.objects.get_or_create(
        **identity,
        defaults={
            "operation_name": current.operation_id,
            "destination": current.destination,
            "reference_digest": current.reference_digest,
            **details,
            "amount": current.amount,
            "currency": current.currency,
            "found_at": database_now(),
        },
    )
    if is_new:
        log.error("orphan_payout", merchant=merchant.id, reference=current.reference)
    else:  # 0.3.0 stored only the digest
        OrphanPayout.objects.filter(**identity, reference="").update(**details)
    if orphan.payout_id is None:
        made_at = current.created_at or orphan.found_at
        count_lost(orphan, amount=current.amount, returned=current.returned_amount, made_at=made_at)
    return Sync.ORPHANED


@transaction.atomic(durable=True)
def _rename_retry(merchant: Merchant, handler: str, current: ProviderPayout) -> bool:
    """Give the lost operation's id to its retry, whose key the provider has rejected as used."""
    retries = Operation.objects.filter(
        merchant=merchant,
        handler=handler,
        type=Operation.Type.PAYOUT,
        status=Status.INDETERMINATE,
        error_code__in=KEY_TAKEN_CODES,
        amount=current.amount,
        currency=current.currency,
    )
    for retry in retries.select_related("payout__beneficiary"):
        if retry.payout and retry.payout.reference_digest == current.reference_digest:
            operation = locks.operation(retry.id)
            if operation.is_final or operation.reference:
                return False
            operation.root_id, operation.reference = current.operation_id, current.reference
            write([operation])
            release_adopted_spend(operation)
            retry.payout.orphans().filter(provider_reference=current.reference).update(
                payout=retry.payout
            )
            return True
    return False
