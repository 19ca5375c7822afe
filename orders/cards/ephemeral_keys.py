"""Let a browser show a card's number, which never passes through Sarvex."""

from __future__ import annotations

from datetime import datetime

from django.db import connection, transaction

from audit.record import record
from orders.cards.responses import CardNotAllowed
from orders.core import audit_entries
from orders.errors import Invalid, ServiceUnavailable
from orders.handlers.base import ProviderUnreadable
from orders.handlers.issuing import EphemeralKey, EphemeralKeyRejected, issuer_for
from orders.handlers.registry import handler_for
from orders.models import Card


def create_ephemeral_key(*, card: Card, nonce: str, actor: str, now: datetime) -> EphemeralKey:
    """Exchange a nonce for a key. The audit log records who asked, and nothing stores the key.

    Raises:
        CardNotAllowed, Invalid, ServiceUnavailable
    """
    if not card.reference or card.target == Card.Target.CLOSED or card.is_expired(now):
        raise CardNotAllowed(card, "shown")
    issuer = issuer_for(handler_for(card.handler, card.merchant))
    connection.close()
    try:
        key = issuer.create_ephemeral_key(card.reference, nonce=nonce)
    except EphemeralKeyRejected as error:
        raise Invalid("The provider rejected the nonce.", errors={"nonce": [str(error)]}) from None
    except ProviderUnreadable:
        raise ServiceUnavailable(
            "The provider did not return a key. Retry with a new nonce. If this persists, check"
            " the permissions of the merchant's provider key."
        ) from None
    entry = audit_entries.change_entry(
        "show_card", actor=actor, facts={"card_id": card.id}, merchant_id=card.merchant_id, now=now
    )
    with transaction.atomic(durable=True):
        record([entry])
    return key
