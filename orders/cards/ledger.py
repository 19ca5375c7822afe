"""Record the card spending that the provider reports. Every step is idempotent."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace
from datetime import datetime

from django.db import connection, transaction
from django.db.models import Sum

from orders.cards import amounts, postings
from orders.cards.authorizations import hold_end, lock_authorization
from orders.clock import database_now
from orders.handlers.base import ProviderUnreadable, Result
from orders.handlers.issuing import ProviderAuthorization, ProviderTransaction, issuer_for
from orders.handlers.registry import handler_for
from orders.models import Card, CardAuthorization, CardTransaction, Merchant, Operation
from orders.models.cards import RequestEntry
from orders.payments.movements.card_spend import outcome_of
from orders.payments.movements.card_status import lock_card
from orders.payments.settle import settle

MAX_READS = 3


def sync_authorization(authorization: CardAuthorization, *, actor: str) -> None:
    """Bring a stored authorisation up to date. Raises `ProviderUnreadable`."""
    card = authorization.card
    if authorization.is_force_capture:
        postings.record_unapproved(card, authorization.reference, actor=actor)
    else:
        read_authorization(card.merchant, card.handler, authorization.reference, actor=actor)


def read_authorization(
    merchant: Merchant,
    handler: str,
    reference: str,
    *,
    capture: ProviderTransaction | None = None,
    actor: str,
) -> Card | None:
    """Read and record an authorisation, and return its card; None if the card is not ours.

    `capture` is one of its transactions, which the authorisation may not list yet.

    Raises:
        ProviderUnreadable
    """
    issuer = issuer_for(handler_for(handler, merchant))
    stored = CardAuthorization.objects.filter(card__merchant=merchant, reference=reference)
    for _ in range(MAX_READS):
        version = stored.values_list("version", flat=True).first() or 0
        connection.close()
        snapshot = issuer.read_authorization(reference)
        card = _card_of(merchant, handler, snapshot)
        if card is None:
            return None
        if capture:
            snapshot = replace(snapshot, transactions=(*snapshot.transactions, capture))
        _settle_approvals(card, snapshot, actor=actor)
        if (authorization := _record(card.id, snapshot, version=version, actor=actor)) is not None:
            if authorization.unapproved:
                postings.record_unapproved(card, reference, actor=actor)
            return card
    raise ProviderUnreadable("The authorisation changed during every read.")


def record_transaction(
    merchant: Merchant, handler: str, snapshot: ProviderTransaction, *, actor: str
) -> Card | None:
    """Record a capture or refund, and return its card; None if the card is not ours.

    Raises:
        ProviderUnreadable
    """
    card = _card_of(merchant, handler, snapshot)
    if card is None:
        return None
    if snapshot.is_refund:
        # Its capture must be known first, and events arrive in any order.
        if snapshot.authorization:
            read_authorization(merchant, handler, snapshot.authorization, actor=actor)
        with transaction.atomic(durable=True):
            locked, now = lock_card(card.id), database_now()
            for refund in _store(locked, [snapshot], now=now):
                postings.restore(locked, refund, now=now)
    elif snapshot.authorization:
        read_authorization(merchant, handler, snapshot.authorization, capture=snapshot, actor=actor)
    elif _record_force_capture(card.id, snapshot, actor=actor):
        postings.record_unapproved(card, snapshot.reference, actor=actor)
    return card


def _card_of(
    merchant: Merchant, handler: str, snapshot: ProviderAuthorization | ProviderTransaction
) -> Card | None:
    card = Card.objects.filter(merchant=merchant, handler=handler, reference=snapshot.card).first()
    if card is not None and snapshot.currency != card.currency:
        raise ProviderUnreadable(f"{snapshot.reference} is not in the card's currency.")
    return card


def _settle_approvals(card: Card, snapshot: ProviderAuthorization, *, actor: str) -> None:
    """Settle the open operations that the provider has decided, each under its own key's lock."""
    stored = CardAuthorization.objects.filter(card=card, reference=snapshot.reference).first()
    entries = {entry.operation_id: entry for entry in stored.entries.values()} if stored else {}
    for operation in Operation.objects.filter(id__in=entries).exclude(status__in=Operation.FINAL):
        outcome = outcome_of(snapshot, entries[operation.id].sequence, amount=operation.amount)
        if outcome.result is not Result.UNKNOWN:
            settle(operation.id, outcome, actor=actor, now=database_now())


@transaction.atomic(durable=True)
def _record(
    card_id: str, snapshot: ProviderAuthorization, *, version: int, actor: str
) -> CardAuthorization | None:
    """Store a read. Returns None if it may be older than what is stored."""
    card, now = lock_card(card_id), database_now()
    authorization = lock_authorization(card, snapshot.reference, now=now)
    if authorization.version != version:
        return None
    before = _facts(authorization)
    own = [item for item in snapshot.transactions if item.card == snapshot.card]
    added = _store(card, [replace(item, authorization=snapshot.reference) for item in own], now=now)
    _add_decisions(authorization, snapshot)
    hold_ends_at = hold_end(authorization, snapshot.status, now=now)
    authorization.seller = snapshot.seller or authorization.seller
    authorization.captured = _captured(card, snapshot.reference)
    authorization.held = amounts.amount_held(
        snapshot,
        captured=authorization.captured,
        released=authorization.released,
        is_overdue=hold_ends_at <= now,
    )
    if authorization.held and snapshot.status != "pending":
        authorization.hold_ends_at = hold_ends_at
    entries = authorization.entries.values()
    was_approved = snapshot.approved or any(entry.approved for entry in entries)
    if was_approved or authorization.captured or snapshot.is_deciding:
        authorization.status = snapshot.status
    else:
        authorization.status = CardAuthorization.Status.DECLINED
    if _facts(authorization) != before:
        authorization.version, authorization.updated_at = version + 1, now
    is_open = snapshot.status == "pending" or not all(entry.is_final for entry in entries)
    postings.post(card, authorization, is_open=is_open, actor=actor, now=now)
    for refund in filter(lambda item: item.is_refund, added):
        postings.restore(card, refund, now=now)
    return authorization


def _facts(authorization: CardAuthorization) -> tuple[object, ...]:
    return authorization.status, authorization.requests, authorization.held, authorization.captured


def _add_decisions(authorization: CardAuthorization, snapshot: ProviderAuthorization) -> None:
    """Merge the provider's decisions into the requests, keeping the reason for our own declines."""
    entries = authorization.entries
    for sequence, decision in enumerate(snapshot.decisions):
        entry = entries.pop(sequence, None) or RequestEntry(
            sequence=sequence, amount=decision.amount, approved=decision.approved
        )
        if entry.response is None or entry.approved != decision.approved:
            verb = "approved" if decision.approved else "declined"
            message = f"The provider {verb} the payment on its own."
            if decision.reason == "spending_controls":
                message = "The card's limits at the provider do not allow this payment."
            entry = replace(entry, reason=decision.reason, message=message)
        authorization.put(replace(entry, approved=decision.approved, is_final=True))
    for entry in entries.values():
        if outcome_of(snapshot, entry.sequence, amount=entry.amount).result is Result.DECLINED:
            authorization.put(replace(entry, approved=False, is_final=True))


@transaction.atomic(durable=True)
def _record_force_capture(card_id: str, snapshot: ProviderTransaction, *, actor: str) -> bool:
    """Store a capture that has no authorisation. Returns whether any of it is unapproved."""
    card, now = lock_card(card_id), database_now()
    _store(card, [replace(snapshot, authorization=snapshot.reference)], now=now)
    captured = _captured(card, snapshot.reference)
    if not captured:  # it reverses an earlier capture, or is counted with an authorisation
        return False
    authorization = lock_authorization(card, snapshot.reference, now=now)
    authorization.is_force_capture, authorization.seller = True, snapshot.seller
    authorization.status, authorization.captured = CardAuthorization.Status.CLOSED, captured
    postings.post(card, authorization, is_open=False, actor=actor, now=now)
    return True


def _store(
    card: Card, transactions: Iterable[ProviderTransaction], *, now: datetime
) -> list[ProviderTransaction]:
    """Store and return the transactions that are new. The others keep their authorisation."""
    by_reference = {item.reference: item for item in transactions}
    stored = card.transactions.filter(reference__in=by_reference)
    known = set(stored.values_list("reference", flat=True))
    added = [item for reference, item in by_reference.items() if reference not in known]
    rows = [
        CardTransaction(
            card=card,
            reference=item.reference,
            authorization=item.authorization,
            is_refund=item.is_refund,
            amount=item.amount,
            created_at=now,
        )
        for item in added
    ]
    CardTransaction.objects.bulk_create(rows)
    return added


def _captured(card: Card, reference: str) -> int:
    captures = card.transactions.filter(authorization=reference, is_refund=False)
    return max(captures.aggregate(total=Sum("amount"))["total"] or 0, 0)
