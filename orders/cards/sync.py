"""Keep cards and their holds in step with the provider, with or without webhooks."""

from __future__ import annotations

import time
from collections.abc import Callable
from dataclasses import asdict
from datetime import timedelta
from functools import partial

import structlog
from django.db import connection, transaction

from idempotency.rows import write
from orders.cards import ledger, provider_limits
from orders.cards.authorizations import next_read_at
from orders.cards.internal_keys import ACTOR
from orders.cards.system_writes import freeze_if_unusable, start_write
from orders.clock import database_now
from orders.core import audit_entries
from orders.handlers.base import ProviderUnreadable
from orders.handlers.issuing import CardState, ProviderCard, issuer_for
from orders.handlers.registry import handler_for
from orders.models import Card, CardAuthorization, Operation
from orders.payments.movements import card_status
from orders.payments.submit import submit_queued

log = structlog.get_logger(__name__)

MAX_READS = 3


def converge(card_id: str) -> None:
    """Send the card's next queued write, or else the one that its target needs."""
    if writes := card_status.open_writes(card_id):
        if writes[0].status == Operation.Status.ACCEPTED:
            submit_queued(writes[0])
        return
    card = Card.objects.get(id=card_id)
    # After a failure only `sync_due` retries, so that the backoff holds.
    if not card.failures and (needed := card_status.needed_write(card)):
        start_write(card, needed, now=database_now())


def sync_card(card_id: str, *, actor: str, read_only: bool = False) -> None:
    """Read a card, follow changes at the provider, and undo those that Sarvex does not allow.

    A card with an open write is left alone: it is read after that write has ended.
    `read_only` leaves all writes at the provider to a worker.

    Raises:
        ProviderUnreadable
    """
    for _ in range(MAX_READS):
        card = Card.objects.select_related("merchant").get(id=card_id)
        is_unissued_or_closed = not card.reference or card.provider_state == CardState.CANCELED
        if is_unissued_or_closed or card_status.open_writes(card_id):
            return
        issuer = issuer_for(handler_for(card.handler, card.merchant))
        connection.close()
        if _record(card, issuer.read_card(card.reference), actor=actor):
            if read_only:
                scheduled = Card.objects.filter(id=card_id).exclude(next_sync_at=None)
                scheduled.update(next_sync_at=database_now())
                return
            if not card.merchant.is_restoring(card.handler):  # a paused provider gets nothing
                converge(card_id)
            provider_limits.sync_limits(card_id, actor=actor)
            return
    raise ProviderUnreadable("The card changed during every read.")


@transaction.atomic(durable=True)
def _record(read_before: Card, snapshot: ProviderCard, *, actor: str) -> bool:
    """Store a read. Returns False if it may be older than the card's last change."""
    card, now = card_status.lock_card(read_before.id), database_now()
    if card.event_sequence != read_before.event_sequence or card_status.open_writes(card.id):
        return False
    from_status, before = card.status, _facts(card)
    card_status.observe(card, snapshot, now=now)
    if _facts(card) == before and card_status.status_of(card, (), now=now) == card.status:
        if not card_status.needed_write(card):
            card_status.schedule(card, is_busy=False, now=now)
            write([card])
        return True
    rows = card_status.updated(card, now=now)
    facts = {"card_id": card.id, "card": asdict(snapshot)}
    entry = audit_entries.change_entry(
        "sync_card", actor=actor, facts=facts, merchant_id=card.merchant_id, now=now
    )
    entry.from_status, entry.to_status = from_status, card.status
    write([*rows, entry])
    return True


def _facts(card: Card) -> tuple[object, ...]:
    return card.provider_state, card.brand, card.last4, card.exp_month, card.exp_year


def sync_due(*, time_limit: timedelta) -> int:
    """Visit the cards and authorisations that are due, until none is left or the time is up.

    Returns how many were visited. Concurrent callers take different rows.
    """
    deadline, visited = time.monotonic() + time_limit.total_seconds(), 0
    while time.monotonic() < deadline:
        visits = [leased for leased in (_lease_card(), _lease_authorization()) if leased]
        if not visits:
            break
        for subject, visit in visits:
            try:
                visit()
            except ProviderUnreadable as error:
                log.warning("card_sync_postponed", subject=subject, error=str(error))
            except Exception:
                # It stays due, and must not hold up the others.
                log.exception("card_sync_failed", subject=subject)
        visited += len(visits)
    return visited


@transaction.atomic(durable=True)
def _lease_card() -> tuple[str, Callable[[], None]] | None:
    now = database_now()
    cards = Card.objects.select_for_update(no_key=True, skip_locked=True)
    card = cards.filter(next_sync_at__lte=now).order_by("next_sync_at").first()
    if card is None:
        return None
    lease = min(card_status.MAX_RETRY, card_status.limits_check_delay(card, now=now))
    Card.objects.filter(id=card.id).update(next_sync_at=now + lease)
    return card.id, partial(_visit_card, card)


def _visit_card(card: Card) -> None:
    freeze_if_unusable(card)
    card.refresh_from_db()
    if card_status.open_writes(card.id):
        converge(card.id)
    elif needed := card_status.needed_write(card):
        start_write(card, needed, now=database_now())
    else:
        sync_card(card.id, actor=ACTOR)


@transaction.atomic(durable=True)
def _lease_authorization() -> tuple[str, Callable[[], None]] | None:
    now = database_now()
    rows = CardAuthorization.objects.select_for_update(of=("self",), no_key=True, skip_locked=True)
    due = rows.filter(next_sync_at__lte=now).select_related("card__merchant")
    authorization = due.order_by("next_sync_at").first()
    if authorization is None:
        return None
    next_sync_at = next_read_at(authorization, now=now)
    CardAuthorization.objects.filter(id=authorization.id).update(next_sync_at=next_sync_at)
    return authorization.id, partial(ledger.sync_authorization, authorization, actor=ACTOR)
