"""The API's card objects."""

from __future__ import annotations

from datetime import datetime
from typing import Annotated, Any, Literal

from django.db.models import Prefetch, Q, QuerySet

from orders.base.json_documents import GIVEN, Component, Document, source
from orders.core.api_objects.documents import Amount, Currency
from orders.core.api_objects.operation_documents import OperationSummaryDocument, operation_document
from orders.models import Card, CardAuthorization, Operation
from orders.models.operations import CARD_WRITES

IN_FLIGHT = (Operation.Status.SUBMITTING, Operation.Status.INDETERMINATE)


class CardDocument(Document):
    """A virtual card that spends under a mandate. It never includes the card's number."""

    object: Literal["card"]
    id: str
    merchant_id: str
    mandate_id: str
    status: Card.Status
    frozen_reason: Annotated[
        str | None, f"One of {', '.join(Card.FrozenReason)}. New values may be added."
    ]
    handler: str
    reference: Annotated[str | None, "The provider's id of the card."]
    cardholder: Annotated[str, "The provider's id of the cardholder."]
    currency: Currency
    brand: str | None
    last4: str | None
    exp_month: int | None
    exp_year: int | None
    operation: (
        Annotated[dict[str, Any], Component("Operation")]
        | Annotated[dict[str, Any], Component("OperationSummary")]
        | None
    ) = GIVEN
    created_at: datetime
    updated_at: datetime


class CardAuthorizationRequestDocument(Document):
    """A request to approve a purchase or an increment."""

    amount: Amount
    approved: bool
    reason: Annotated[
        str | None, "Why it was declined, or why the provider approved it without Sarvex."
    ]
    message: str | None
    operation_id: str | None


class CardAuthorizationDocument(Document):
    """A purchase with a card, or a declined attempt."""

    object: Literal["card_authorization"]
    id: str
    card_id: str
    reference: Annotated[str, "The provider's id of the authorisation or force capture."]
    status: CardAuthorization.Status
    seller: str | None
    currency: Currency = source("card.currency")
    amount_held: Amount = source("total_held")
    amount_captured: Amount = source("captured")
    amount_unapproved: Amount = source("unapproved")
    amount_restored: Amount = source("restored")
    force_capture: bool = source("is_force_capture")
    requests: list[CardAuthorizationRequestDocument] = source(lambda row: row.entries.values())
    created_at: datetime
    updated_at: datetime


class CardEphemeralKeyDocument(Document):
    """A short-lived key with which Stripe's Issuing Elements shows a card's number."""

    object: Literal["card_ephemeral_key"]
    card_id: str = GIVEN
    reference: Annotated[str, "The provider's id of the card."] = GIVEN
    secret: str
    expires_at: datetime


class CardDecisionDocument(Document):
    """The response to a provider's real-time authorisation request."""

    approved: bool


def card_document(
    card: Card, operation: Operation | None, *, for_agent: bool = False
) -> dict[str, Any]:
    """Return a card with one of its operations. Agents get only the operation's summary."""
    if operation is None:
        return CardDocument.of(card)
    if for_agent:
        return CardDocument.of(card, operation=OperationSummaryDocument.of(operation))
    return CardDocument.of(card, operation=operation_document(operation, for_merchant=True))


def with_operation(cards: QuerySet[Card]) -> QuerySet[Card]:
    """Prepare cards for `current_document`."""
    writes = Operation.objects.filter(type__in=CARD_WRITES)
    ranked = writes.alias(in_flight=Q(status__in=IN_FLIGHT)).order_by("-in_flight", "-id")
    return cards.prefetch_related(Prefetch("operations", ranked[:1], to_attr="current_writes"))


def current_document(card: Card, *, for_agent: bool = False) -> dict[str, Any]:
    """Return a card from `with_operation`, with its write in flight or else its latest one."""
    operation = next(iter(vars(card)["current_writes"]), None)
    return card_document(card, operation, for_agent=for_agent)
