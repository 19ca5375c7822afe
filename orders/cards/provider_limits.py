"""Keep a card's limits at the provider up to date.

Setting limits moves no money and can be repeated, so it is not an operation: the card keeps paying
meanwhile, and a freeze never queues behind it. Every read of the card checks them again.
"""

from __future__ import annotations

from datetime import datetime
from typing import cast

import structlog
from django.db import connection, transaction

from idempotency.rows import Rows, track_changes, write
from orders.cards.backstop_limits import card_limits, next_review_at
from orders.clock import database_now
from orders.core import audit_entries, events
from orders.handlers.base import ProviderUnreadable
from orders.handlers.issuing import AdjustableLimits, MergedLimits, can_set_limits, issuer_for
from orders.handlers.registry import handler_for
from orders.models import Card, Mandate, Operation
from orders.models.operations import CARD_WRITES
from orders.payments.movements import card_status

log = structlog.get_logger(__name__)

MAX_UPDATES = 3


def follow_limits(mandate: Mandate, *, now: datetime) -> None:
    """Schedule an update of the cards, in the transaction that changes the locked mandate."""
    cards = mandate.cards.exclude(target=Card.Target.CLOSED).select_for_update(no_key=True)
    for card in filter(has_backstop, map(track_changes, cards.order_by("id"))):
        card.limits_due_at = now
        rows: Rows = [card]
        if _is_idle(card):  # otherwise it is read after its next write
            card.next_sync_at = now
            rows.append(
                events.payment_check(card.operations.filter(type__in=CARD_WRITES).latest("id"))
            )
        write(rows)


def follow_spending(card: Card, *, now: datetime) -> None:
    """Schedule an update if the locked card's spending, already written, changes its limits."""
    if not has_backstop(card) or card.are_limits_due(now):
        return
    if card_limits(card, now=now) != card.provider_limits:
        card.limits_due_at = card.next_sync_at = now
        write([card])


def has_backstop(card: Card) -> bool:
    """Whether Sarvex maintains the card's limits at the provider."""
    has_ended = card.target == Card.Target.CLOSED or card.status == Card.Status.EXPIRED
    return not has_ended and can_set_limits(card.handler)


def sync_limits(card_id: str, *, actor: str) -> None:
    """Set an issued card's limits at the provider. After a failure, they stay due."""
    for _ in range(MAX_UPDATES):
        with transaction.atomic(durable=True):
            card = card_status.lock_card(card_id)
            if not has_backstop(card):
                return
            limits = card_limits(card, now=database_now())
        try:
            stricter = _send(card, limits)
        except ProviderUnreadable as error:
            log.warning("card_limits_postponed", card=card_id, error=str(error))
            _record(card_id, None, actor=actor)
            return
        if _record(card_id, limits, stricter=stricter, actor=actor):
            return


def _send(card: Card, limits: dict[str, int]) -> dict[str, int] | None:
    """Set the limits, and return any stricter ones that the merchant has set at the provider."""
    issuer = issuer_for(handler_for(card.handler, card.merchant))
    if (previous := card.provider_limits) is None:  # issued by 0.3.0
        creation = card.operations.filter(type=Operation.Type.CARD_ISSUE).latest("id")
        previous = creation.handler_request["limits"]
    connection.close()
    if hasattr(issuer, "merge_limits"):
        stricter = cast("MergedLimits", issuer).merge_limits(card.reference, limits, previous)
        return dict(stricter) or None
    cast("AdjustableLimits", issuer).set_limits(card.reference, limits)
    return None


@transaction.atomic(durable=True)
def _record(
    card_id: str,
    confirmed: dict[str, int] | None,
    *,
    stricter: dict[str, int] | None = None,
    actor: str,
) -> bool:
    """Store the result, and return whether it is current. It may have overwritten a newer one."""
    card, now = card_status.lock_card(card_id), database_now()
    rows: Rows = [card]
    if confirmed and (confirmed, stricter) != (card.provider_limits, card.stricter_limits):
        card.provider_limits, card.stricter_limits = confirmed, stricter
        facts = {"card_id": card.id, "limits": confirmed, "stricter_limits": stricter}
        rows.append(
            audit_entries.change_entry(
                "set_card_limits", actor=actor, facts=facts, merchant_id=card.merchant_id, now=now
            )
        )
    is_current = confirmed == card_limits(card, now=now)
    if is_current:
        card.limits_due_at = next_review_at(card.mandate, now=now)
    elif not card.are_limits_due(now):
        card.limits_due_at = now
    if _is_idle(card):
        card_status.schedule(card, is_busy=False, now=now)
    write(rows)
    return is_current


def _is_idle(card: Card) -> bool:
    return bool(card.reference) and not (
        card_status.needed_write(card) or card_status.open_writes(card.id)
    )
