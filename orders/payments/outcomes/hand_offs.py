"""Hand a charge off to the buyer for authentication, and decide when to cancel it.

The buyer can pay until the provider has cancelled the payment. A failed challenge or a passed
deadline is therefore only a reason to cancel, never proof that nothing was charged.
"""

from __future__ import annotations

from dataclasses import replace
from datetime import datetime, timedelta

from django.conf import settings
from django.db import connection
from django.db.models.functions import Coalesce, Now
from django.utils.crypto import constant_time_compare, salted_hmac

from audit.models import MutationAttempt
from idempotency.responses import Claim
from orders.handlers.base import BANK_UNANSWERED, BUYER, Outcome, Result
from orders.handlers.defaults import implements
from orders.handlers.look_up_request import LookUpRequest
from orders.handlers.registry import handler_for
from orders.models import Mandate, Operation
from orders.models.secrets import encrypt
from orders.payments.outcomes import absences

EXPIRED = "authentication_expired"
CANCELED = "authentication_canceled"
MANDATE_STOPPED = "mandate_stopped"
END = "end_authentication"  # the audit entry of a deadline that was moved forward on request
# A cancellation may not close the page of a bank payment, where the buyer could then be debited.
# So the bank or the provider must end it, and Sarvex cancels only long after such a page expires.
BANK_TIMEOUT = timedelta(hours=2)


def new_link(claim: Claim, *, base_url: str) -> str:
    """Return the buyer's link. It is derived, so a retry after a database restore revives it."""
    request = f"{claim.fingerprint}:{claim.key}"
    secret = salted_hmac("sarvex.hand-off", request, algorithm="sha256").hexdigest()[:32]
    # Log masking removes whatever follows `_secret_`.
    return f"{base_url.rstrip('/')}/pay/{claim.subject}_secret_{secret}"


def find_charge(link: str) -> Operation | None:
    """Return the latest attempt of the charge whose link ends in this path segment."""
    checkout_id = link.partition("_secret_")[0]
    for charge in Operation.objects.filter(checkout_id=checkout_id, type=Operation.Type.CHARGE):
        if constant_time_compare(charge.hand_off_url.rpartition("/")[2], link):
            return charge.latest_attempt()
    return None


def store_action_url(operation: Operation, outcome: Outcome) -> None:
    """Encrypt the challenge's URL into the operation, if its handler needs a second request."""
    if outcome.action_url and implements(
        handler_for(operation.handler, operation.merchant), "continue_charge"
    ):
        operation.action_url_sealed = encrypt(outcome.action_url)


def is_open(operation: Operation, *, now: datetime) -> bool:
    """Whether the buyer may still authenticate."""
    is_unresolved = operation.status == Operation.Status.INDETERMINATE
    return is_unresolved and not operation.cancel_requested_at and now < deadline(operation)


def deadline(operation: Operation) -> datetime:
    """Return when the buyer's time to authenticate ends, by the database's clock."""
    assert operation.submitted_at is not None, "only a submitted charge is handed off"
    timeout: timedelta = settings.SARVEX_BUYER_ACTION_TIMEOUT
    if operation.bank_method:
        timeout = max(timeout, BANK_TIMEOUT)
    expires_at = operation.action_expires_at or operation.submitted_at + timeout
    stopped_at = _stopped_at(operation)
    return min(expires_at, stopped_at) if stopped_at else expires_at


def _stopped_at(operation: Operation) -> datetime | None:
    """Return when the operation's mandate was suspended or revoked; None if it is active."""
    mandate = operation.mandate
    return mandate.updated_at if mandate and mandate.status != Mandate.Status.ACTIVE else None


def must_cancel(operation: Operation, outcome: Outcome, *, now: datetime) -> bool:
    """Whether a look-up found a failed or expired hand-off, or a charge that it cannot resolve."""
    if operation.type != Operation.Type.CHARGE or outcome.result is not Result.UNKNOWN:
        return False
    if operation.merchant.is_restoring(operation.handler):
        # The restore may be a trial, or have lost the charge's second request, webhook and order.
        return False
    is_due = outcome.needs_cancel or _is_expired(operation, outcome, now=now)
    return is_due and can_cancel(operation)


def is_stranded(operation: Operation, outcome: Outcome, *, now: datetime) -> bool:
    """Whether the buyer's deadline has passed and the handler cannot cancel the payment."""
    return _is_expired(operation, outcome, now=now) and not can_cancel(operation)


def _is_expired(operation: Operation, outcome: Outcome, *, now: datetime) -> bool:
    return outcome.waiting_for == BUYER and deadline(operation) <= now


def can_cancel(operation: Operation) -> bool:
    return implements(handler_for(operation.handler, operation.merchant), "cancel_charge")


def cancel(operation: Operation, request: LookUpRequest, found: Outcome) -> Outcome:
    """Cancel the payment that a look-up `found`; the outcome is a success if the buyer paid."""
    handler = handler_for(operation.handler, operation.merchant)
    # Without the provider's id, a cancellation in another account would seem to end the charge.
    if not found.reference and (reason := absences.account_mismatch_code(operation, handler)):
        message = (
            f"The charge cannot be cancelled, because {absences.INCONCLUSIVE_REASONS[reason]}."
        )
        return Outcome(result=Result.UNKNOWN, code=reason, message=message)
    if not _record_cancel_request(operation):
        return found
    outcome = handler.cancel_charge(
        replace(request, reference=found.reference, hands_off=True, cancel_requested=True)
    )
    if outcome.result in (Result.SUCCEEDED, Result.DECLINED):
        return outcome
    return Outcome(
        result=Result.UNKNOWN,
        reference=found.reference,
        waiting_for="" if outcome.waiting_for == BUYER else outcome.waiting_for,
        code="cancel_unconfirmed",
        message="Authentication has ended, but the provider has not cancelled the payment yet."
        if request.hands_off
        else "The charge's outcome is unknown, and its cancellation is not confirmed yet.",
        response=outcome.response,
    )


def _record_cancel_request(operation: Operation) -> bool:
    """Commit that a cancellation may be sent; False if the charge has ended or was continued."""
    unresolved = Operation.objects.filter(
        id=operation.id, status=Operation.Status.INDETERMINATE, continued_at=None
    )
    count = unresolved.update(cancel_requested_at=Coalesce("cancel_requested_at", Now()))
    connection.close()
    return bool(count)


def _was_ended_early(operation: Operation) -> bool:
    return MutationAttempt.objects.filter(
        order_id=operation.planned_order_id,
        operation_id=operation.id,
        mutation_type=END,
        local_status="succeeded",
    ).exists()


def explain_expiry(operation: Operation, outcome: Outcome, *, now: datetime) -> Outcome:
    """Explain why an abandoned payment reached its deadline, whichever look-up cancelled it."""
    if operation.bank_method and outcome.code == "payment_canceled":
        message = "The payment was cancelled before the buyer's bank had answered."
        return replace(outcome, code=BANK_UNANSWERED, decline_code=BANK_UNANSWERED, message=message)
    is_abandoned = outcome.result is Result.DECLINED and outcome.decline_code == "abandoned"
    if not (is_abandoned and operation.hand_off_url and deadline(operation) <= now):
        return outcome
    if _was_ended_early(operation):
        message = "The payment was cancelled before the buyer authenticated it."
        return replace(outcome, code=CANCELED, decline_code=CANCELED, message=message)
    if _stopped_at(operation):
        message = "The mandate was stopped before the buyer authenticated the payment."
        return replace(outcome, code=MANDATE_STOPPED, decline_code=MANDATE_STOPPED, message=message)
    return replace(
        outcome,
        code=EXPIRED,
        decline_code=EXPIRED,
        message="The buyer did not authenticate in time, so the payment was cancelled.",
    )
