"""Read a card's nonce without using it."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime

from orders.handlers.braintree import queries
from orders.handlers.braintree.client import Client
from orders.handlers.braintree.errors import NOT_FOUND, Failure
from orders.handlers.braintree.transactions import timestamp


@dataclass(frozen=True, slots=True, kw_only=True)
class CardNonce:
    origin: str  # a wallet or another third party; empty for a card number
    customer: str  # the owner of the vaulted card that the nonce was made from
    created_at: datetime | None  # Braintree documents it only for vaulted cards


def read_card_nonce(client: Client, token: str) -> CardNonce | None:
    """Return None if the token is unknown, reusable or not a card's. Raises `READ_ERRORS`."""
    try:
        node = client.read(queries.PAYMENT_METHOD, "node", id=token)
    except Failure as failure:
        if failure.has_class(NOT_FOUND) or failure.has_class("VALIDATION"):
            return None
        raise
    if not node or node["usage"] != "SINGLE_USE":
        return None
    card, customer = node["details"], node["customer"]
    if card["__typename"] != "CreditCardDetails":
        return None
    return CardNonce(
        origin=(card["origin"] or {}).get("type") or "",
        customer=customer["legacyId"] if customer else "",
        created_at=timestamp(node["createdAt"]),
    )
