"""Apply a provider's webhook about cards. An event only triggers a read."""

from __future__ import annotations

from django.db import connection

from orders.cards import ledger, provider_limits
from orders.cards.sync import converge, sync_card
from orders.clock import database_now
from orders.core.api_objects.card_documents import IN_FLIGHT
from orders.handlers.base import ProviderEventData, ProviderUnreadable
from orders.handlers.issuing import issuer_for
from orders.handlers.registry import handler_for
from orders.models import Card, Merchant, Operation
from orders.models.operations import CARD_WRITES
from orders.payments import look_up
from orders.payments.sync.provider_changes import PaymentUnreadable

UNKNOWN_CARD = "no card of ours"


def apply_event(merchant: Merchant, handler: str, notice: ProviderEventData, *, actor: str) -> str:
    """Sync the event's resource, and describe the effect. Raises `PaymentUnreadable` to retry."""
    if not merchant.cards.filter(handler=handler).exists():
        return UNKNOWN_CARD
    try:
        card = _read(merchant, handler, notice, actor=actor)
    except ProviderUnreadable as error:
        raise PaymentUnreadable(str(error)) from error
    if card is None:
        return UNKNOWN_CARD
    converge(card.id)
    card.refresh_from_db()
    if card.are_limits_due(database_now()):
        provider_limits.sync_limits(card.id, actor=actor)
    return f"read {notice.resource} for {card.id}"


def _read(
    merchant: Merchant, handler: str, notice: ProviderEventData, *, actor: str
) -> Card | None:
    if notice.resource == "card_authorization":
        return ledger.read_authorization(merchant, handler, notice.reference, actor=actor)
    if notice.resource == "card_transaction":
        issuer = issuer_for(handler_for(handler, merchant))
        connection.close()
        entry = issuer.read_transaction(notice.reference)
        return ledger.record_transaction(merchant, handler, entry, actor=actor) if entry else None
    writes = merchant.operations.filter(type__in=CARD_WRITES, status__in=IN_FLIGHT)
    write: Operation | None = writes.filter(root_id=notice.operation_id).first()
    if write is not None:
        look_up.look_up(write.id, actor=actor, now=database_now())
    card = merchant.cards.filter(handler=handler, reference=notice.reference).first()
    if card is not None:
        sync_card(card.id, actor=actor)
    return card
