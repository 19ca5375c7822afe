"""Responses and audit entries that the card requests share."""

from __future__ import annotations

from dataclasses import replace
from datetime import datetime

from idempotency.responses import ActionResponse, Claim
from orders.core import audit_entries
from orders.core.api_objects.card_documents import current_document, with_operation
from orders.core.responses import RETRY_AFTER, success_response
from orders.core.rules.mandate_rules import MandateError
from orders.errors import ServiceError
from orders.models import Card
from orders.payments.retries import keys

CREATED, ACCEPTED, SERVER_ERROR = 201, 202, 500


class CardNotAllowed(ServiceError):
    """The card's status does not allow the request."""

    code = "invalid_transition"

    def __init__(self, card: Card, action: str) -> None:
        message = f"The card cannot be {action}, because its status is {card.status}."
        super().__init__(message, violations=[message], card_id=card.id)


class CardBusy(ServiceError):
    """Another write of the card is queued or in flight."""

    code = "operation_in_progress"

    def __init__(self, card: Card) -> None:
        super().__init__("Another change to the card is in progress.", card_id=card.id)


def card_response(card_id: str, *, status: int) -> ActionResponse:
    """Return the card's current state as a response that is never stored."""
    card = with_operation(Card.objects.all()).get(id=card_id)
    response = success_response(current_document(card), status=status)
    if status != ACCEPTED:
        return response
    location = f"/merchants/{card.merchant_id}/cards/{card.id}"
    headers = {**response.headers, "Location": location, "Retry-After": RETRY_AFTER}
    return replace(response, headers=headers)


def record_card_rejection(
    claim: Claim, error: ServiceError, *, mutation_type: str, now: datetime
) -> None:
    """Log a rejected request, and audit it if the mandate or the card's status was the cause."""
    entry = None
    if isinstance(error, MandateError):
        entry = audit_entries.denied_by_mandate(claim, error, mutation_type=mutation_type, now=now)
    elif isinstance(error, CardNotAllowed | CardBusy):
        entry = audit_entries.rejected(
            claim,
            mutation_type=mutation_type,
            code=error.code,
            reason=error.detail,
            preconditions=[{"name": "card_status", "passed": False}],
            now=now,
        )
        entry.handler_response["card_id"] = claim.subject
    keys.record_rejection(claim, error, entry, now=now)
