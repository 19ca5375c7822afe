"""Find card spending and card changes that no webhook reported."""

from __future__ import annotations

from collections.abc import Iterator
from datetime import datetime
from typing import NamedTuple

from django.db import connection

from orders.cards import ledger
from orders.cards.sync import sync_card
from orders.handlers.issuing import CardIssuer, issuer_for
from orders.handlers.registry import handler_for
from orders.models import Card, CardAuthorization, CardTransaction, Merchant


class CardDiscrepancy(NamedTuple):
    """A card change or transaction that was missing from Sarvex's records."""

    reference: str
    detail: str
    repaired: bool  # otherwise it needs manual review


def reconcile_cards(
    merchant: Merchant, begin: datetime, end: datetime, actor: str, *, handler: str = "stripe"
) -> Iterator[CardDiscrepancy]:
    """Record the period's unknown spending, and after a restore read every open card.

    Known authorisations and cards are read on their own schedule: see `orders.cards.sync`.
    Unapproved spending is reported as resolved, since its reservation raises the finding.

    Raises:
        ProviderUnreadable: the period is incomplete.
    """
    cards = merchant.cards.filter(handler=handler).exclude(reference="")
    ours, others = dict(cards.values_list("reference", "id")), set()
    issuer = issuer_for(handler_for(handler, merchant))
    connection.close()
    for card, reference in list(issuer.authorizations_made(begin, end)):
        if card not in ours:
            others.add(card)
        elif not CardAuthorization.objects.filter(card=ours[card], reference=reference).exists():
            ledger.read_authorization(merchant, handler, reference, actor=actor)
            yield CardDiscrepancy(reference, f"Recorded an authorisation of {ours[card]}.", True)
    connection.close()
    for snapshot in list(issuer.transactions_made(begin, end)):
        stored = CardTransaction.objects.filter(reference=snapshot.reference)
        if snapshot.card not in ours:
            others.add(snapshot.card)
        elif not stored.filter(card=ours[snapshot.card]).exists():
            ledger.record_transaction(merchant, handler, snapshot, actor=actor)
            kind = "refund" if snapshot.is_refund else "capture"
            yield CardDiscrepancy(
                snapshot.reference, f"Recorded a {kind} of {ours[snapshot.card]}.", True
            )
    yield from _lost_cards(merchant, issuer, others)
    if merchant.restored_since:
        yield from _changed_cards(list(cards), actor=actor)


def _lost_cards(
    merchant: Merchant, issuer: CardIssuer, references: set[str]
) -> Iterator[CardDiscrepancy]:
    """Yield the cards that Sarvex created for this merchant and no longer has."""
    for reference in sorted(references):
        connection.close()
        is_ours = issuer.read_card(reference).merchant_id == merchant.id
        if is_ours and not merchant.cards.filter(reference=reference).exists():
            detail = (
                "Sarvex created this card but has no record of it, so no mandate counts its"
                " spending. Cancel it at the provider."
            )
            yield CardDiscrepancy(reference, detail, False)


def _changed_cards(cards: list[Card], *, actor: str) -> Iterator[CardDiscrepancy]:
    for card in cards:
        before = card.status
        sync_card(card.id, actor=actor, read_only=True)  # this may be a trial restore
        card.refresh_from_db()
        if card.status != before:
            detail = f"{card.id} was {before} here, and is now {card.status}."
            yield CardDiscrepancy(card.reference, detail, True)
