"""Freeze, unfreeze or close a mandate's cards when its status changes."""

from __future__ import annotations

from datetime import datetime

from idempotency.responses import Claim
from idempotency.rows import track_changes, write
from orders.core import audit_entries
from orders.handlers.issuing import CardState
from orders.models import Card, Mandate
from orders.payments.movements import card_status


def follow_mandate(mandate: Mandate, claim: Claim, *, now: datetime) -> None:
    """Lock and write the cards inside the transaction that has changed the locked mandate.

    A freeze or close is in force when that commits, and a worker sends it to the provider.
    Resuming unfreezes only the cards that the suspension froze.
    """
    cards = mandate.cards.exclude(provider_state=CardState.CANCELED)
    for card in map(track_changes, cards.select_for_update(no_key=True).order_by("id")):
        before, from_status = (card.target, card.frozen_reason), card.status
        if mandate.status == Mandate.Status.REVOKED:
            card.target = Card.Target.CLOSED
        elif mandate.status == Mandate.Status.SUSPENDED:
            card_status.freeze(card, Card.FrozenReason.MANDATE)
        elif before == (Card.Target.FROZEN, Card.FrozenReason.MANDATE):
            card.target = Card.Target.ACTIVE
        if (card.target, card.frozen_reason) == before:
            continue
        card.failures = 0
        rows = card_status.updated(card, now=now)
        entry = audit_entries.decided(
            claim,
            "sync_card",
            from_status=from_status,
            to_status=card.status,
            facts={"card_id": card.id, "mandate_id": mandate.id},
            now=now,
        )
        write([*rows, entry])
