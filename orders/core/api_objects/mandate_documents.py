"""The API objects for mandates and their reservations."""

from __future__ import annotations

from datetime import datetime
from typing import Annotated, Any, Literal, get_type_hints

from orders.base.json_documents import GIVEN, Document, source
from orders.base.mandate_terms import LIMITS, TERMS, Terms
from orders.core.api_objects.documents import Amount, Currency
from orders.core.api_objects.operation_documents import OperationDocument, operation_document
from orders.core.spending.mandate_usage import STATUSES, Usage, amount_left, limits_of, status_of
from orders.models import Consent, Mandate, Reservation

_TERM_TYPES = get_type_hints(Terms, include_extras=True)


class LimitDocument(Document):
    """A limit and its use in the current period. Values are in minor units, or a count."""

    type: Annotated[str, f"One of {', '.join(LIMITS)}."]
    limit: int
    spent: int
    held: int
    left: int
    resets_at: datetime | None


class SavedMethodDocument(Document):
    """A payment method that a buyer has saved. `brand` and `last4` are null except for a card."""

    type: str = GIVEN
    brand: str | None = GIVEN
    last4: str | None = GIVEN


class MandateDocument(Document):
    """An agent's authority to spend, with its limits and how much of them is used."""

    object: Literal["mandate"]
    id: str
    merchant_id: str
    agent: Annotated[str, "The name of the agent's API key."]
    description: str | None
    status: Annotated[str, f"One of {', '.join(STATUSES)}. New values may be added."] = GIVEN
    currency: Currency
    spent: Amount = GIVEN
    held: Annotated[int, "Held by authorisations and unfinished payments, in minor units."] = GIVEN
    left: Annotated[
        int | None, "What the limits still allow now, in minor units. Null if they set no cap."
    ] = GIVEN
    purchases: Annotated[int, "The number of purchases and payouts, held or spent."] = GIVEN
    limits: list[LimitDocument] = GIVEN
    __annotations__.update({name: _TERM_TYPES[name] for name in TERMS})
    replaces: str | None = source("replaces_id")
    created_by: str
    created_at: datetime
    updated_at: datetime
    owner: Annotated[str | None, "The id of the buyer whose budget this is."] = source("owner_id")
    saved_method: Annotated[
        SavedMethodDocument | None, "What the agent pays with when it names the handler `saved`."
    ] = GIVEN


def mandate_document(mandate: Mandate, usage: Usage) -> dict[str, Any]:
    return MandateDocument.of(
        mandate,
        status=status_of(mandate, usage),
        spent=usage.total.spent,
        held=usage.total.held,
        left=amount_left(mandate, usage),
        purchases=usage.purchases,
        limits=[LimitDocument.of(limit) for limit in limits_of(mandate, usage)],
        saved_method=_saved_method(mandate) if mandate.owner_id else None,
    )


def _saved_method(mandate: Mandate) -> dict[str, Any] | None:
    consent = Consent.objects.filter(mandate=mandate.id, ended_at=None).order_by("id").first()
    return saved_method_document(consent) if consent else None


def saved_method_document(consent: Consent) -> dict[str, Any]:
    method = consent.payment_method
    return SavedMethodDocument.of(
        consent,
        type=method.get("type", consent.handler),
        brand=method.get("brand"),
        last4=method.get("last4"),
    )


class MandateChangeDocument(Document):
    """The result of suspending, resuming or revoking a mandate."""

    object: Literal["mandate_change"]
    mandate: MandateDocument = GIVEN
    cancelled: Annotated[
        list[OperationDocument], "Queued operations that this request cancelled before submission."
    ] = GIVEN
    already_submitted: Annotated[
        list[OperationDocument],
        "Operations that were submitted earlier and still hold money. They can still complete.",
    ] = GIVEN
    recently_spent: Annotated[
        list[OperationDocument], "Operations that spent money in the last minute."
    ] = GIVEN


class ReservationDocument(Document):
    """The part of a mandate that one operation holds or has spent."""

    object: Literal["reservation"]
    mandate_id: str
    operation_id: str
    order_id: str | None = source("operation.order_id")
    state: Reservation.State
    amount: Annotated[int, "The amount first reserved, in minor units."]
    held: Amount
    spent: Amount = source("total_spent")
    currency: Currency = source("operation.currency")
    operation: OperationDocument = GIVEN
    created_at: datetime
    updated_at: datetime


def reservation_document(reservation: Reservation, *, for_merchant: bool) -> dict[str, Any]:
    operation = operation_document(reservation.operation, for_merchant=for_merchant)
    return ReservationDocument.of(reservation, operation=operation)
