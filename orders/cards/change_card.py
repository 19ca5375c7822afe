"""Freeze, unfreeze or close a card."""

from __future__ import annotations

from dataclasses import dataclass, replace
from datetime import datetime

from idempotency.responses import ActionResponse, Claim
from idempotency.rows import Rows
from orders.cards.responses import (
    ACCEPTED,
    SERVER_ERROR,
    CardBusy,
    CardNotAllowed,
    card_response,
    record_card_rejection,
)
from orders.core.revocation_log import Kind, log_revocation
from orders.core.rules.mandate_rules import usable_mandate
from orders.core.spending.confirmations import Confirmation, use_confirmation
from orders.errors import ServiceError, first_or_404
from orders.mails.security_notices import spending_notice
from orders.models import Card, Operation
from orders.payments.accept import move_money
from orders.payments.movements import card_status
from orders.payments.plans import AttemptContext, Plan

Status, Type = Card.Status, Operation.Type


def freeze_card(
    *, claim: Claim, card_id: str, respond_async: bool = False, now: datetime
) -> ActionResponse:
    """Decline the card's payments from now on, and deactivate it at the provider.

    Returns 200 with the card, or 202 until the provider has confirmed.

    Raises:
        NotFound, CardNotAllowed, KeyReused, RequestInProgress
    """
    return _stop(Type.FREEZE, claim, card_id, respond_async=respond_async, now=now)


def close_card(
    *, claim: Claim, card_id: str, respond_async: bool = False, now: datetime
) -> ActionResponse:
    """Like `freeze_card`, but permanent."""
    return _stop(Type.CLOSE, claim, card_id, respond_async=respond_async, now=now)


def unfreeze_card(
    *, claim: Claim, card_id: str, confirmation: Confirmation | None = None, now: datetime
) -> ActionResponse:
    """Let a frozen card spend again once the provider confirms. Returns 200 or 202 with the card.

    Raises:
        NotFound, CardNotAllowed, CardBusy, MandateError, KeyReused, RequestInProgress, and the
        errors of `use_confirmation`.
    """
    card = _find(claim, card_id)
    response = move_money(_Unfreeze(card.id, card.mandate_id, confirmation, now), claim, now=now)
    return card_response(card.id, status=ACCEPTED) if response.status == ACCEPTED else response


def write_plan(
    card: Card, type_: Operation.Type, context: AttemptContext, rows: Rows, *, queued: bool = False
) -> Plan:
    """Return the plan for an update of a locked card."""
    return Plan(
        type=type_,
        amount=0,
        handler=card.handler,
        handler_request={"card": card.reference},
        preconditions=[{"name": "card_status", "passed": True}],
        changed=rows,
        subject=card,
        mandate=context.mandate,
        earlier=context.earlier,
        queued=queued,
    )


def _find(claim: Claim, card_id: str) -> Card:
    cards = Card.objects.filter(merchant_id=claim.merchant, id=card_id)
    return first_or_404(cards, "No such card.")


def _stop(
    type_: Operation.Type, claim: Claim, card_id: str, *, respond_async: bool, now: datetime
) -> ActionResponse:
    request = _Stop(_find(claim, card_id).id, type_, respond_async, now)
    response = move_money(request, claim, respond_async=respond_async, now=now)
    if response.status == ACCEPTED or response.status >= SERVER_ERROR:
        # It is in force locally even if nothing was sent, and `sync` keeps trying.
        return card_response(card_id, status=ACCEPTED)
    return response


@dataclass(frozen=True, slots=True)
class _Stop:
    """It names no mandate, so that no suspension can cancel it."""

    card_id: str
    type: Operation.Type
    respond_async: bool
    now: datetime
    mandate_id: str = ""

    def read(self, context: AttemptContext) -> Plan:
        card = card_status.lock_card(self.card_id)
        if self.type == Type.CLOSE:
            if card.status == Status.FAILED:
                raise CardNotAllowed(card, "closed")
            card.target = Card.Target.CLOSED
        elif card.status in (Status.FAILED, Status.EXPIRED) or card.target == Card.Target.CLOSED:
            raise CardNotAllowed(card, "frozen")
        else:
            card_status.freeze(card, Card.FrozenReason.REQUESTED)
        kind = Kind.CLOSE_CARD if self.type == Type.CLOSE else Kind.FREEZE_CARD
        log_revocation(kind, card.merchant_id, card=card.id)
        card.failures = 0  # a new request does not wait out an earlier one's backoff
        queued = self.respond_async or bool(card_status.open_writes(card.id))
        starting = Operation.Status.ACCEPTED if queued else Operation.Status.SUBMITTING
        rows = card_status.updated(card, starting=starting, now=self.now)
        return write_plan(card, self.type, context, rows, queued=queued)

    def decide(self, snapshot: Plan) -> Plan:
        return snapshot

    def note(self, claim: Claim, error: ServiceError) -> None:
        record_card_rejection(claim, error, mutation_type=self.type, now=self.now)


@dataclass(frozen=True, slots=True)
class _Unfreeze:
    card_id: str
    mandate_id: str
    confirmation: Confirmation | None
    now: datetime

    def read(self, context: AttemptContext) -> Plan:
        card, claim = card_status.lock_card(self.card_id), context.claim
        usable_mandate(context.mandate, actor=claim.actor, now=context.key.snapshot_at)
        if card.target != Card.Target.CLOSED and card_status.open_writes(card.id):
            raise CardBusy(card)
        if card.status not in (Status.FROZEN, Status.FREEZE_PENDING) or card.is_expired(self.now):
            raise CardNotAllowed(card, "unfrozen")
        rows = use_confirmation(
            self.confirmation and replace(self.confirmation, approved_after=card.frozen_at),
            claim,
            merchant=card.merchant,
            used_for=context.operation_id,
            now=self.now,
        )
        card.target, card.needs_activation = Card.Target.ACTIVE, False
        rows += card_status.updated(card, starting=Operation.Status.SUBMITTING, now=self.now)
        if not context.earlier:
            change = f"asked to unfreeze the card ending in {card.last4}"
            rows += spending_notice(claim, change, now=self.now)
        return write_plan(card, Type.UNFREEZE, context, rows)

    def decide(self, snapshot: Plan) -> Plan:
        return snapshot

    def note(self, claim: Claim, error: ServiceError) -> None:
        record_card_rejection(claim, error, mutation_type=Type.UNFREEZE, now=self.now)
