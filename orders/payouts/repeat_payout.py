"""Repeat a payout whose response was lost, at a provider that cannot be searched.

The provider rejects a duplicate and names the first payout, or pays if there was none. So a repeat
can move money, and only staff can request one.
"""

from __future__ import annotations

from dataclasses import replace
from datetime import datetime

from django.conf import settings
from django.db import connection

from idempotency.claims import ClaimedKey
from idempotency.responses import ActionResponse, Claim
from orders.clock import Stopwatch, database_now
from orders.core import audit_entries, locks
from orders.core.api_objects.operation_documents import operation_document
from orders.core.responses import success_response
from orders.core.rules.mandate_rules import why_unusable
from orders.core.rules.restore_rules import reject_after_restore
from orders.errors import Invalid, ServiceError, first_or_404
from orders.handlers.base import Handler, Result
from orders.handlers.calls import provider_call
from orders.handlers.payouts import provider_class, provider_for
from orders.handlers.registry import handler_for
from orders.models import Operation
from orders.payments import look_up
from orders.payments.movements.payout import payout_request
from orders.payments.outcomes import absences
from orders.payments.retries import keys
from orders.payments.settle import settle

ROUTE = "repeat_payout"


class NotRepeatable(ServiceError):
    """A repeat is not needed, or could pay twice."""

    code = "invalid_transition"

    def __init__(self, reason: str) -> None:
        super().__init__(f"The payout cannot be repeated. {reason}", violations=[reason])


def why_not_repeatable(operation: Operation, *, now: datetime) -> str:
    """Return why staff cannot repeat the operation now, or "". Makes no provider call."""
    payout = operation.payout
    window = provider_class(operation.handler).repeat_window if payout else None
    if payout is None or window is None:
        return "The provider has no safe way to repeat this operation."
    if not operation.is_unknown or operation.reference:
        return "The provider has already reported on it."
    if not look_up.is_submission_stale(operation, now=now):
        return "The first request may still be in progress. Wait a minute."
    first_sent_at = min(payout.created_at, absences.first_submitted_at(operation) or now)
    if now - first_sent_at >= window:
        return f"After {window.days} days, the provider may no longer reject a duplicate."
    if payout.is_reference_taken():
        return "Another payout to its destination has the same reference."
    return ""


def repeat_payout(
    *,
    operation_id: str,
    claim: Claim,
    reason: str,
    accept_stopped_mandate: bool = False,
    now: datetime,
) -> ActionResponse:
    """Audit the request, resend the payout once, and return the operation's current state.

    A retry with the same key sends nothing. If the mandate is suspended, revoked or expired, the
    user must accept that the repeat may pay.

    Raises:
        NotFound, NotRepeatable, Invalid, KeyReused, ClosedAfterRestore
    """
    if not reason.strip():
        raise Invalid("A reason is required.", errors={"reason": ["Describe what you checked."]})
    operations = Operation.objects.filter(merchant_id=claim.merchant, id=operation_id)
    operation = first_or_404(operations, "No such operation.")
    handler = handler_for(operation.handler, operation.merchant)
    risk, begun_at = _duplicate_risk(operation, handler), Stopwatch.now()

    def audit(key: ClaimedKey | None) -> keys.Change:
        locked, at = locks.operation(operation_id), database_now()
        reject_after_restore(locked.merchant, locked.handler)
        if violation := why_not_repeatable(locked, now=at) or risk:
            raise NotRepeatable(violation)
        stopped = locked.mandate and why_unusable(locked.mandate, now=at)
        if stopped and not accept_stopped_mandate:
            message = f"{stopped.reason} Confirm that you accept that the repeat may pay."
            raise Invalid(message, errors={"accept_stopped_mandate": [message]})
        # From now on, marking it as failed requires the user to accept a late completion.
        locked.may_complete_late = True
        facts = {"payout_id": locked.payout_id, "accepted_stopped_mandate": bool(stopped)}
        entry = audit_entries.decided(
            claim, ROUTE, operation=locked, facts=facts, reason=reason, now=now
        )
        response = success_response(operation_document(locked))
        return keys.Change(response=response, result_id=operation_id, rows=[locked, entry])

    audited = keys.change_once(claim, audit, mandate_id=operation.mandate_id or "", now=now)
    if not audited.replayed:
        _send(operation, handler, begun_at=begun_at, actor=claim.actor)
    operation.refresh_from_db()
    return replace(audited, body=success_response(operation_document(operation)).body)


def _duplicate_risk(operation: Operation, handler: Handler) -> str:
    """Return why the provider might not recognise a duplicate, by its own account and clock."""
    if operation.payout_id is None:
        return ""
    is_same_key = operation.credentials == handler.credentials
    if not is_same_key and absences.account_mismatch_code(operation, handler):
        return "The merchant's credentials may belong to a different account now."
    window, sent_at = provider_class(operation.handler).repeat_window, operation.provider_sent_at
    provider_now = handler.clock.now()
    if window and sent_at and provider_now and provider_now - sent_at >= window:
        return f"By the provider's clock, it was sent more than {window.days} days ago."
    return ""


def _send(operation: Operation, handler: Handler, *, begun_at: Stopwatch, actor: str) -> None:
    connection.close()
    time_left = settings.SARVEX_STALE_AFTER - settings.SARVEX_PROVIDER_TIMEOUT - begun_at.ago()
    request = payout_request(operation, begin_within=time_left)
    with provider_call(operation) as call:
        outcome = call.ended(provider_for(handler).repeat_payout(request))
    if outcome.result is Result.NOT_SENT or not outcome.reference:
        # A repeat that had no effect says nothing about the first request.
        outcome = replace(outcome, result=Result.UNKNOWN)
    settle(operation.id, outcome, actor=actor, now=database_now())
