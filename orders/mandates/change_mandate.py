"""Suspend, resume or revoke a mandate, and report the operations that it could not stop.

Every commit of `submitting` under a mandate holds its lock. A stop holds the same lock, so each
operation is either cancelled by it or was submitted before it.
"""

from __future__ import annotations

from collections.abc import Set as AbstractSet
from dataclasses import replace
from datetime import datetime, timedelta
from typing import Any

from django.db import connection
from django.db.models import Q
from django.db.models.functions import Now

from idempotency.claims import ClaimedKey
from idempotency.responses import ActionResponse, Claim
from idempotency.rows import write
from orders.cards.follow_mandate import follow_mandate
from orders.clock import database_now
from orders.core import audit_entries, events, locks
from orders.core.api_objects.mandate_documents import MandateChangeDocument, mandate_document
from orders.core.api_objects.operation_documents import operation_document
from orders.core.pending import WAITS_FOR_BUYER
from orders.core.responses import success_response
from orders.core.revocation_log import Kind, log_revocation
from orders.core.rules.mandate_rules import why_unusable
from orders.core.spending.budget_pauses import (
    LIFTED_BY_MERCHANT,
    can_lift,
    explain_pauses,
    pause_by,
    pauses_of,
)
from orders.core.spending.confirmations import Confirmation, use_confirmation
from orders.core.spending.mandate_usage import read_usage
from orders.errors import NotFound, ServiceError
from orders.mails.security_notices import spending_notice
from orders.mandates.change_limits import why_ended
from orders.models import Mandate, Operation
from orders.payments.cancel_operation import cancel_for_mandate
from orders.payments.retries import keys

SUSPEND, RESUME, REVOKE = "suspend", "resume", "revoke"
TARGETS = {
    SUSPEND: Mandate.Status.SUSPENDED,
    RESUME: Mandate.Status.ACTIVE,
    REVOKE: Mandate.Status.REVOKED,
}
RECENT = timedelta(minutes=1)


class CannotResume(ServiceError):
    """The mandate has ended, or is a budget that only its buyer can resume."""

    code = "invalid_transition"


def change_mandate(
    *, claim: Claim, action: str, confirmation: Confirmation | None = None, now: datetime
) -> ActionResponse:
    """Suspend, resume or revoke the mandate `claim.subject`; 200 with a `MandateChangeDocument`.

    The status, the cancellations and the stored response are one transaction. Stopping a mandate
    that is already stopped succeeds; suspending it again voids earlier approvals to resume it.
    Only resuming uses a confirmation.

    Raises:
        NotFound, CannotResume, KeyReused, and the errors of `use_confirmation`.
    """

    def change(key: ClaimedKey | None) -> keys.Change:
        mandate = locks.mandate(merchant_id=claim.merchant, mandate_id=claim.subject)
        if mandate is None:
            raise NotFound("No such mandate.")
        if action == RESUME:
            _allow_resume(mandate, claim, confirmation, now=now)
        return keys.Change(response=success_response(apply_change(mandate, action, claim, now=now)))

    try:
        response = keys.change_once(claim, change, mandate_id=claim.subject, now=now)
    except ServiceError as error:
        entry = None
        if isinstance(error, CannotResume):
            entry = audit_entries.rejected(
                claim,
                mutation_type="resume_mandate",
                code=error.code,
                reason=error.detail,
                preconditions=[{"name": "resumable", "passed": False}],
                now=now,
            )
            entry.handler_response["mandate_id"] = claim.subject
        keys.record_rejection(claim, error, entry, now=now)
        raise
    return keys.finish(claim, response, now=now)


def _allow_resume(
    mandate: Mandate, claim: Claim, confirmation: Confirmation | None, *, now: datetime
) -> None:
    if reason := why_ended(mandate, now=now):
        raise CannotResume(f"{reason} Create a new one.", violations=[reason])
    if mandate.status == Mandate.Status.SUSPENDED:
        if reason := why_only_buyer_resumes(mandate):
            raise CannotResume(reason, violations=[reason])
        if confirmation:  # an approval from before this suspension was for an earlier one
            confirmation = replace(confirmation, approved_after=mandate.updated_at)
        merchant = mandate.merchant
        rows = use_confirmation(
            confirmation, claim, merchant=merchant, used_for=mandate.id, now=now
        )
        change = f"resumed the mandate {mandate.id} of the agent “{mandate.agent}”"
        write([*rows, *spending_notice(claim, change, now=now)])


def why_only_buyer_resumes(mandate: Mandate) -> str:
    """Explain a paused budget of which the merchant can lift no pause; otherwise return ""."""
    if can_lift(mandate, LIFTED_BY_MERCHANT):
        return ""
    return explain_pauses(mandate, for_merchant=True)


def apply_change(
    mandate: Mandate,
    action: str,
    claim: Claim,
    *,
    pauses: AbstractSet[str] = frozenset(),
    now: datetime,
) -> dict[str, Any]:
    """Change a locked mandate and return the report. The caller must lock nothing afterwards.

    `pauses` are those of a budget to set, by default the actor's, or to lift, by default the
    merchant's. The budget stays suspended while it has another.
    """
    before, changed_at = mandate.status, database_now()
    is_changed = _change_status(mandate, action, pauses, actor=claim.actor)
    cancelled: list[Operation] = []
    if is_changed or mandate.status == Mandate.Status.SUSPENDED:  # which voids older approvals
        mandate.updated_at = changed_at
        write([mandate])
    if action == REVOKE and mandate.owner_id:  # a worker removes the method at the provider
        mandate.consents.filter(ended_at=None).update(ended_at=changed_at, next_sync_at=changed_at)
    if action != RESUME:
        cancelled = _cancel_queued(mandate, actor=claim.actor, now=now)
        hand_offs = mandate.operations.filter(WAITS_FOR_BUYER)
        hand_offs.update(next_look_at=Now())  # the look-up cancels them at the provider
    follow_mandate(mandate, claim, now=now)
    with connection.cursor() as cursor:  # so that the sums include the cancellations
        cursor.execute("SET CONSTRAINTS reservations_are_summed IMMEDIATE")
    document = mandate_document(mandate, read_usage(mandate.id, now=changed_at))
    submitted, spent = _held_and_spent(mandate, since=changed_at - RECENT)
    lists = {"cancelled": cancelled, "already_submitted": submitted, "recently_spent": spent}
    if is_changed:
        ids = {name: [operation.id for operation in rows] for name, rows in lists.items()}
        remaining = {"pauses": mandate.pauses} if mandate.owner_id else {}
        entry = audit_entries.decided(
            claim,
            f"{action}_mandate",
            from_status=before,
            to_status=mandate.status,
            facts={"mandate_id": mandate.id, **ids, **remaining},
            now=now,
        )
        event = events.resource_event(
            events.MANDATE_UPDATED, mandate, lambda: document, traceparent=claim.traceparent
        )
        write([mandate, entry, event])
    if action == REVOKE and is_changed:
        log_revocation(Kind.REVOKE_MANDATE, mandate.merchant_id, mandate=mandate.id)
    elif action == SUSPEND and not mandate.is_revoked:
        added = sorted(pauses or {pause_by(claim.actor)})
        log_revocation(Kind.SUSPEND_MANDATE, mandate.merchant_id, mandate=mandate.id, pauses=added)
    documents = {
        name: [operation_document(operation, for_merchant=True) for operation in rows]
        for name, rows in lists.items()
    }
    return MandateChangeDocument.of(mandate, mandate=document, **documents)


def _change_status(mandate: Mandate, action: str, pauses: AbstractSet[str], *, actor: str) -> bool:
    """Return whether the status or a budget's pauses changed."""
    if mandate.is_revoked:
        return False
    before = after = pauses_of(mandate)
    if action == RESUME:
        after = before - (pauses or LIFTED_BY_MERCHANT)
    elif action == SUSPEND and (mandate.owner_id or pauses or before):
        after = before | (pauses or {pause_by(actor)})
    mandate.pauses = sorted(after)
    if mandate.status == TARGETS[action] or (action == RESUME and after):
        return after != before
    getattr(mandate, action)()
    return True


def _cancel_queued(mandate: Mandate, *, actor: str, now: datetime) -> list[Operation]:
    """Cancel the stopped mandate's accepted operations that cannot have moved money."""
    error = why_unusable(mandate, now=now)
    if error is None or mandate.merchant.is_restoring():
        return []  # after a restore, an accepted operation may have been sent
    queued = mandate.operations.filter(status=Operation.Status.ACCEPTED).order_by("id")
    cancelled = []
    for operation in map(locks.operation, queued.values_list("id", flat=True)):
        if operation.status == Operation.Status.ACCEPTED and not operation.reference:
            cancel_for_mandate(operation, error, actor=actor, now=now)
            cancelled.append(operation)
    return cancelled


def _held_and_spent(
    mandate: Mandate, *, since: datetime
) -> tuple[list[Operation], list[Operation]]:
    """Return the operations that still hold money, and those that spent some since that time.

    One query reads both, so an operation that settles meanwhile is in one of the lists.
    """
    has_spent = Q(spent__gt=0) | Q(late__gt=0)
    rows = mandate.reservations.filter(Q(held__gt=0) | Q(has_spent, spent_at__gte=since))
    reservations = list(rows.select_related("operation").order_by("operation_id"))
    return (
        [reservation.operation for reservation in reservations if reservation.held],
        [reservation.operation for reservation in reservations if not reservation.held],
    )
