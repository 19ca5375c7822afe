"""Parse Stripe Issuing objects. A missing or malformed field raises; it never gets a default."""

from __future__ import annotations

from typing import Any

from orders.base.storable import text
from orders.currencies import MAX_AMOUNT
from orders.handlers.issuing import (
    AuthorizationRequest,
    CardState,
    Decision,
    ProviderAuthorization,
    ProviderCard,
    ProviderTransaction,
    UnreadableRequest,
)
from orders.handlers.stripe.documents import id_of, metadata_value, nested, optional_text

STATUSES = ("pending", "closed", "reversed", "expired")
MAX_ID_LENGTH, MAX_SELLER_LENGTH = 200, 200


def card_of(card: dict[str, Any]) -> ProviderCard:
    """Return the allow-listed fields of a card. Raises `ValueError`."""
    return ProviderCard(
        reference=_id(card),
        state=CardState(_required(card, "status", str)).value,
        brand=_required(card, "brand", str)[:40],
        last4=_required(card, "last4", str)[-4:],
        exp_month=_required(card, "exp_month", int),
        exp_year=_required(card, "exp_year", int),
        operation_id=metadata_value(card, "operation"),
        merchant_id=metadata_value(card, "merchant"),
    )


def request_of(event: dict[str, Any]) -> AuthorizationRequest:
    """Return the request in a verified event. Raises `UnreadableRequest`."""
    if event.get("type") != "issuing_authorization.request":
        raise UnreadableRequest("The event is not an authorisation request.")
    authorization = nested(event.get("data"), "object")
    pending = nested(authorization, "pending_request")
    try:
        request = AuthorizationRequest(
            reference=_id(authorization),
            card=_id(authorization.get("card")),
            sequence=len(_required(authorization, "request_history", list)),
            amount=_required(pending, "amount", int),
            currency=_required(pending, "currency", str),
            seller=_seller(authorization),
        )
    except ValueError as error:
        raise UnreadableRequest(str(error)) from error
    if not 0 <= request.amount <= MAX_AMOUNT:
        raise UnreadableRequest("The amount is out of range.")
    return request


def authorization_of(authorization: dict[str, Any]) -> ProviderAuthorization:
    """Return an authorisation. Raises `ValueError`."""
    status = _required(authorization, "status", str)
    if status not in STATUSES:
        raise ValueError("The authorisation has an unknown status.")
    transactions = map(transaction_of, _required(authorization, "transactions", list))
    return ProviderAuthorization(
        reference=_id(authorization),
        card=_id(authorization.get("card")),
        status=status,
        approved=_required(authorization, "approved", bool),
        amount=_required(authorization, "amount", int),
        currency=_required(authorization, "currency", str),
        decisions=tuple(
            Decision(
                amount=_required(entry, "amount", int),
                approved=_required(entry, "approved", bool),
                reason=(optional_text(entry.get("reason")) or "")[:64],
            )
            for entry in _required(authorization, "request_history", list)
        ),
        is_deciding=bool(authorization.get("pending_request")),
        transactions=tuple(filter(None, transactions)),
        seller=_seller(authorization),
    )


def transaction_of(transaction: dict[str, Any]) -> ProviderTransaction | None:
    """Return a capture or refund, or None for another type. Raises `ValueError`."""
    kind = _required(transaction, "type", str)
    if kind not in ("capture", "refund"):
        return None
    # Stripe reports the change to the merchant's balance, so a capture is negative.
    change = _required(transaction, "amount", int)
    return ProviderTransaction(
        reference=_id(transaction),
        card=_id(transaction.get("card")),
        authorization=id_of(transaction.get("authorization")),
        is_refund=kind == "refund",
        amount=change if kind == "refund" else -change,
        currency=_required(transaction, "currency", str),
        seller=_seller(transaction),
    )


def _required[Value](document: Any, name: str, kind: type[Value]) -> Value:
    value = document.get(name) if isinstance(document, dict) else None
    if type(value) is not kind:
        raise ValueError(f"The field {name} is missing or malformed.")
    return value


def _id(value: Any) -> str:
    reference = id_of(value)
    if not 0 < len(reference) <= MAX_ID_LENGTH:
        raise ValueError("An id is missing or malformed.")
    return reference


def _seller(document: dict[str, Any]) -> str:
    return text(
        optional_text(nested(document, "merchant_data").get("name")), max_length=MAX_SELLER_LENGTH
    )
