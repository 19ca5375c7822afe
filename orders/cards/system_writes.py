"""Start the write that brings the provider's card to its local target.

These writes move no money, and one starts only after the previous write has ended.
"""

from __future__ import annotations

from dataclasses import dataclass
from datetime import datetime

import uuid6
from django.db import transaction

from idempotency.responses import ActionResponse, Claim
from idempotency.rows import write
from orders.cards.change_card import write_plan
from orders.cards.internal_keys import ACTOR, internal_claim
from orders.cards.responses import CardBusy
from orders.clock import database_now
from orders.core import locks
from orders.core.rules.mandate_rules import MandateError, usable_mandate, why_unusable
from orders.errors import ServiceError
from orders.models import Card, Operation
from orders.payments.accept import move_money
from orders.payments.movements import card_status
from orders.payments.plans import AttemptContext, Plan

Type = Operation.Type


def start_write(
    card: Card, type_: Operation.Type, *, request_id: str = "", now: datetime
) -> ActionResponse | None:
    """Send a write if the card still needs it. Returns None if it was refused."""
    # The request that creates a card and the worker share the activation's key.
    suffix = "" if type_ == Type.ACTIVATE else f":{uuid6.uuid7().hex}"
    name = f"{card.id}:{type_}{suffix}"
    claim = internal_claim(card, name, route=f"{type_}_card", request_id=request_id)
    mandate_id = card.mandate_id if type_ in (Type.ACTIVATE, Type.UNFREEZE) else ""
    try:
        return move_money(_Write(card.id, type_, mandate_id, now), claim, now=now)
    except MandateError:
        freeze_if_unusable(card)
    except ServiceError:
        pass  # The card stays due, so `sync` tries again if it still needs the write.
    return None


@transaction.atomic(durable=True)
def freeze_if_unusable(card: Card) -> None:
    """Freeze a card whose mandate allows nothing new, as after its expiry."""
    mandate = locks.mandate(merchant_id=card.merchant_id, mandate_id=card.mandate_id)
    locked, now = card_status.lock_card(card.id), database_now()
    if mandate and why_unusable(mandate, now=now) and locked.target == Card.Target.ACTIVE:
        card_status.freeze(locked, Card.FrozenReason.MANDATE)
        write(card_status.updated(locked, now=now))


@dataclass(frozen=True, slots=True)
class _Write:
    card_id: str
    type: Operation.Type
    mandate_id: str
    now: datetime

    def read(self, context: AttemptContext) -> Plan:
        card = card_status.lock_card(self.card_id)
        if card_status.needed_write(card) != self.type or card_status.open_writes(card.id):
            raise CardBusy(card)
        if self.mandate_id:
            usable_mandate(context.mandate, actor=ACTOR, now=context.key.snapshot_at)
        return write_plan(card, self.type, context, [])

    def decide(self, snapshot: Plan) -> Plan:
        return snapshot

    def note(self, claim: Claim, error: ServiceError) -> None:
        """Losing a race to another write is not worth an audit entry."""
