"""A payment with an issued card. The provider calls Sarvex, which settles by reading the result.

Nothing is sent. A success means that the provider approved the payment. The reservation stays held
until `orders.cards.ledger` sees the capture or the release.
"""

from __future__ import annotations

from dataclasses import replace
from datetime import datetime, timedelta
from typing import Any

from idempotency.rows import Rows, track_changes
from orders.core.api_objects.operation_documents import operation_document
from orders.handlers.base import Handler, Outcome, ProviderUnreadable, Result
from orders.handlers.issuing import ProviderAuthorization, issuer_for
from orders.handlers.look_up_request import LookUpRequest
from orders.models import CardAuthorization, Operation
from orders.payments.effects import reservations
from orders.payments.movements.base import Effect

UNDECIDED = Outcome(
    result=Result.UNKNOWN,
    code="authorization_undecided",
    message="The provider has not recorded its decision on the authorisation yet.",
)


def send(operation: Operation, handler: Handler, *, begin_within: timedelta) -> Outcome:
    """Never called: the operation is inbound."""
    raise AssertionError("a card payment is never sent")


def look_up(handler: Handler, request: LookUpRequest) -> Outcome:
    """Read the authorisation. Unapproved spending was read before it was recorded."""
    reference, sequence = request.details["authorization"], request.details["sequence"]
    if sequence is None:
        return approved(reference, amount=request.amount, currency=request.currency)
    try:
        authorization = issuer_for(handler).read_authorization(reference)
    except ProviderUnreadable:
        message = "The authorisation could not be read from the provider."
        return Outcome(result=Result.UNKNOWN, code="authorization_unreadable", message=message)
    return outcome_of(authorization, sequence, amount=request.amount)


def outcome_of(snapshot: ProviderAuthorization, sequence: int, *, amount: int) -> Outcome:
    """Return the outcome of approving `amount` as the authorisation's request number `sequence`."""
    if sequence < len(snapshot.decisions):
        decision = snapshot.decisions[sequence]
        if decision.approved:
            return approved(snapshot.reference, amount=amount, currency=snapshot.currency)
        reason = decision.reason or "declined"
    elif snapshot.status == "pending" or snapshot.is_deciding or not snapshot.decisions:
        return UNDECIDED
    else:
        reason = "authorization_ended"
    return Outcome(
        result=Result.DECLINED,
        reference=snapshot.reference,
        code=reason,
        message="The provider declined the payment although Sarvex approved it.",
    )


def approved(reference: str, *, amount: int, currency: str) -> Outcome:
    """Return the outcome of a payment that the provider approved."""
    return Outcome(result=Result.SUCCEEDED, reference=reference, amount=amount, currency=currency)


def amount_captured(operation: Operation) -> int:
    """The ledger counts captures, not the operation."""
    return 0


def may_have_captured(operation: Operation, amount: int) -> bool:
    """A seller can capture any amount."""
    return True


def succeed(operation: Operation, outcome: Outcome, *, now: datetime) -> Effect:
    """Leave the reservation held."""
    return Effect(rows=[], document=document(operation), result_id=operation.subject_id)


def fail(operation: Operation, outcome: Outcome | None, *, now: datetime) -> Rows:
    """Show the request as declined. Settlement releases its reservation."""
    request = operation.handler_request
    authorization = track_changes(
        CardAuthorization.objects.select_for_update(no_key=True).get(
            card_id=operation.subject_id, reference=request["authorization"]
        )
    )
    entry = authorization.entries[request["sequence"]]
    authorization.put(
        replace(entry, approved=False, reason=operation.error_code, message=operation.error_message)
    )
    authorization.updated_at = now
    return [authorization]


def is_ready(operation: Operation) -> bool:
    """A card payment is never queued."""
    return False


def unresolved(operation: Operation, outcome: Outcome, *, now: datetime) -> Rows:
    """An unknown payment keeps its hold, and the card stays usable."""
    return []


def contradicted(operation: Operation, outcome: Outcome, *, now: datetime) -> Rows:
    """Leave the money to the ledger, which records it once as unapproved spending."""
    return reservations.count_late(operation, 0)


def proves_absence(operation: Operation) -> bool:
    """A missing authorisation proves nothing."""
    return False


def document(operation: Operation) -> dict[str, Any]:
    return operation_document(operation, for_merchant=True)
